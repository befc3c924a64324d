// The client's half of node:net.
import { bound, host, unsupported } from "../host.js"
import { nextTick } from "../process.js"
import { Connection, TCPError } from "../tcp.js"
import { Buffer } from "./node-buffer.js"
import { abortError, nodeError } from "./node-errors.js"
import { inherit, showState } from "./node-stream-base.js"
import { withdraw } from "./node-stream-write.js"
import { Duplex } from "./node-stream.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** How many milliseconds a destroyed socket has for its last writes, and their largest size. */
const FLUSH_TIME = 5000, FLUSH_SIZE = 64 * 1024

export const linkKey = Symbol("link")

/** @param {any} error */
const toNodeError = (error) => error instanceof TCPError
  ? nodeError(Error, error.code || "ERR_SOCKET_REFUSED", error.message) : error

/** Moves the data of a Socket. */
export class Link {
  /** @type {Connection | undefined} */ connection
  /** A write, or without bytes the end, that waits. @type {{bytes?: any, done: Fn} | undefined} */
  unsent
  /** @type {any} */ timer
  hostname = ""
  open = false // it may read and write
  reading = false
  gathering = false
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
    this.socket.destroy(toNodeError(error))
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
      if (piece === null) this.socket.read(0) // or a socket that nobody reads never ends
    }, (error) => this.open && this.fail(error))
  }

  /** Makes one write of all those in a tick, since each write waits for the output gate. */
  gather() {
    if (this.gathering) return
    this.gathering = true
    this.socket.cork()
    nextTick(() => {
      this.gathering = false
      this.socket.uncork()
    })
  }

  send() {
    if (!this.open || !this.connection || !this.unsent) return
    const { bytes, done } = this.unsent
    this.unsent = undefined
    const sent = bytes ? this.connection.write(bytes) : this.connection.end()
    sent.then(() => {
      this.touch()
      nextTick(done)
    }, (error) => nextTick(done, toNodeError(error)))
  }

  /** Gives the connection all writes that still wait, and returns when they have left. */
  flush() {
    const { unsent } = this, writes = withdraw(this.socket._writableState)
    if (unsent?.bytes) {
      writes.unshift({ chunk: unsent.bytes, encoding: "buffer", callback: unsent.done })
      this.unsent = undefined
    }
    const answer = (/** @type {unknown} */ error) => {
      for (const { callback } of writes) nextTick(callback, error)
    }
    return /** @type {Connection} */ (this.connection)
      .write(Buffer.concat(writes.map((write) => write.chunk))).then(() => answer(null), answer)
  }

  /**
   * Closes after the last writes. Node gives a small write to the kernel at once, so programs
   * destroy a socket right after one.
   */
  flushAndClose() {
    const connection = /** @type {Connection} */ (this.connection)
    const timer = setTimeout(() => connection.close(), FLUSH_TIME)
    this.flush().then(() => {
      clearTimeout(timer)
      connection.close()
    })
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
export const Socket = inherit(Duplex, function Socket(options) {
  if (!(this instanceof Socket)) return Reflect.construct(Socket, [options])
  const self = /** @type {any} */ (this)
  const { allowHalfOpen, highWaterMark, readableHighWaterMark, writableHighWaterMark, signal } =
    options ?? {}
  Duplex.call(self, { allowHalfOpen: Boolean(allowHalfOpen), highWaterMark, readableHighWaterMark,
    writableHighWaterMark })
  Object.defineProperty(self, linkKey, { value: new Link(self) })
  Object.assign(self, { connecting: false, bytesRead: 0, bytesWritten: 0 })

  const abort = () => self.destroy(abortError(signal.reason))
  if (signal?.aborted) nextTick(abort) // after connect, so that its connection closes
  else signal?.addEventListener("abort", abort)
  return self
}, {
  connect(...args) {
    const [options, listener] = readArguments(args), link = this[linkKey]
    dial(this, options).then(() => nextTick(() => link.start("connect", "ready")),
      (error) => link.fail(error))
    if (listener) this.once("connect", listener)
    return options.timeout ? this.setTimeout(options.timeout) : this
  },
  write(chunk, encoding, callback) {
    if (typeof encoding === "function") [encoding, callback] = [undefined, encoding]
    const link = this[linkKey]
    if (this.writable) link.connection?.checkOwner()
    link.gather()

    const before = this.writableLength
    const hasRoom = Duplex.prototype.write.call(this, chunk, encoding, bound(callback))
    this.bytesWritten += this.writableLength - before
    return hasRoom
  },
  end(...args) {
    const callback = typeof args.at(-1) === "function" ? args.pop() : undefined
    if (args[0] != null) Socket.prototype.write.call(this, args[0], args[1])
    return Duplex.prototype.end.call(this, bound(callback))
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
  _read() { this[linkKey].read() },
  _writev(/** @type {any[]} */ writes, done) {
    const link = this[linkKey]
    if (!link.connection) return done(nodeError(Error, "ERR_SOCKET_CLOSED", "Socket is closed"))
    link.unsent = { bytes: Buffer.concat(writes.map((write) => write.chunk)), done }
    return link.send()
  },
  _final(done) {
    const link = this[linkKey]
    if (!link.connection) return done()
    link.unsent = { done }
    return link.send()
  },
  _destroy(error, done) {
    const link = /** @type {Link} */ (this[linkKey]), size = this.writableLength
    if (!error && link.open && size > 0 && size < FLUSH_SIZE) link.flushAndClose()
    else link.connection?.close()
    link.open = this.connecting = false
    link.failed = Boolean(error)
    clearTimeout(link.timer)

    const lost = error ?? nodeError(Error, "ERR_STREAM_DESTROYED", "The stream was destroyed")
    if (link.unsent) nextTick(link.unsent.done, lost)
    link.unsent = undefined
    done(error)
  },
  emit(name, ...args) {
    if (name === "close" && args.length === 0) args = [this[linkKey].failed]
    return Duplex.prototype.emit.call(this, name, ...args)
  },
})

/** @type {Record<string, Fn>} */
const facts = {
  bufferSize: (_, s) => s.writableLength,
  pending: (link) => !link.open,
  readyState: (_, s) => s.connecting ? "opening"
    : s.readable ? (s.writable ? "open" : "readOnly") : s.writable ? "writeOnly" : "closed",
}

// A subclass may have fields of these names.
showState(Socket.prototype, linkKey, facts, Object.fromEntries(Object.keys(facts).map((name) =>
  [name, /** @type {Fn} */ ((_, value, socket) =>
    Object.defineProperty(socket, name, { value, writable: true, configurable: true }))])))

/** @param {any[]} args */
const connect = (...args) => new Socket(readArguments([...args])[0]).connect(...args)

export const net = { Socket, Stream: Socket, connect, createConnection: connect }
