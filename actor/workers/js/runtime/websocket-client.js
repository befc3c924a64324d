// WebSockets to other servers, and from an object to services and objects: see socket_client.go.
// This module loads at its first use.
import { resultOf } from "./call.js"
import { CloseEvent, ErrorEvent, Event, EventTarget, trusted } from "./events.js"
import { DOMException } from "./exception.js"
import { headerIn } from "./headers.js"
import { begin, expect, host, nextNumber, report } from "./host.js"
import { unlessLost } from "./inlet.js"
import { headerLines } from "./request.js"
import { defer } from "./streams-promise.js"
import { URL } from "./url.js"
import { badArgument, isObject, wellFormed } from "./webidl.js"
import { ACCEPTED, End, RELEASED } from "./websocket-end.js"
import { WebSocket, newEnd } from "./websocket.js"

/** @typedef {import("./border.js").Answer} Answer */

const LOST = 1006, INTERNAL_ERROR = 1011, TRY_LATER = 1013

const { dispatchEvent } = EventTarget.prototype

/** An end whose other end is a server. Go knows the connection by the number of an inlet. */
class ClientEnd extends End {
  inlet = nextNumber()

  /**
   * Sends the request for the upgrade. It throws where fetch is not allowed.
   * @param {string} url
   * @param {string} lines
   * @returns {Promise<Answer | string>}
   */
  dial(url, lines, keepEncoded = false) {
    const operation = nextNumber(), reply = defer()
    host.dialServer(operation, this.inlet, url, lines, keepEncoded)
    expect(operation, reply)
    return reply.promise
  }

  /**
   * @param {number} use
   * @param {boolean} halfOpen
   */
  accept(use, halfOpen) {
    super.accept(use, halfOpen)
    const reading = this.#read()
    this.context.waitUntil?.(reading)
  }

  /** Each message gets its own step, so that code which awaits one can listen for the next. */
  async #read() {
    while (!this.closedIn) {
      /** @type {import("./border.js").Frame} */
      let frame = [LOST, ""]
      try {
        frame = await begin(host.readServer, this.inlet)
      } catch (error) {
        report(error)
        host.closeInlet(this.inlet)
      }
      try {
        if (Array.isArray(frame)) this.closed(frame[0], frame[1])
        else this.received(frame)
      } catch (error) {
        report(error)
      }
    }
  }

  /** @param {string | Uint8Array} data */
  send(data) {
    this.checkContext()
    host.sendToServer(this.inlet, typeof data === "string" ? wellFormed(data) : data)
  }

  /**
   * @param {number} code
   * @param {string} reason
   */
  close(code, reason) {
    this.checkContext()
    this.closedOut = true
    if (this.connecting) host.closeInlet(this.inlet)
    else host.closeServer(this.inlet, code, reason)
  }

  /** Returns the end that a response hands out in place of this one. */
  relay() {
    const near = newEnd(), far = newEnd()
    near.peer = far
    far.peer = near
    forward(this, near, INTERNAL_ERROR)
    forward(near, this, LOST)
    this.use = RELEASED
    return far
  }
}

/**
 * Passes the messages and the close of one end on to another.
 * @param {End} from
 * @param {End} to
 * @param {number} lostCode the close code if the connection of from breaks
 */
function forward(from, to, lostCode) {
  from.received = (data) => {
    try {
      if (!to.closedOut) to.send(typeof data === "string" ? data : new Uint8Array(data))
    } catch (error) {
      for (const end of [from, to]) end.close(TRY_LATER, "a message could not be passed on")
      report(error)
    }
  }
  from.closed = (code, reason) => {
    from.closedIn = true
    if (!to.closedOut) to.close(code === LOST ? lostCode : code, reason)
  }
  from.accept(ACCEPTED, true)
}

/**
 * Returns the WebSocket for a connection that Go has opened.
 * @param {number} inlet
 */
export const adoptSocket = (inlet) => Object.assign(newEnd(ClientEnd), { inlet }).socket

/**
 * Sends an object's upgrade to an object, and returns the answer.
 * @param {import("./call.js").Target} target
 * @param {Parameters<typeof host.dialObject>[3]} request
 * @param {import("./request.js").Head["signal"]} signal
 */
export async function dialObject(target, request, signal) {
  const inlet = nextNumber()
  const answer = resultOf(await begin(host.dialObject, target.cls, target.key, request, inlet))
  if (signal?.aborted) host.closeInlet(inlet)
  else if (answer[0] === 101) answer[6] = adoptSocket(inlet)
  return answer
}

/** A fetch with Upgrade: websocket. It has the methods of InletExchange. */
export class SocketExchange {
  #end = /** @type {ClientEnd} */ (newEnd(ClientEnd))
  #signal
  #upgraded = false

  /**
   * @param {import("./request.js").Head} head
   * @param {unknown} body is not sent, since an upgrade is always a GET
   */
  constructor(head, body) {
    if (typeof body === "number") host.closeInlet(body)
    this.#signal = head.signal
    this.reply = this.#end.dial(head.url, headerLines(head), !!head.raw)
  }

  /** @param {Answer | string} reply */
  accept(reply) {
    const answer = unlessLost(reply)
    this.#upgraded = answer[0] === 101
    if (this.#upgraded) answer[6] = this.#end.socket
    return answer
  }

  close() {
    if (!this.#upgraded || this.#signal?.aborted) host.closeInlet(this.#end.inlet)
  }
}

/** @param {string} text */
const syntaxError = (text) => new DOMException(`WebSocket Constructor: ${text}`, "SyntaxError")

/** @param {string} text */
function toHTTP(text) {
  const url = URL.parse(text)
  if (url === null) throw syntaxError("The url is invalid.")
  if (!/^wss?:$/.test(url.protocol)) throw syntaxError("The url scheme must be ws or wss.")
  if (url.href.includes("#")) throw syntaxError("The url fragment must be empty.")
  return url.href.replace("ws", "http")
}

/**
 * Returns the header that offers subprotocols.
 * @param {any} given
 */
function offerProtocols(given) {
  const many = isObject(given) && Symbol.iterator in given
  const names = Array.from(many ? /** @type {any} */ (given) : [given], wellFormed)
  if (!names.every((name) => /^[\w!#$%&'*+.^`|~-]+$/.test(name))) {
    throw syntaxError(many ? "One of the protocol header tokens is invalid."
      : "The protocol header token is invalid.")
  }
  if (new Set(names).size < names.length) {
    throw syntaxError("The protocols header cannot have repeating values.")
  }
  return names.length > 0 ? `sec-websocket-protocol\n${names.join(", ")}` : ""
}

/**
 * Returns the end for new WebSocket(url, protocols).
 * @param {EventTarget} socket
 * @param {unknown} url
 * @param {unknown} protocols
 */
export function connect(socket, url, protocols) {
  if (url === undefined) throw badArgument("WebSocket", "", 1, "string")
  const end = new ClientEnd(socket)
  end.url = `${url}`
  end.connecting = true
  awaitOpen(end, end.dial(toHTTP(end.url), offerProtocols(protocols ?? [])))
  return end
}

/**
 * @param {ClientEnd} end
 * @param {Promise<Answer | string>} replied
 */
async function awaitOpen(end, replied) {
  try {
    const reply = await replied
    if (end.closedOut) throw new Error("Called close before connection was established.")
    const [status, , lines] = unlessLost(reply)
    if (status !== 101) {
      throw new TypeError("Failed to establish the WebSocket connection: expected server to " +
        `reply with HTTP status code 101 (switching protocols), but received ${status} instead.`)
    }
    end.connecting = false
    end.protocol = headerIn(lines, "sec-websocket-protocol") ?? ""
    WebSocket.prototype.accept.call(end.socket)
    dispatch(end, new Event("open"))
  } catch (error) {
    host.closeInlet(end.inlet)
    end.connecting = false
    end.closedIn = end.closedOut = true
    end.use = RELEASED
    dispatch(end, new ErrorEvent("error", { message: `Uncaught ${error}`, error }))
    dispatch(end, new CloseEvent("close",
      { code: LOST, reason: "Failed to establish websocket connection" }))
  }
}

/**
 * @param {End} end
 * @param {Event} event
 */
function dispatch(end, event) {
  try {
    dispatchEvent.call(end.socket, trusted(event))
  } catch (error) {
    report(error)
  }
}
