// ClientRequest: its options, and the events that libraries wait for. node-http-fetch.js sends it.
import { unsupported, warnOnce } from "../host.js"
import { nextTick } from "../process.js"
import { URL } from "../url.js"
import { Buffer } from "./node-buffer.js"
import { abortError, checkType, integer, nodeError } from "./node-errors.js"
import { Agent, globalAgent } from "./node-http-agent.js"
import { ClientExchange } from "./node-http-fetch.js"
import { mergeHeaders, validateHeaderName } from "./node-http-headers.js"
import { exchangeKey, Socket } from "./node-http-request.js"
import { OutgoingMessage } from "./node-http-response.js"
import { invalidURL } from "./node-url-legacy.js"
import { urlToHttpOptions } from "./node-url.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const ignoredOptions = ["ca", "cert", "checkServerIdentity", "key", "localAddress", "lookup", "pfx"]

/**
 * Returns the options and the listener for the arguments of request.
 * @param {any[]} args a URL, options, and a listener; each may be missing
 * @returns {[Record<string, any>, Fn | undefined]}
 */
export function readArguments(args) {
  const listener = args.find((arg) => typeof arg === "function")
  const [first, second] = args.filter((arg) => arg !== listener)
  if (typeof first === "string" && !URL.canParse(first)) throw invalidURL(first)

  const isURL = typeof first === "string" || first instanceof URL
  return [{ ...isURL ? urlToHttpOptions(new URL(first)) : first, ...second }, listener]
}

/**
 * Refuses the options that choose where a request goes, since code may rely on them for its safety.
 * Without the others, a request only fails more often.
 * @param {Record<string, any>} options
 * @param {any} agent
 */
function checkConnection(options, agent) {
  for (const name of ["createConnection", "lookup", "socketPath"]) {
    if (options[name]) throw unsupported(`The option ${name} of http.request`, "use node:net")
  }

  const all = { ...agent.options, ...options }
  for (const name of ignoredOptions) {
    if (all[name]) warnOnce(`http.request ignores the option ${name}, because it uses fetch`)
  }
  if (all.rejectUnauthorized === false) {
    warnOnce("https.request ignores rejectUnauthorized, and verifies each certificate")
  }
  if (agent.addRequest !== Agent.prototype.addRequest) {
    warnOnce("http.request ignores the connections of its agent, such as a proxy's")
  }
}

/** @param {Record<string, any>} options @param {any} agent @param {string} expected the protocol */
function readTarget(options, agent, expected) {
  const protocol = options.protocol || expected
  if (protocol !== expected) {
    throw nodeError(TypeError, "ERR_INVALID_PROTOCOL",
      `Protocol "${protocol}" not supported. Expected "${expected}"`)
  }

  const path = `${options.path || "/"}`
  if (/[^\x21-\xff]/.test(path)) {
    throw nodeError(TypeError, "ERR_UNESCAPED_CHARACTERS",
      "Request path contains unescaped characters")
  }

  const host = checkType(options.hostname || options.host || "localhost", "options.host", "string")
  const usualPort = protocol === "https:" ? 443 : 80
  const port = Number(options.port || options.defaultPort || agent.defaultPort || usualPort)
  const name = /:.*:/.test(host) && host[0] !== "[" ? `[${host}]` : host
  const authority = port === usualPort ? name : `${name}:${port}`

  // Neither part may change the meaning of the other: the path "@b" must not lead to the host b.
  const url = `${protocol}//${authority}${path[0] === "/" ? "" : "/"}${path}`
  if (/[#/?@\\]/.test(host) || !URL.canParse(url)) throw invalidURL(url)
  return { protocol, host, path, authority, url }
}

/** @param {any} request @param {AbortSignal} signal */
function watchSignal(request, signal) {
  const abort = () => request.destroy(abortError(signal.reason))
  if (signal.aborted) return void abort()
  signal.addEventListener("abort", abort, { once: true })
  request.once("close", () => signal.removeEventListener("abort", abort))
}

/** Many libraries write only once they have a socket. @param {any} request */
function announceSocket(request) {
  if (request.destroyed) return
  const socket = Object.assign(new Socket(), { [exchangeKey]: request[exchangeKey],
    connecting: false, encrypted: request.protocol === "https:" })

  request.emit("socket", request.socket = request.connection = socket)
  if (/^100-continue$/i.test(request.getHeader("expect"))) request.emit("continue")
}

/** @type {any} */
export const ClientRequest = /** @type {Fn} */ (function ClientRequest(...args) {
  OutgoingMessage.call(this, { autoDestroy: false }) // it closes only with its response
  const [options, listener] = readArguments(args), usual = options._defaultAgent ?? globalAgent
  const agent = options.agent || usual
  const expected = agent instanceof Agent && agent.addRequest === Agent.prototype.addRequest
    ? agent.protocol : usual.protocol
  const { protocol, host, path, authority, url } = readTarget(options, agent, expected)
  checkConnection(options, agent)

  const method = checkType(options.method || "GET", "options.method", "string")
  validateHeaderName(method, "Method")
  Object.assign(this, { agent, protocol, host, path, method: method.toUpperCase(), res: null,
    aborted: false, reusedSocket: false, maxHeadersCount: null })
  this[exchangeKey] = new ClientExchange(this, url)
  if (options.timeout !== undefined) this.timeout = integer(options.timeout, "timeout", 0, Infinity)

  if (options.headers) mergeHeaders(this, options.headers)
  if (options.setHost !== false && !this.hasHeader("host")) this.setHeader("Host", authority)
  if (options.auth && !this.hasHeader("authorization")) {
    this.setHeader("Authorization", `Basic ${Buffer.from(options.auth).toString("base64")}`)
  }

  if (listener) this.once("response", listener)
  if (options.signal) watchSignal(this, options.signal)
  nextTick(announceSocket, this)
})
Object.setPrototypeOf(ClientRequest, OutgoingMessage)
Object.setPrototypeOf(ClientRequest.prototype, OutgoingMessage.prototype)

Object.assign(ClientRequest.prototype, /** @type {Record<string, Fn>} */ ({
  _implicitHeader() {
    this._header = `${this.method} ${this.path} HTTP/1.1\r\n\r\n`
    this.headersSent = true
  },
  _final(done) {
    if (this.hasHeader("upgrade") || this.method === "CONNECT") {
      this.destroy(unsupported("An upgrade with http.request", "use WebSocket, or node:net"))
    } else {
      this[exchangeKey].send()
    }
    done()
  },
  _destroy(error, done) { done(this[exchangeKey].close(error)) },
  abort() {
    if (!this.aborted) nextTick(() => this.emit("abort"))
    this.aborted = true
    this.destroy()
  },
  setTimeout(ms, listener) {
    if (listener) this.once("timeout", listener)
    this.timeout = checkType(ms, "msecs", "number")
    this[exchangeKey].restartTimer()
    return this
  },
  clearTimeout(listener) { this.setTimeout(0, listener) },
  setNoDelay() {},
  setSocketKeepAlive() {},
}))
