// ServerResponse. Middleware replaces writeHead, write and end, so as in Node.js the first write
// calls this.writeHead, and end never calls this.write.
import { nextTick } from "../process.js"
import { nodeError } from "./node-errors.js"
import { STATUS_CODES } from "./node-http-constants.js"
import { checkUnsent, headerMethods, invalidCharacter, mergeHeaders, namesKey }
  from "./node-http-headers.js"
import { exchangeKey } from "./node-http-request.js"
import { Writable as BuiltinWritable } from "./node-stream.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

let Writable = BuiltinWritable

/** @type {any} */
export const OutgoingMessage = /** @type {Fn} */ (function OutgoingMessage(options) {
  Writable.call(this, { highWaterMark: options?.highWaterMark, autoDestroy: options?.autoDestroy })
  this._headers = { __proto__: null }
  this[namesKey] = { __proto__: null }
  this._header = this.socket = this.connection = null
  this.headersSent = this.finished = this.sendDate = this.chunkedEncoding = false
})

/** @param {any} Base */
export function inheritWritable(Base) {
  Object.setPrototypeOf(OutgoingMessage, Writable = Base)
  Object.setPrototypeOf(OutgoingMessage.prototype, Base.prototype)
}
inheritWritable(BuiltinWritable)

/** Unlike other streams, a response survives this mistake. @param {any} res @param {any} done */
function refuseLateWrite(res, done) {
  const error = nodeError(Error, "ERR_STREAM_WRITE_AFTER_END", "write after end")
  nextTick(() => {
    if (typeof done === "function") done(error)
    if (res.listenerCount("error") > 0) res.emit("error", error)
  })
  return false
}

Object.assign(OutgoingMessage.prototype, headerMethods, /** @type {Record<string, Fn>} */ ({
  write(...args) {
    if (this.finished) return refuseLateWrite(this, args.at(-1))
    if (!this._header) this._implicitHeader()
    this[exchangeKey]?.sendHead()
    return Writable.prototype.write.apply(this, args)
  },
  end(...args) {
    const done = typeof args.at(-1) === "function" ? [args.pop()] : [], exchange = this[exchangeKey]
    if (this.finished && args[0]) {
      refuseLateWrite(this, done[0])
      return this
    }
    if (!this._header) this._implicitHeader()
    exchange?.takeAll()
    if (args[0]) Writable.prototype.write.call(this, args[0], args[1])
    this.finished = true
    Writable.prototype.end.apply(this, done)
    exchange?.endResponse()
    return this
  },
  flushHeaders() {
    if (!this[exchangeKey]) return
    if (!this._header) this._implicitHeader()
    this[exchangeKey].sendHead()
  },
  _write(chunk, _, done) {
    if (this[exchangeKey]) this[exchangeKey].writeResponse(chunk, done)
    else done()
  },
  _destroy(error, done) {
    this[exchangeKey]?.close(error)
    done(this.listenerCount("error") > 0 ? error : null)
  },
  _implicitHeader() {},
  addTrailers() {},
  setTimeout() { return this },
}))

/** @type {any} */
export const ServerResponse = /** @type {Fn} */ (function ServerResponse(req, options) {
  OutgoingMessage.call(this, options)
  this.req = req
  this.statusCode = 200
  this.statusMessage = ""
})
Object.setPrototypeOf(ServerResponse, OutgoingMessage)
Object.setPrototypeOf(ServerResponse.prototype, OutgoingMessage.prototype)

/** A Worker cannot send informational responses, and clients do without them. @type {Fn} */
function skipInformation(...args) {
  if (typeof args.at(-1) === "function") nextTick(args.at(-1))
}

Object.assign(ServerResponse.prototype, /** @type {Record<string, Fn>} */ ({
  writeHead(given, reason, headers) {
    checkUnsent(this, "write")
    const status = given | 0, exchange = this[exchangeKey]
    if (exchange && (status < 200 || status > 599)) {
      throw nodeError(RangeError, "ERR_HTTP_INVALID_STATUS_CODE", `Invalid status code: ${given}`)
    }
    if (typeof reason !== "string") {
      headers ??= reason
      reason = this.statusMessage || (STATUS_CODES[status] ?? "unknown")
    }
    if (invalidCharacter.test(reason)) {
      throw nodeError(TypeError, "ERR_INVALID_CHAR", "Invalid character in statusMessage")
    }
    if (headers) mergeHeaders(this, headers)
    this.statusCode = status || this.statusCode
    this.statusMessage = reason
    exchange?.setHead(status, reason, this._headers)
    this._header = `HTTP/1.1 ${status} ${reason}\r\n\r\n`
    this.headersSent = true
    return this
  },
  _implicitHeader() { this.writeHead(this.statusCode) },
  assignSocket(socket) {
    socket._httpMessage = this
    this.emit("socket", this.socket = this.connection = socket)
  },
  detachSocket() {},
  writeContinue: skipInformation,
  writeEarlyHints: skipInformation,
  writeProcessing: skipInformation,
}))
