// An exchange is one request under way, and then the body of its response. These are classes,
// because the engine takes long to make closures and promises, and each request would need several.
import { resultOf } from "./call.js"
import { headerIn, withDefault } from "./headers.js"
import { begin, host, nextNumber, unsupported } from "./host.js"
import { load } from "./lazy.js"
import { unlessLost } from "./inlet.js"
import { cfText, headerLines } from "./request.js"

/**
 * @typedef {import("./request.js").Head} Head
 * @typedef {import("./body.js").Whole} Whole
 * @typedef {import("./call.js").Target} Target
 * @typedef {InletExchange | ObjectExchange} Exchange
 */

/** Where WebSockets meet HTTP. */
export const upgrades = {
  /**
   * Sends a request with Upgrade: websocket to an object, and returns the answer.
   * @type {(target: Target, head: Head) => Promise<import("./border.js").Answer>}
   */
  open() {
    throw unsupported("A WebSocket")
  },
  /**
   * Returns what crosses for the WebSocket of a handler's response.
   * @type {(context: import("./host.js").Context, socket: any) => any}
   */
  pack() {
    throw unsupported("A WebSocket")
  },
}

/** @param {string} lines */
export const isUpgrade = (lines) => headerIn(lines, "upgrade")?.toLowerCase() === "websocket"

/**
 * An exchange with the network or the assets: see fetch_out.go. A body from the network is always
 * an inlet. Bytes in such an answer are the request's body, which the server wants again.
 */
export class InletExchange {
  /**
   * @param {typeof host.fetch} start
   * @param {Head} head
   * @param {Whole | number | null} body a number names an inlet
   * @param {boolean} follows whether a redirect may repeat that inlet
   */
  constructor(start, head, body, follows) {
    let lines = headerLines(head)
    if (start === host.fetch && isUpgrade(lines)) {
      return new (load("./websocket-client.js").SocketExchange)(head, body)
    }
    if (head.cache) {
      lines = withDefault(withDefault(lines, "cache-control", "no-cache"), "pragma", "no-cache")
    }
    /** @type {number} */
    this.inlet = nextNumber()
    /** @type {Promise<import("./border.js").Answer | string>} */
    this.reply = begin(start, this.inlet, head.method, head.url, lines, body, !!head.raw, follows)
  }

  /**
   * Returns the answer in a reply: see fetch_head.go.
   * @template T @param {T | string} reply text if the network has failed
   */
  accept(reply) {
    return unlessLost(reply)
  }

  /** Gives up the request or the body. */
  close() {
    host.closeInlet(this.inlet)
  }
}

/** An exchange with an object: see fetch_stub.go. It has the methods of InletExchange. */
export class ObjectExchange {
  /**
   * @param {Target} target
   * @param {Head} head
   * @param {Whole | number | null} body a number names an inlet
   */
  constructor(target, head, body) {
    if (target.plain) throw new TypeError(`${target.cls} is a Go class, which has no fetch()`)
    const lines = headerLines(head)
    /** The body of the response, if it stays in Go. @type {number | null} */
    this.inlet = null
    /** @type {Promise<any>} */
    this.reply = isUpgrade(lines) ? upgrades.open(target, head).then((answer) => [true, answer])
      : begin(host.fetchObject, target.cls, target.key,
        [head.method, head.url, lines, body, cfText(head)], target.stub ?? 0, !!head.raw)
  }

  /** @param {import("./border.js").Result} reply */
  accept(reply) {
    const answer = reply[0] ? reply[1] : resultOf(reply)
    this.inlet = answer[4]
    return answer
  }

  close() {
    if (this.inlet) host.closeInlet(this.inlet)
  }
}
