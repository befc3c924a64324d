// Sends a ClientRequest with fetch, and turns the Response into an IncomingMessage. To both
// messages it is what an Exchange is to those of a server.
import { AbortController } from "../abort.js"
import { chunkBytes } from "../body.js"
import { concat } from "../encoding.js"
import { fetch } from "../fetch.js"
import { nextTick } from "../process.js"
import { clearTimeout, setTimeout } from "../timers.js"
import { Buffer } from "./node-buffer.js"
import { nodeError } from "./node-errors.js"
import { exchangeKey, IncomingMessage } from "./node-http-request.js"

/** The headers about the connection and the framing, which fetch decides on. */
const ownHeaders = ["connection", "content-length", "expect", "keep-alive", "transfer-encoding"]

/** @param {string} message */
const resetError = (message) => nodeError(Error, "ECONNRESET", message)

export class ClientExchange {
  /** @type {Uint8Array[]} */ #chunks = []
  /** @type {ReadableStreamDefaultReader | undefined} */ #reader
  /** @type {any} */ #timer
  #controller = new AbortController()
  #isReading = false

  /** Socket.destroy destroys this. @type {any} */
  res

  /** @param {any} request @param {string} url */
  constructor(request, url) {
    this.request = this.res = request
    this.url = url
  }

  // As in workerd, the request leaves only when it is complete.
  sendHead() {}
  takeAll() {}
  endResponse() {}

  /** @param {Uint8Array} chunk @param {() => void} done */
  writeResponse(chunk, done) {
    this.#chunks.push(new Uint8Array(chunk)) // the writer may fill its buffer again
    done()
  }

  /** Begins the request's timeout again, which counts only time without progress. */
  restartTimer() {
    const { request } = this
    clearTimeout(this.#timer)
    if (!(request.timeout > 0) || request.destroyed) return

    this.#timer = setTimeout(() => {
      request.emit("timeout")
      request.res?.emit("timeout")
    }, request.timeout)
  }

  async send() {
    const { request } = this, { method } = request
    const headers = Object.entries(request.getHeaders()).flatMap(([name, value]) =>
      ownHeaders.includes(name) ? []
      : name === "cookie" ? [[name, [value].flat().join("; ")]]
      : [value].flat().map((one) => [name, `${one}`]))
    const chunks = this.#chunks.splice(0)
    const hasBody = chunks.length > 0 && method !== "GET" && method !== "HEAD"

    let response
    try {
      this.restartTimer()
      response = await fetch(this.url, { method, headers, body: hasBody ? concat(chunks) : null,
        redirect: "manual", encodeResponseBody: "manual", signal: this.#controller.signal })
    } catch (error) {
      request.destroy(error)
      return
    }
    nextTick(() => this.#respond(response))
  }

  /** @param {any} response */
  #respond(response) {
    const { request } = this
    if (request.destroyed) return

    const headers = Object.fromEntries(response.headers)
    if (headers["set-cookie"]) headers["set-cookie"] = response.headers.getSetCookie()
    const message = request.res = Object.assign(new IncomingMessage(request.socket), {
      [exchangeKey]: this, req: request, headers, method: null, url: "", complete: false,
      statusCode: response.status, statusMessage: response.statusText,
      /** @param {number} ms @param {() => void} [listener] */
      setTimeout(ms, listener) {
        if (listener) message.once("timeout", listener)
        request.setTimeout(ms)
        return this
      },
    })

    this.#reader = response.body?.getReader()
    this.restartTimer()
    if (!request.emit("response", message)) message.resume()
  }

  /** Passes the next piece of the response on. Nothing is read before it is asked for. */
  readRequest() {
    if (this.#isReading) return
    this.#isReading = true

    const message = this.request.res
    this.#readPiece().then((chunk) => {
      if (message.destroyed) return
      this.#isReading = message.complete = chunk === null
      if (chunk === null) clearTimeout(this.#timer)
      else this.restartTimer()
      nextTick(() => message.push(chunk))
    }, (cause) => this.#abortResponse(Object.assign(resetError("aborted"), { cause })))
  }

  async #readPiece() {
    for (let read; this.#reader && !(read = await this.#reader.read()).done;) {
      const { buffer, byteOffset, length } = chunkBytes(read.value)
      if (length > 0) return Buffer.from(buffer, byteOffset, length)
    }
    return null
  }

  /** @param {Error} error */
  #abortResponse(error) {
    const message = this.request.res
    if (message.destroyed || message.complete) return
    message.aborted = true
    message.emit("aborted")
    message.destroy(error)
  }

  /** Is called when the response is destroyed, which also happens after its end. */
  dropRequest() {
    this.request.destroy()
  }

  /**
   * Is called when the request is destroyed. Returns the error that it must emit, if any.
   * @param {unknown} error
   */
  close(error) {
    const message = this.request.res
    clearTimeout(this.#timer)
    this.#chunks = []
    if (!message?.complete) this.#controller.abort()
    if (!message) return error ?? resetError("socket hang up")

    nextTick(() => this.#abortResponse(resetError("aborted")))
    return error
  }
}
