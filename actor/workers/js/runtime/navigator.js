// navigator. This module loads at its first use.
import { waitUntil } from "./env.js"
import { fetch } from "./fetch.js"
import { current } from "./host.js"
import { badArgument, expose, INTERNAL, internalOnly } from "./webidl.js"

export class Navigator {
  /** @param {unknown} key */
  constructor(key) {
    internalOnly(key)
    Object.assign(this, { userAgent: "Cloudflare-Workers", hardwareConcurrency: 1, language: "en",
      languages: ["en"], platform: "" })
  }

  /**
   * Posts a body in the background. Outside an event, it only returns false.
   * @param {string} url
   * @param {any} [body]
   */
  sendBeacon(url, body = undefined) {
    if (arguments.length < 1) throw badArgument("Navigator", "sendBeacon", 1, "string")
    if (current.number === 0) return false
    waitUntil(fetch(`${url}`, { method: "POST", body }).then((answer) => answer.body?.cancel()))
    return true
  }
}
expose(Navigator)

export const navigator = new Navigator(INTERNAL)
