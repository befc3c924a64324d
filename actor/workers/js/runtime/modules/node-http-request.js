// IncomingMessage. Code may also construct one, and push its body.
import { EventEmitter } from "./node-events.js"
import { Readable as BuiltinReadable } from "./node-stream.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** The property with the Exchange of a request or a response that a server has made. */
export const exchangeKey = Symbol("exchange")

let Readable = BuiltinReadable

/** @type {any} */
export const IncomingMessage = /** @type {Fn} */ (function IncomingMessage(socket) {
  Readable.call(this)
  this.socket = this.connection = socket ?? new Socket()
  this.httpVersion = "1.1"
  this.httpVersionMajor = this.httpVersionMinor = 1
  this.method = "GET"
  this.url = "/"
  this.statusCode = 200
  this.statusMessage = ""
  this.headers = {}
  this.trailers = {}
  this.trailersDistinct = {}
  this.rawTrailers = []
  this.aborted = false
  this.complete = true
})

/** @param {any} Base */
export function inheritReadable(Base) {
  Object.setPrototypeOf(IncomingMessage, Readable = Base)
  Object.setPrototypeOf(IncomingMessage.prototype, Base.prototype)
}
inheritReadable(BuiltinReadable)

Object.assign(IncomingMessage.prototype, /** @type {Record<string, Fn>} */ ({
  _read() { this[exchangeKey]?.readRequest() },
  _destroy(error, done) {
    this[exchangeKey]?.dropRequest()
    done(this.listenerCount("error") > 0 ? error : null) // a visitor who leaves is no fault
  },
  setTimeout() { return this },
}))

/** @param {any} req @returns {[string, string[]][]} */
const listHeaders = (req) =>
  Object.entries(req.headers).map(([name, value]) => [name, [value].flat()])

for (const [name, compute] of Object.entries(/** @type {Record<string, Fn>} */ ({
  rawHeaders: (req) =>
    listHeaders(req).flatMap(([key, values]) => values.flatMap((value) => [key, value])),
  headersDistinct: (req) => Object.fromEntries(listHeaders(req)),
}))) {
  Object.defineProperty(IncomingMessage.prototype, name, {
    configurable: true,
    get() { return compute(this) },
    set(value) { Object.defineProperty(this, name, { value, writable: true, configurable: true }) },
  })
}

/** req.socket has the addresses, and can end the exchange. No bytes pass through it. */
export class Socket extends EventEmitter {
  readable = true
  writable = true
  destroyed = false

  /** @param {unknown} [error] */
  destroy(error) {
    const exchange = this[/** @type {any} */ (exchangeKey)]
    exchange?.res.destroy(error)
    return this
  }

  end() { return this.destroy() }
  address() { return { address: this.localAddress, family: "IPv4", port: this.localPort } }
}

for (const name of ["cork", "uncork", "pause", "resume", "ref", "unref", "setKeepAlive",
  "setNoDelay", "setTimeout"]) {
  Socket.prototype[name] = function () { return this }
}
