// Turns a Request into the two streams of node:http, and what is written into a Response.
import { chunkBytes, Source } from "../body.js"
import { concat } from "../encoding.js"
import { linesOf } from "../headers.js"
import { current, host } from "../host.js"
import { nextTick } from "../process.js"
import { hasNoBody, makeResponse } from "../response.js"
import { lengths } from "../streams-readable.js"
import { ReadableStream } from "../streams.js"
import { URL } from "../url.js"
import { Buffer } from "./node-buffer.js"
import { nodeError } from "./node-errors.js"
import { exchangeKey, Socket } from "./node-http-request.js"
import { optionsKey } from "./node-http-server.js"

/** A write waits while this many bytes are unread. */
const HIGH_WATER = 64 * 1024

const ignore = () => {}

/** @param {string} message */
const resetError = (message) => nodeError(Error, "ECONNRESET", message)

/** One request and its response. */
class Exchange {
  /** @type {ReadableStreamDefaultReader | undefined} */ #reader
  #isReading = false

  /** @type {import("../response.js").Head} */ #head = { status: 0, statusText: "", headers: "" }
  /** @type {Uint8Array<ArrayBuffer>[]} */ #unread = []
  #unreadSize = 0
  #room = HIGH_WATER
  #length = Infinity // of Content-Length
  #written = 0
  #hasBody = true
  #isSent = false // the head
  #isEnded = false
  #isLeft = false
  /** @type {unknown} */ #failure
  /** The callback of the write that waits. @type {(() => void) | undefined} */ #resumeWriter
  /** @type {((value?: unknown) => void) | undefined} */ #resumeReader

  /** @param {any} req @param {any} res @param {Request["body"]} body */
  constructor(req, res, body) {
    this.req = req
    this.res = res
    this.body = body
    this.socket = req.socket
    this.method = req.method
    req[exchangeKey] = res[exchangeKey] = this.socket[exchangeKey] = this
    if (current.waitUntil) { // an object learns that its caller has left only from the stream
      host.watchRequest()
      this.watchers = (current.watchers ??= new Set()).add(this)
    }
  }

  /** Passes the next piece of the body to req. Nothing is read before req asks for it. */
  readRequest() {
    if (this.#isReading) return
    this.#isReading = true
    const { req, body } = this
    const next = async () => {
      for (let read; body && !(read = await (this.#reader ??= body.getReader()).read()).done;) {
        const { buffer, byteOffset, length } = chunkBytes(read.value)
        if (length > 0) return Buffer.from(buffer, byteOffset, length)
      }
      return null
    }
    next().then((chunk) => {
      if (req.destroyed) return
      this.#isReading = chunk === null
      req.complete ||= chunk === null
      req.push(chunk)
    }, (cause) => this.#abortRequest(Object.assign(resetError("aborted"), { cause })))
  }

  /** Is called when req is destroyed, which also happens after its end. */
  dropRequest() {
    if (this.req.complete) return
    this.#reader?.cancel().catch(ignore)
    this.#markAborted()
  }

  #markAborted() {
    const { req } = this
    if (req.aborted) return
    req.aborted = true
    nextTick(() => req.emit("aborted"))
  }

  /** @param {Error} error */
  #abortRequest(error) {
    if (this.req.destroyed) return
    this.#markAborted()
    this.req.destroy(error)
  }

  /** @param {number} status @param {string} statusText @param {Record<string, any>} headers */
  setHead(status, statusText, headers) {
    const pairs = Object.entries(headers).flatMap(([name, values]) =>
      name === "transfer-encoding" ? [] : [values].flat().map((value) => [name, value]))
    // In Node.js, code that names a Content-Encoding has applied it.
    this.#head = { status, statusText, headers: linesOf(pairs), encoded: true }
    this.#hasBody = this.method !== "HEAD" && !hasNoBody(status)
    if (/^\d+$/.test(headers["content-length"])) this.#length = Number(headers["content-length"])
  }

  sendHead() {
    this.#isSent = true
    this.#resumeReader?.()
  }

  /** @param {Uint8Array} chunk @param {() => void} done */
  writeResponse(chunk, done) {
    const size = Math.min(chunk.length, this.#length - this.#written)
    if (size > 0) {
      // A copy, because the writer may fill its buffer again.
      if (this.#hasBody) this.#unread.push(new Uint8Array(chunk.subarray(0, size)))
      this.#written += size
      this.#unreadSize += size
      this.#resumeReader?.()
    }
    if (this.#unreadSize < this.#room) done()
    else this.#resumeWriter = done
  }

  /** Lets no more writes wait. At the end, their data is in memory anyway. */
  takeAll() {
    this.#room = Infinity
    this.#releaseWriter()
  }

  #releaseWriter() {
    const done = this.#resumeWriter
    this.#resumeWriter = undefined
    done?.()
  }

  endResponse() {
    this.#isEnded = this.#failure === undefined
    this.sendHead()
  }

  /** Is called when the response has no reader any more. */
  leave() {
    this.#isLeft = true
    this.#unread = []
    this.res.destroy()
    this.#resumeReader?.()
  }

  /** Is called when res is destroyed, which also happens after its end. @param {unknown} error */
  close(error) {
    const { req, socket } = this
    this.watchers?.delete(this)
    if (this.#isEnded) {
      // As in Node.js, a request that nobody reads ends with its response.
      if (this.#reader === undefined) this.body = null
      if (this.body === null) req.resume()
      return
    }
    this.#failure = error ?? resetError("The response was destroyed before its end.")
    this.#resumeReader?.()
    this.#abortRequest(resetError("aborted"))
    Object.assign(socket, { readable: false, writable: false, destroyed: true })
    nextTick(() => {
      this.#releaseWriter()
      socket.emit("close", Boolean(error))
    })
  }

  #awaitNews() {
    return new Promise((resolve) => { this.#resumeReader = resolve })
  }

  /** Returns the first unread chunk, or several small ones as one. */
  #takePiece() {
    const unread = this.#unread
    let count = 1, size = unread[0].length
    while (size + unread[count]?.length <= HIGH_WATER) size += unread[count++].length
    this.#unreadSize -= size
    const parts = unread.splice(0, count)
    return count === 1 ? parts[0] : concat(parts)
  }

  /** @param {ReadableStreamDefaultController} controller */
  async #pull(controller) {
    while (!this.#isLeft) {
      if (this.#unread.length > 0) {
        controller.enqueue(this.#takePiece())
        if (this.#unreadSize < this.#room) nextTick(() => this.#releaseWriter())
        return
      }
      if (this.#failure !== undefined) throw this.#failure
      if (this.#isEnded && this.#written < this.#length && this.#length < Infinity) {
        throw new Error("The response has ended before its Content-Length.")
      }
      if (this.#isEnded) return controller.close()
      await this.#awaitNews()
    }
  }

  async awaitResponse() {
    while (!this.#isSent && this.#failure === undefined) await this.#awaitNews()
    if (!this.#isSent || this.#head.status === 0) throw this.#failure
    if (!this.#hasBody) {
      if (!this.#isEnded) this.leave() // or a HEAD of an endless stream would never close
      return makeResponse(this.#head, null)
    }
    const size = this.#unreadSize, count = this.#unread.length
    if (this.#isEnded && (count === 1 || size <= HIGH_WATER)) {
      return makeResponse(this.#head, new Source(count === 0 ? "" : this.#takePiece()))
    }
    const stream = new ReadableStream({ pull: (controller) => this.#pull(controller),
      cancel: () => this.leave() }, { highWaterMark: 0 })
    if (this.#isEnded) this.#length = size
    if (this.#length < Infinity) lengths.set(stream, this.#length)
    return makeResponse(this.#head, new Source(null, "", stream))
  }
}

/** It matches up to the first separator of Headers that is not within quotes. */
const FIRST_VALUE = /^(?:"(?:\\.|[^"\\])*"?|(?!, ).)*/s

/** @param {Request} request @returns {Record<string, any>} */
function readHeaders(request) {
  /** @type {Record<string, any>} */
  const headers = Object.fromEntries(request.headers)
  if (headers["set-cookie"]) headers["set-cookie"] = request.headers.getSetCookie()
  // Of repeated types, Node.js keeps the first. Body parsers would not recognize a list.
  headers["content-type"] &&= headers["content-type"].match(FIRST_VALUE)[0]
  // Body parsers skip a request that has neither header.
  if (request.body !== null && !headers["content-length"]) {
    headers["transfer-encoding"] ??= "chunked"
  }
  return headers
}

/** @param {Record<string, any>} headers @param {number} localPort */
function makeSocket(headers, localPort) {
  const remoteAddress = headers["cf-connecting-ip"] ?? "127.0.0.1"
  return Object.assign(new Socket(), { remoteAddress,
    remoteFamily: remoteAddress.includes(":") ? "IPv6" : "IPv4",
    remotePort: 32768 + Math.floor(Math.random() * 32768), // the real one is not known
    localAddress: headers.host ?? "127.0.0.1", localPort,
    encrypted: headers["x-forwarded-proto"] === "https" })
}

/**
 * Returns the response of a server, as soon as that has sent its head.
 * @param {any} server
 * @param {Request & { cf?: unknown }} request
 * @param {unknown} env
 * @param {unknown} ctx
 */
export async function serve(server, request, env, ctx) {
  const { IncomingMessage, ServerResponse, highWaterMark } = server[optionsKey]
  const { body, cf, method } = request, { pathname, search } = new URL(request.url)
  const headers = readHeaders(request), socket = makeSocket(headers, server.address().port)
  const req = Object.assign(new IncomingMessage(socket), { socket, method, headers,
    url: pathname + search, complete: false, statusCode: null, statusMessage: null,
    cloudflare: { env, ctx, cf } })
  const res = new ServerResponse(req, { highWaterMark })
  res.socket = res.connection = socket
  const exchange = new Exchange(req, res, body)
  try {
    server.emit("connection", socket)
    server.emit("request", req, res)
  } catch (error) {
    res.destroy(error)
    throw error
  }
  return exchange.awaitResponse()
}
