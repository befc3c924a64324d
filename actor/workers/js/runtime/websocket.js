// WebSocket and WebSocketPair. websocket-end.js has what happens behind them.
import { Blob, blobBytes } from "./blob.js"
import { bytesOf, encode, isBufferSource } from "./encoding.js"
import { EventTarget } from "./events.js"
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { host } from "./host.js"
import { load } from "./lazy.js"
import { pack, unpack } from "./values.js"
import { INTERNAL, badArgument, constants, expose, isObject, wellFormed } from "./webidl.js"
import { ACCEPTED, End, FRESH, HIBERNATING, RELEASED } from "./websocket-end.js"

/** @type {(value: unknown) => End | undefined} returns undefined for what is no WebSocket */
export let endOf

const notAccepted = () => new TypeError("You must call one of accept() or " +
  "state.acceptWebSocket() on this WebSocket before sending messages.")

/** Libraries put their own properties on sockets, so all of ours are private. */
export class WebSocket extends EventTarget {
  /** @type {End} */
  #end

  /**
   * @param {unknown} url or INTERNAL
   * @param {any} [protocols] after INTERNAL, the class of the end
   */
  constructor(url, protocols = undefined) {
    super()
    this.#end = url === INTERNAL ? Reflect.construct(protocols, [this])
      : load("./websocket-client.js").connect(this, url, protocols)
  }

  static {
    endOf = (value) => isObject(value) && #end in value ? value.#end : undefined
  }

  /** @param {{allowHalfOpen?: boolean}} [options] */
  accept(options = undefined) {
    const end = this.#end
    if (end.connecting) {
      throw new TypeError("Websockets obtained from the 'new WebSocket()' constructor cannot " +
        "call accept")
    }
    if (end.use === RELEASED) {
      throw new TypeError("Can't accept() WebSocket that was already used in a response.")
    }
    if (end.use === HIBERNATING) {
      throw new TypeError("Can't accept() WebSocket after enabling hibernation.")
    }
    const halfOpen = options?.allowHalfOpen ?? !flags.web_socket_auto_reply_to_close
    if (end.use === FRESH) end.accept(ACCEPTED, !!halfOpen)
  }

  /** @param {unknown} message */
  send(message) {
    const end = this.#end
    if (message === undefined) {
      throw badArgument("WebSocket", "send", 1, "ArrayBuffer or ArrayBufferView or Blob or string")
    }
    if (end.closedOut) throw new TypeError("Can't call WebSocket send() after close().")
    if (end.use === FRESH) throw notAccepted()
    if (end.use === RELEASED) return
    end.send(typeof message === "string" ? message
      : isBufferSource(message) ? bytesOf(message)
      : message instanceof Blob ? blobBytes(message) : `${message}`)
  }

  /**
   * @param {number} [code]
   * @param {string} [reason]
   */
  close(code = undefined, reason = undefined) {
    const end = this.#end
    if (code !== undefined) {
      code |= 0
      if (code < 1000 || code > 4999 || code >= 1004 && code <= 1006 || code === 1015) {
        throw new DOMException(`Invalid WebSocket close code: ${code}.`, "InvalidAccessError")
      }
    }
    if (reason !== undefined) {
      reason = wellFormed(reason)
      if (flags.websocket_close_reason_byte_limit && encode(reason).length > 123) {
        throw new DOMException("WebSocket close reason must not be longer than 123 bytes when " +
          "UTF-8 encoded.", "SyntaxError")
      }
      if (code === undefined) {
        throw new DOMException("If you specify a WebSocket close reason, you must also specify " +
          "a code.", "InvalidAccessError")
      }
    }
    if (end.closedOut || end.use === RELEASED) return
    if (end.use === FRESH && !end.connecting) throw notAccepted()
    end.close(code ?? 1005, reason ?? "")
  }

  /** @param {unknown} value */
  serializeAttachment(value) {
    this.#end.attach(host.encodeAttachment(pack(value)))
  }

  deserializeAttachment() {
    const bytes = this.#end.attached()
    return bytes === null ? null : unpack(host.decodeAttachment(bytes))
  }

  get readyState() {
    const { closedIn, closedOut, connecting } = this.#end
    return closedIn && closedOut ? 3 : closedIn || closedOut ? 2 : connecting ? 0 : 1
  }

  get bufferedAmount() { return 0 }
  get url() { return this.#end.url }
  get protocol() { return this.#end.protocol }
  get extensions() { return "" }
  get binaryType() { return this.#end.blobs ? "blob" : "arraybuffer" }

  set binaryType(type) {
    if (type === "blob" || type === "arraybuffer") this.#end.blobs = type === "blob"
  }
}

/** Returns the end of a new socket. */
export const newEnd = (type = End) => /** @type {End} */ (endOf(new WebSocket(INTERNAL, type)))

export class WebSocketPair {
  constructor() {
    const a = newEnd(), b = newEnd()
    a.peer = b
    b.peer = a
    this[0] = a.socket
    this[1] = b.socket
  }

  [Symbol.iterator]() {
    return [this[0], this[1]].values()
  }
}

expose(WebSocket, WebSocketPair)
constants(WebSocket, {
  READY_STATE_CONNECTING: 0, CONNECTING: 0,
  READY_STATE_OPEN: 1, OPEN: 1,
  READY_STATE_CLOSING: 2, CLOSING: 2,
  READY_STATE_CLOSED: 3, CLOSED: 3,
})
Object.assign(WebSocket.prototype, { onopen: null, onmessage: null, onclose: null, onerror: null })
