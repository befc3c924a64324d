// The ratelimit binding. Package ratelimit has its counters.
import { host } from "./host.js"

/** @typedef {{namespace: string, limit: number, period: number}} Settings */

/** @param {number} n */
const toCount = (n) => n > 0 ? Math.min(n, 2 ** 31 - 1) : 0

class Ratelimit {
  #settings

  /** @param {Settings} settings */
  constructor(settings) {
    this.#settings = settings
  }

  /** @param {{key?: string, limit?: number, period?: number, delta?: number}} options */
  async limit(options) {
    if (typeof options !== "object" || options === null) {
      throw new Error("invalid rate limit options")
    }
    const settings = this.#settings
    const { key = "", limit = settings.limit, period = settings.period, delta = 1, ...others } =
      options
    const unknown = Object.keys(others)
    if (unknown.length > 0) throw new Error(`bad rate limit options: [${unknown.join(",")}]`)
    if (typeof key !== "string") throw new Error(`invalid key: ${key}`)
    if (typeof limit !== "number") throw new Error(`limit must be a number: ${limit}`)
    if (period !== 10 && period !== 60) throw new Error(`unsupported period: ${period}`)
    if (!(delta >= 1 && delta < 2 ** 32)) throw new RangeError(`invalid delta: ${delta}`)
    return { success: host.allowRate(settings.namespace, key, toCount(Math.trunc(delta)),
      toCount(Math.ceil(limit)), period) }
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
