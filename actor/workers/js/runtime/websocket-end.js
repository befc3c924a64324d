// One end of a WebSocket. Its other end is either a peer in the same context, or in Go, which knows
// it by a number: its link. See socket.go.
import { Blob } from "./blob.js"
import { CloseEvent, ErrorEvent, EventTarget, MessageEvent, trusted } from "./events.js"
import { flags } from "./flags.js"
import { begin, current, host, report } from "./host.js"
import { setTimeout } from "./timers.js"

/**
 * @typedef {import("./host.js").Context} Context
 * @typedef {import("./border.js").Frame} Frame a message, or a close
 */

// How an end is used.
export const FRESH = 0, ACCEPTED = 1, HIBERNATING = 2, RELEASED = 3

/** The sockets of a context. */
export class Table {
  /** @type {Map<number, End>} */
  linked = new Map()
  /** The hibernating ones that JavaScript has listed, oldest first. @type {Set<End>} */
  hibernating = new Set()
  /** Ends that responses have named, until Go has seen those. @type {Map<number, End>} */
  named = new Map()
  /**
   * Ends that were accepted during an upgrade, and whose peers no response has named yet. Each has
   * the newest upgrade that may do so: see socket_upgrade.go.
   * @type {Map<End, number>}
   */
  unnamed = new Map()
}

/** @param {Context} context */
export const tableOf = (context) => context.sockets ??= new Table()

/** The text that Go has got last, or null. A broadcast crosses only once. @type {string | null} */
let lastText = null

const { dispatchEvent } = EventTarget.prototype

/**
 * Truncates a reason to the 123 bytes of a close frame. Old dates let close() accept more.
 * @param {string} reason
 */
const fitReason = (reason) => reason.slice(0, host.encodeInto(reason, new Uint8Array(123))[0])

export class End {
  context = current
  use = FRESH
  /** @type {End | null} */
  peer = null
  link = 0
  /** Whether it keeps its request alive, as a promise of waitUntil does. */
  lingers = true
  /** What the peer has sent, and this end has not received. @type {Frame[] | null} */
  inbox = null
  closedIn = false
  closedOut = false
  halfOpen = false
  // These three are for new WebSocket(url): see websocket-client.js.
  connecting = false
  /** @type {string | null} */
  url = null
  protocol = ""
  blobs = !!flags.websocket_standard_binary_type
  /** @type {string[] | null} */
  tags = null
  /** Encoded; undefined while only Go has it. @type {ArrayBuffer | null | undefined} */
  attachment = null

  /** @param {EventTarget} socket */
  constructor(socket) {
    this.socket = socket
  }

  /** Refuses a step of another context: its messages would pass the wrong output gate. */
  checkContext(context = current) {
    if (this.context === context && context === current) return
    const other = current.self === undefined || current.waitUntil ? "request" : "Durable Object"
    throw new Error(`Cannot perform I/O on behalf of a different ${other}. I/O objects (such as ` +
      `streams, request/response bodies, and others) created in the context of one ${other} ` +
      `cannot be accessed from a different ${other}.`)
  }

  /**
   * @param {number} use
   * @param {boolean} halfOpen the other end's close does not close this one
   */
  accept(use, halfOpen) {
    this.checkContext()
    this.use = use
    this.halfOpen = halfOpen
    const upgrade = this.peer === null ? 0 : host.newestUpgrade()
    if (upgrade !== 0) tableOf(current).unnamed.set(this, upgrade)
    if (this.inbox !== null) this.#drainLater()
    this.#listen()
  }

  /** The Worker reads from its links. Those of an object have events. */
  #listen() {
    if (this.link === 0 || this.context.waitUntil === undefined) return
    const reading = this.#read()
    if (this.lingers) this.context.waitUntil(reading)
  }

  async #read() {
    while (!this.closedIn) this.#handle(await begin(host.readSocket, this.link))
  }

  /** @param {Frame} frame */
  #handle(frame) {
    try {
      if (Array.isArray(frame)) this.closed(frame[0], frame[1])
      else this.received(frame)
    } catch (e) {
      report(e)
    }
  }

  /** @param {string | Uint8Array} data */
  send(data) {
    if (this.context !== current) this.checkContext()
    if (this.link === 0) {
      if (this.peer === null) return
      host.checkMessage(data)
      this.peer.post(typeof data === "string"
        ? /** @type {any} */ (data).toWellFormed()
        : data.slice().buffer)
    } else if (data !== lastText || !host.socketRepeat(this.link)) {
      const isText = typeof data === "string"
      lastText = null
      host.socketSend(this.link, isText ? /** @type {any} */ (data).toWellFormed() : data)
      if (isText) lastText = data
    }
  }

  /**
   * @param {number} code
   * @param {string} reason
   */
  close(code, reason) {
    this.checkContext()
    this.closedOut = true
    if (this.link !== 0) host.socketClose(this.link, code, fitReason(reason))
    else this.peer?.post([code, reason])
  }

  /** @param {ArrayBuffer} bytes */
  attach(bytes) {
    if (this.link !== 0 && this.use === HIBERNATING) {
      this.checkContext()
      host.socketAttach(this.link, bytes)
    }
    this.attachment = bytes
  }

  attached() {
    if (this.attachment === undefined) {
      this.checkContext()
      this.attachment = host.socketAttachment(this.link)
    }
    return this.attachment ?? null
  }

  /** @param {Frame} frame */
  post(frame) {
    const listens = this.use === ACCEPTED || this.use === HIBERNATING
    if (listens && this.inbox === null) this.#drainLater()
    this.inbox ??= []
    this.inbox.push(frame)
  }

  #drainLater() {
    setTimeout(() => {
      const frames = this.inbox ?? []
      this.inbox = null
      for (const frame of frames) this.#handle(frame)
      if (this.closedIn) this.forget()
    }, 0)
  }

  /**
   * Puts Go in the place of this end, which a response has named. What the peer has sent goes
   * there.
   * @param {number} link
   */
  release(link) {
    const peer = /** @type {End} */ (this.peer), frames = this.inbox ?? [], table = tableOf(current)
    this.peer = this.inbox = peer.peer = null
    peer.link = link
    table.linked.set(link, peer)
    table.unnamed.delete(peer)
    if (peer.use === HIBERNATING) host.socketHibernate(link, peer.tags, peer.attachment)
    else if (peer.use === ACCEPTED) peer.#listen()
    lastText = null
    for (const frame of frames) {
      if (Array.isArray(frame)) host.socketClose(link, frame[0], fitReason(frame[1]))
      else host.socketSend(link, frame)
    }
  }

  /** Returns the end that a response hands out in place of this one. @returns {End} */
  relay() {
    return this
  }

  /** Tells the peer that nobody will use this end. */
  abandon() {
    const peer = /** @type {End} */ (this.peer)
    this.use = RELEASED
    this.peer = this.inbox = peer.peer = null
    peer.post([1006, ""])
  }

  /**
   * Runs the handler of a message, and returns its result.
   * @param {string | ArrayBuffer} data
   */
  received(data) {
    if (this.use === FRESH) return this.post(data)
    if (this.use === HIBERNATING) return this.context.self.webSocketMessage?.(this.socket, data)
    const blob = typeof data !== "string" && this.blobs
    this.#dispatch(new MessageEvent("message", { data: blob ? new Blob([data]) : data }))
  }

  /**
   * Runs the handler of the other end's close, and returns its result.
   * @param {number} code
   * @param {string} reason
   */
  closed(code, reason) {
    const wasClean = code !== 1006, self = this.context.self
    if (this.use === FRESH) return this.post([code, reason])
    this.attached() // Go is about to forget it
    if (code === 1009 && reason === "" && this.link !== 0 && !this.closedOut) {
      return this.#tooLarge()
    }
    if (!wasClean) reason = "WebSocket disconnected without sending Close frame."
    if (this.use === HIBERNATING) {
      this.closedIn = true
      return self.webSocketClose?.(this.socket, code, reason, wasClean)
    }
    if (wasClean) {
      this.closedIn = true
      if (!this.halfOpen && !this.closedOut) this.close(code, reason)
    }
    try {
      this.#dispatch(new CloseEvent("close", { code, reason, wasClean }))
    } finally {
      this.closedIn = true
    }
  }

  /** The web port has refused a message. workerd reports that as an error, not as a close. */
  #tooLarge() {
    const error = new Error("WebSocket protocol error; protocolError.statusCode = 1009; " +
      "protocolError.description = Message is too large")
    this.closedIn = true
    if (this.use === HIBERNATING) return this.context.self.webSocketError?.(this.socket, error)
    this.closedOut = true
    this.#dispatch(new ErrorEvent("error", { message: `Uncaught ${error}`, error }))
  }

  /** @param {import("./events.js").Event} event */
  #dispatch(event) {
    dispatchEvent.call(this.socket, trusted(event))
  }

  /** Takes a socket that has ended out of its table. Its link serves its close handler. */
  forget() {
    const table = tableOf(this.context)
    table.linked.delete(this.link)
    table.hibernating.delete(this)
    table.unnamed.delete(this)
  }
}
