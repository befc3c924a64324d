// An exchange is one request under way, and then the body of its response. These are classes,
// because the engine takes long to make closures and promises, and each request would need several.
import { call, resultOf } from "./call.js"
import { headerIn, withDefault } from "./headers.js"
import { begin, current, host, nextNumber, origins, unsupported } from "./host.js"
import { cfText, headerLines } from "./request.js"

/** The origin of a failed fetch. As in Go, it is an actor.CodeApp without a name. */
const NETWORK_FAILURE = `{"code":15}`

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
const isUpgrade = (lines) => headerIn(lines, "upgrade")?.toLowerCase() === "websocket"

/** An exchange with the network or the assets: see fetch_out.go. */
export class InletExchange {
  /**
   * @param {typeof host.fetch} start
   * @param {Head} head
   * @param {Whole | null} body
   */
  constructor(start, head, body) {
    let lines = headerLines(head)
    if (start === host.fetch && isUpgrade(lines)) throw unsupported("A WebSocket as a client")
    if (head.cache) {
      lines = withDefault(withDefault(lines, "cache-control", "no-cache"), "pragma", "no-cache")
    }
    this.inlet = nextNumber()
    this.reply = begin(start, this.inlet, head.method, head.url, lines, body, !!head.raw)
  }

  /**
   * Returns the answer in a reply: see fetch_head.go.
   * @template T @param {T | string} reply text if the network has failed
   */
  accept(reply) {
    if (typeof reply !== "string") return reply
    const error = new Error("Network connection lost.", { cause: reply })
    origins.set(error, NETWORK_FAILURE)
    throw Object.assign(error, { retryable: true })
  }

  async read() {
    return this.accept(await begin(host.readInlet, this.inlet))
  }

  /** Gives up the request or the body. */
  close() {
    host.closeInlet(this.inlet)
  }
}

/** An exchange with an object: see fetch_object.go. It has the methods of InletExchange. */
export class ObjectExchange {
  /**
   * @param {Target} target
   * @param {Head} head
   * @param {Whole | null} body
   */
  constructor(target, head, body) {
    if (target.plain) throw new TypeError(`${target.cls} is a Go class, which has no fetch()`)
    const lines = headerLines(head)
    this.target = target
    /** What names the stream, while it is open. @type {number[] | null} */
    this.stream = null
    /** @type {Promise<any>} */
    this.reply = isUpgrade(lines) ? upgrades.open(target, head).then((answer) => [true, answer])
      : begin(host.call, target.cls, target.key, "fetch", "f",
        [head.method, head.url, lines, body, cfText(head)])
  }

  /** @param {import("./border.js").Result} reply */
  accept(reply) {
    const answer = reply[0] ? reply[1] : resultOf(reply)
    this.stream = answer[4]
    if (this.stream && current.waitUntil) {
      (current.pulled ??= new Set()).add(this)
      host.linger()
    }
    return answer
  }

  /** @returns {Promise<[ArrayBuffer, boolean]>} */
  async read() {
    const piece = await call(this.target, "ringfence_pull", "s", [...this.stream ?? [], false])
    if (piece[1]) this.stream = null
    return piece
  }

  close() {
    const { stream } = this
    this.stream = null
    current.pulled?.delete(this)
    if (stream) call(this.target, "ringfence_pull", "s", [...stream, true]).catch(() => {})
  }
}
