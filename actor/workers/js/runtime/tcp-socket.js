// The Socket of cloudflare:sockets.
import { ReadableStream, WritableStream } from "./streams.js"
import { defer, ignore } from "./streams-promise.js"
import { Queue } from "./streams-queue.js"
import { allowByob } from "./streams-readable.js"
import { sinkOf } from "./streams-writable.js"
import { Connection, TCPError, joinPEM } from "./tcp.js"
import { isObject } from "./webidl.js"

/** @typedef {{ hostname: string, port: number, transport: string, halfOpen: boolean }} Settings */

/** Gives a failure of the network the text that it has in workerd. @param {unknown} error */
function translate(error) {
  if (!(error instanceof TCPError)) return error
  if (error.code === "") return new Error(error.message)
  const text = error.code === "ECONNRESET" ? "Network connection lost."
    : "proxy request failed, cannot connect to the specified address"
  return Object.assign(new Error(text, { cause: error.message }), { retryable: true })
}

/** Copies a chunk, since it may change while it waits. @param {any} chunk */
function copyBytes(chunk) {
  if (typeof chunk === "string") return new TextEncoder().encode(chunk)
  if (ArrayBuffer.isView(chunk)) {
    return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength).slice()
  }
  if (chunk instanceof ArrayBuffer) return new Uint8Array(chunk.slice(0))
  throw new TypeError("This TransformStream is being used as a byte stream, but received an " +
    "object of non-ArrayBuffer/ArrayBufferView type on its writable side.")
}

class Socket {
  #connection
  #settings
  #readable
  #writable
  #opened
  #closed = defer()
  /** @type {any} */ #source
  /** @type {any} */ #sink
  /** The result of the last write that the writable has taken. @type {Promise<unknown>} */
  #written = Promise.resolve()
  #over = false // it is closing, has failed, or was upgraded
  #upgraded = false
  #broken = false
  #readEnded = false
  #writeEnded = false

  /**
   * @param {Connection} connection
   * @param {Settings} settings
   * @param {Promise<unknown>} ready
   */
  constructor(connection, settings, ready) {
    const { hostname, port } = settings
    this.#connection = connection
    this.#settings = settings
    const remoteAddress = `${hostname.includes(":") ? `[${hostname}]` : hostname}:${port}`
    this.#opened = ready.then(() => ({ remoteAddress, localAddress: undefined }),
      (error) => { throw this.#fail(error) })
    this.#opened.catch(ignore)
    this.#closed.promise.catch(ignore)
    this.#readable = new ReadableStream({
      start: (/** @type {any} */ controller) => { this.#source = controller },
      pull: () => this.#pull(),
      cancel: () => this.#endReading(),
    }, { highWaterMark: 0 })
    allowByob(this.#readable)
    // The connection gets each chunk when write is called, and not when its turn comes. So close
    // and startTls follow all earlier writes, and each passes the gate of the event that made it.
    /** @type {Queue<Promise<unknown>>} */
    const results = new Queue()
    this.#writable = new WritableStream({
      start: (/** @type {any} */ controller) => {
        this.#sink = controller
        // abort waits for the current write, which never ends if the server does not read.
        controller.signal.addEventListener("abort", () => connection.close())
      },
      write: () => results.shift(),
      close: () => this.#endWriting(),
      abort: (/** @type {unknown} */ reason) => { this.#fail(reason) },
    }, {
      highWaterMark: 1,
      size: (/** @type {unknown} */ chunk) => {
        results.push(this.#write(chunk))
        return 1
      },
    })
  }

  get readable() { return this.#readable }
  get writable() { return this.#writable }
  get opened() { return this.#opened }
  get closed() { return this.#closed.promise }
  get upgraded() { return this.#upgraded }
  get secureTransport() { return this.#settings.transport }
  get [Symbol.toStringTag]() { return "Socket" }

  /** @param {unknown} chunk */
  #write(chunk) {
    let result
    try {
      this.#connection.checkOwner()
      if (this.#over || this.#broken || sinkOf(this.#writable)?.closing) {
        throw new TypeError("This WritableStream has been closed.")
      }
      result = this.#written = this.#connection.write(copyBytes(chunk))
        .then(ignore, (error) => { throw this.#fail(error) })
    } catch (error) {
      this.#broken = true // the server must see nothing after a missing chunk
      result = Promise.reject(error)
    }
    result.catch(ignore)
    return result
  }

  async #pull() {
    this.#connection.checkOwner()
    if (this.#over) return
    let piece
    try {
      piece = await this.#connection.read()
    } catch (error) {
      if (!this.#over) this.#fail(error)
      return
    }
    if (this.#readEnded) return
    if (piece !== null) {
      this.#source.enqueue(new Uint8Array(piece))
      return
    }
    this.#source.close()
    this.#endReading()
    if (!this.#settings.halfOpen) this.close().catch(ignore)
  }

  #endReading() {
    this.#readEnded = true
    if (this.#writeEnded) this.close().catch(ignore)
  }

  async #endWriting() {
    if (this.#over) return
    this.#writeEnded = true
    await (this.#written = this.#connection.end().catch((error) => { throw this.#fail(error) }))
    if (this.#readEnded) this.close().catch(ignore)
  }

  /** Ends the socket, and returns the error for the program. @param {unknown} cause */
  #fail(cause) {
    const error = translate(cause)
    this.#over = true
    this.#connection.close()
    this.#readEnded = true
    this.#source.error(error)
    this.#sink.error(error)
    if (!this.#upgraded) this.#closed.reject(error)
    return error
  }

  /** Ends both streams without a failure. */
  #detach() {
    this.#sink.error(new TypeError(this.#readEnded ? "This WritableStream has been closed."
      : "This WritableStream belongs to an object that is closing."))
    if (!this.#readEnded) this.#source.close()
    this.#readEnded = true
  }

  /** Sends what was written, and then closes. */
  async close() {
    if (this.#upgraded) return
    if (!this.#over) {
      this.#over = true
      Promise.all([this.#opened, this.#written]).then(() => {
        this.#connection.close()
        this.#detach()
        this.#closed.resolve(undefined)
      }, ignore)
    }
    await this.#closed.promise.catch(ignore)
  }

  /** @param {{ expectedServerHostname?: string, ca?: unknown }} [options] */
  startTls(options = undefined) {
    const settings = this.#settings
    if (settings.transport === "on") throw new TypeError("Cannot startTls on a TLS socket.")
    if (this.#upgraded && !this.#readEnded) {
      throw new TypeError("startTls can only be called once.")
    }
    if (settings.transport !== "starttls") {
      throw new TypeError("The `secureTransport` socket option must be set to 'starttls' for " +
        "startTls to be used.")
    }
    if (this.#over) {
      throw new TypeError("The connection was closed before startTls could be started.")
    }
    this.#connection.checkOwner()
    const ready = this.#connection.secure(`${options?.expectedServerHostname ?? settings.hostname}`,
      "full", [joinPEM(options?.ca), "", ""])
    this.#over = this.#upgraded = true
    // Drivers take the end of the old socket for the end of the upgrade.
    ready.catch(ignore).then(() => {
      this.#detach()
      this.#closed.resolve(undefined)
    })
    return new Socket(this.#connection, { ...settings, transport: "on" }, ready)
  }
}

/** @param {any} address @returns {[hostname: string, port: number]} */
function parseAddress(address) {
  const text = isObject(address) ? `${address.hostname}:${address.port}` : `${address}`
  if (text === "") throw new TypeError("Specified address is missing hostname.")
  if (!isObject(address) && !URL.canParse(`https://${text}`)) {
    throw new TypeError("Specified address could not be parsed.")
  }
  if (!/^[\w.:[\]-]{1,255}$/.test(text) || (isObject(address) && !address.hostname)) {
    throw new TypeError("Specified address is empty string, contains unsupported characters or " +
      "is too long.")
  }
  const [, hostname, port] = /^\[?(.+?)]?:(\d+)$/.exec(text) ?? []
  if (port === undefined) throw new TypeError("Specified address is missing port.")
  if (Number(port) > 65535) throw new TypeError("Specified address could not be parsed.")
  return [hostname, Number(port)]
}

/**
 * @param {string | { hostname: string, port: number }} address
 * @param {{ secureTransport?: string, allowHalfOpen?: boolean }} [options]
 */
export function connect(address, options = undefined) {
  const [hostname, port] = parseAddress(address), transport = `${options?.secureTransport ?? "off"}`
  if (!["off", "on", "starttls"].includes(transport)) {
    throw new TypeError(`Unsupported value in secureTransport socket option: ${transport}`)
  }
  const connection = new Connection(hostname, port)
  return new Socket(connection, { hostname, port, transport, halfOpen: !!options?.allowHalfOpen },
    transport === "on" ? connection.secure(hostname, "full", ["", "", ""]) : connection.opened)
}
