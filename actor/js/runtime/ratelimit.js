// The ratelimit binding. Package ratelimit has its counters.
import { host } from "./host.js"

/** @typedef {{namespace: string, limit: number, period: number}} Settings */

class Ratelimit {
  #settings

  /** @param {Settings} settings */
  constructor(settings) {
    this.#settings = settings
  }

  /** @param {{key?: string}} options */
  async limit(options) {
    if (typeof options !== "object" || options === null) {
      throw new Error("invalid rate limit options")
    }
    const { key = "", ...others } = options, [unknown] = Object.keys(others)
    if (unknown) throw new Error(`bad rate limit options: [${Object.keys(others).join(",")}]`)
    if (typeof key !== "string") throw new Error(`invalid key: ${key}`)
    const { namespace, limit, period } = this.#settings
    return { success: host.allowRate(namespace, key, limit, period) }
  }

  get [Symbol.toStringTag]() {
    return "Ratelimit"
  }
}

/**
 * @param {string} _name
 * @param {Settings} settings
 */
export const bind = (_name, settings) => new Ratelimit(settings)
