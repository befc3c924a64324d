// The client's half of node:net. A Socket has the common methods of a Duplex, but needs no package.
import { bound, host, unsupported } from "../host.js"
import { nextTick } from "../process.js"
import { Connection, TCPError } from "../tcp.js"
import { Buffer } from "./node-buffer.js"
import { abortError, nodeError, wrongType } from "./node-errors.js"
import { pipesKey, SmallReadable } from "./node-readable.js"
import { SmallStream } from "./node-transform.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const HIGH_WATER = 64 * 1024

/** How many milliseconds a destroyed socket has for its last writes. */
const FLUSH_TIME = 5000

export const linkKey = Symbol("link")

/** Moves the data of a Socket. */
export class Link {
  /** @type {Connection | undefined} */ connection
  /** @type {{bytes: Uint8Array, callback?: Fn}[]} */ queue = []
  /** The callbacks of end. @type {Fn[]} */ enders = []
  /** @type {any} */ timer
  hostname = ""
  queued = 0 // bytes, including those being sent
  open = false // it may read and write
  reading = false
  sending = false
  needsDrain = false
  ending = false
  finished = false
  readEnded = false
  failed = false

  /** @param {any} socket */
  constructor(socket) {
    this.socket = socket
  }

  /** Lets the data flow, unless the socket has ended meanwhile. @param {string[]} events */
  start(...events) {
    if (this.socket.destroyed) return
    this.open = true
    this.socket.connecting = false
    this.touch()
    for (const event of events) this.socket.emit(event)
    this.send()
    this.read()
  }

  /** @param {any} error */
  fail(error) {
    this.socket.destroy(error instanceof TCPError
      ? nodeError(Error, error.code || "ERR_SOCKET_REFUSED", error.message) : error)
  }

  /** Begins the idle time anew. */
  touch() {
    const { socket } = this
    clearTimeout(this.timer)
    if (socket.timeout > 0 && !socket.destroyed) {
      this.timer = setTimeout(() => socket.emit("timeout"), socket.timeout)
    }
  }

  read() {
    if (!this.open || this.reading || this.readEnded) return
    this.reading = true
    this.connection?.read().then((piece) => {
      if (!this.open) return
      this.reading = false
      this.readEnded = piece === null
      this.socket.bytesRead += piece?.byteLength ?? 0
      this.touch()
      if (this.socket.push(piece && Buffer.from(piece))) this.read()
      if (piece === null && this.socket.bytesRead === 0) this.socket.resume() // or it never ends
    }, (error) => this.open && this.fail(error))
  }

  /** Sends all that is queued as one write, since each write waits for the output gate. */
  send() {
    const { connection, socket } = this
    if (!this.open || this.sending || !connection || this.finished) return
    const batch = this.queue.splice(0)
    if (batch.length === 0 && !this.ending) return
    this.sending = true
    const bytes = Buffer.concat(batch.map((write) => write.bytes))
    const sent = batch.length > 0 ? connection.write(bytes) : connection.end()
    sent.then(() => {
      this.sending = false
      this.queued -= bytes.length
      this.finished = batch.length === 0
      this.touch()
      for (const { callback } of batch) if (callback) nextTick(callback, null)
      if (this.finished) this.callEnders(null)
      if (this.finished) nextTick(() => socket.emit("finish"))
      if (this.finished && socket.readableEnded) nextTick(() => socket.destroy())
      if (this.needsDrain && this.queued === 0) {
        this.needsDrain = false
        nextTick(() => socket.emit("drain"))
      }
      this.send()
    }, (error) => {
      this.queue.unshift(...batch)
      this.fail(error)
    })
  }

  /** @param {unknown} error */
  callEnders(error) {
    for (const callback of this.enders.splice(0)) nextTick(callback, error)
  }

  /**
   * Closes after the last writes. Node gives a small write to the kernel at once, so programs
   * destroy a socket right after one.
   */
  flushAndClose() {
    const connection = /** @type {Connection} */ (this.connection), batch = this.queue.splice(0)
    const timer = setTimeout(() => connection.close(), FLUSH_TIME)
    const finish = (/** @type {unknown} */ error) => {
      clearTimeout(timer)
      connection.close()
      for (const { callback } of batch) if (callback) nextTick(callback, error)
    }
    connection.write(Buffer.concat(batch.map((write) => write.bytes)))
      .then(() => finish(null), finish)
  }
}

/** Returns the options and the listener among the arguments of connect. @param {any[]} args */
export function readArguments(args) {
  const listener = typeof args.at(-1) === "function" ? args.pop() : undefined
  const [first, second] = args, options = { ...args.find((arg) => typeof arg === "object") }
  if (typeof first === "string" && !(Number(first) >= 0)) options.path = first
  else if (typeof first !== "object") options.port = first
  if (typeof second === "string") options.host = second
  return [options, listener]
}

/** Connects a Socket, and returns when it is connected. @param {any} socket @param {any} options */
export function dial(socket, options) {
  const link = /** @type {Link} */ (socket[linkKey]), port = Number(options.port)
  if (options.path) throw unsupported("A Unix socket", "give a host and a port")
  if (!Number.isInteger(port) || port < 0 || port > 65535) {
    throw nodeError(RangeError, "ERR_SOCKET_BAD_PORT",
      `Port should be >= 0 and < 65536. Received ${options.port}.`)
  }
  if (link.connection) throw unsupported("Connecting a Socket again", "make a new Socket")
  link.hostname = `${options.host || "localhost"}`
  link.connection = new Connection(link.hostname, port)
  socket.connecting = true
  return link.connection.opened.then((addresses) => {
    ["remote", "local"].forEach((side, i) => {
      const [, address, number] = /^\[?(.+?)]?:(\d+)$/.exec(addresses[i]) ?? []
      socket[`${side}Address`] = address
      socket[`${side}Port`] = Number(number)
      socket[`${side}Family`] = `IPv${host.ipVersion(address)}`
    })
  })
}

/** @type {any} */
export const Socket = /** @type {Fn} */ (function Socket(options) {
  if (!(this instanceof Socket)) return Reflect.construct(Socket, [options])
  const self = /** @type {any} */ (this), link = new Link(self)
  Object.defineProperties(self, { [linkKey]: { value: link }, [pipesKey]: { value: new Map() } })
  Object.assign(self, { allowHalfOpen: !!options?.allowHalfOpen, connecting: false, bytesRead: 0,
    bytesWritten: 0 })
  self.once("end", () => link.finished ? self.destroy() : self.allowHalfOpen || self.end())
  const abort = () => self.destroy(abortError(options.signal.reason))
  if (options?.signal?.aborted) nextTick(abort) // after connect, so that its connection closes
  else options?.signal?.addEventListener("abort", abort)
  return self
})

Object.setPrototypeOf(Socket.prototype, SmallStream.prototype)
for (const name of ["isPaused", "pipe", "unpipe", "unshift"]) {
  Socket.prototype[name] = SmallReadable.prototype[name]
}

// SmallStream serves the reading side only. Its writes would wait for its reader.
Object.assign(Socket.prototype, /** @type {Record<string, Fn>} */ ({
  connect(...args) {
    const [options, listener] = readArguments(args), link = this[linkKey]
    dial(this, options).then(() => nextTick(() => link.start("connect", "ready")),
      (error) => link.fail(error))
    if (listener) this.once("connect", listener)
    return options.timeout ? this.setTimeout(options.timeout) : this
  },
  write(chunk, encoding, callback) {
    if (typeof encoding === "function") [encoding, callback] = [undefined, encoding]
    if (typeof chunk !== "string" && !(chunk instanceof Uint8Array)) {
      throw wrongType("chunk", "string or Buffer", chunk)
    }
    const link = this[linkKey]
    if (link.ending || this.destroyed || !link.connection) {
      const error = link.ending ? nodeError(Error, "ERR_STREAM_WRITE_AFTER_END", "write after end")
        : nodeError(Error, "ERR_SOCKET_CLOSED", "Socket is closed")
      if (callback) nextTick(callback, error)
      this.destroy(error)
      return false
    }
    link.connection.checkOwner()
    const bytes = Buffer.from(chunk, encoding)
    if (link.queue.push({ bytes, callback: bound(callback) }) === 1) nextTick(() => link.send())
    link.queued += bytes.length
    this.bytesWritten += bytes.length
    return !(link.needsDrain ||= link.queued >= HIGH_WATER)
  },
  end(...args) {
    const link = this[linkKey], callback = typeof args.at(-1) === "function" && args.pop()
    if (args[0] != null) this.write(args[0], args[1])
    if (callback && (link.finished || this.destroyed)) nextTick(callback)
    else if (callback) link.enders.push(callback)
    link.ending = true
    link.send()
    return this
  },
  destroySoon() { this.end(() => this.destroy()) },
  resetAndDestroy() { return this.destroy() },
  setTimeout(ms, listener) {
    this.timeout = ms
    if (listener) this[ms ? "once" : "off"]("timeout", listener)
    this[linkKey].touch()
    return this
  },
  address() {
    const { localAddress: address, localFamily: family, localPort: port } = this
    return address ? { address, family, port } : {}
  },
  setNoDelay() { return this }, // Go sets both by itself
  setKeepAlive() { return this },
  ref() { return this },
  unref() { return this },
  _transform() {}, // only marks the stream as readable
  _read() { this[linkKey].read() },
  _destroy(error, done) {
    const link = /** @type {Link} */ (this[linkKey])
    if (!error && link.open && link.queued > 0 && link.queued < HIGH_WATER) link.flushAndClose()
    else link.connection?.close()
    link.open = this.connecting = false
    clearTimeout(link.timer)
    const lost = error ?? nodeError(Error, "ERR_STREAM_DESTROYED", "The stream was destroyed")
    for (const { callback } of link.queue.splice(0)) if (callback) nextTick(callback, lost)
    link.callEnders(lost)
    link.failed = !!error
    done(error)
  },
  emit(name, ...args) {
    if (name === "close" && args.length === 0) args = [this[linkKey].failed]
    return SmallStream.prototype.emit.call(this, name, ...args)
  },
}))

for (const [name, read] of Object.entries(/** @type {Record<string, (l: Link) => unknown>} */ ({
  writable: (l) => !l.ending && !l.socket.destroyed, writableEnded: (l) => l.ending,
  writableFinished: (l) => l.finished, writableLength: (l) => l.queued, bufferSize: (l) => l.queued,
  writableNeedDrain: (l) => l.needsDrain, pending: (l) => !l.open,
  readyState: ({ socket: s }) => s.connecting ? "opening"
    : s.readable ? (s.writable ? "open" : "readOnly") : s.writable ? "writeOnly" : "closed",
}))) {
  Object.defineProperty(Socket.prototype, name, {
    get() { return this[linkKey] && read(this[linkKey]) },
    set(value) { Object.defineProperty(this, name, { value, writable: true, configurable: true }) },
  })
}

/** @param {any[]} args */
const connect = (...args) => new Socket(readArguments([...args])[0]).connect(...args)

export const net = { Socket, Stream: Socket, connect, createConnection: connect }
