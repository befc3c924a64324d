// Request.
import { AbortController, AbortSignal } from "./abort.js"
import { Body, Source, extract, sourceOf } from "./body.js"
import { flags } from "./flags.js"
import { headersOf, linesOf, withDefault } from "./headers.js"
import { Inlet } from "./inlet.js"
import { clientsBySignal } from "./request-signal.js"
import { URL } from "./url.js"
import { INTERNAL, badArgument, expose, isObject } from "./webidl.js"

/**
 * All of a request but its body.
 * @typedef {object} Head
 * @property {string} method
 * @property {string} url
 * @property {string | import("./headers.js").Headers} headers lines, until they are asked for
 * @property {string} redirect
 * @property {boolean} [immutable] of the headers
 * @property {any} [cf] JSON, until it is asked for
 * @property {AbortSignal} [signal]
 * @property {import("./request-signal.js").Client} [client] has a signal that fetch ignores
 * @property {string} [cache]
 * @property {boolean} [raw] the response's body is not to be decoded
 */

const methods = new Set(("GET HEAD POST PUT DELETE PATCH PURGE OPTIONS TRACE COPY LOCK MKCOL " +
  "MOVE PROPFIND PROPPATCH SEARCH UNLOCK ACL REPORT MKACTIVITY CHECKOUT MERGE MSEARCH NOTIFY " +
  "SUBSCRIBE UNSUBSCRIBE QUERY BAN").split(" "))

/** @param {{headers: Head["headers"]}} head */
export const headerLines = ({ headers }) => typeof headers === "string" ? headers : linesOf(headers)

/** @param {{cf?: any}} head */
export const cfText = ({ cf }) => typeof cf === "object" ? JSON.stringify(cf) : cf

/** @param {Head} head */
const copy = (head) => ({ ...head, headers: headerLines(head), cf: cfText(head) })

/** @param {unknown} input */
function parseURL(input) {
  if (!flags.fetch_standard_url) return `${input}` // fetch parses it
  const url = URL.parse(`${input}`)
  if (url === null) throw new TypeError(`Invalid URL: ${input}`)
  return url.href
}

/**
 * Applies all options but the body.
 * @param {Head} head
 * @param {any} init
 */
function configure(head, { method, headers, redirect, cf, signal, cache, integrity,
  encodeResponseBody }) {
  if (method !== undefined) {
    head.method = `${method}`.toUpperCase()
    if (!methods.has(head.method)) throw new TypeError(`Invalid HTTP method string: ${method}`)
  }
  if (headers !== undefined) head.headers = linesOf(headers)
  if (redirect !== undefined) {
    head.redirect = `${redirect}`.toLowerCase()
    if (head.redirect !== "follow" && head.redirect !== "manual" &&
      !(head.redirect === "error" && flags.fetch_redirect_error)) {
      throw new TypeError('Invalid redirect value. Use "follow" or "manual". To use "error", ' +
        "enable the fetch_redirect_error compatibility flag.")
    }
  }
  if (isObject(cf)) head.cf = JSON.stringify(cf)
  if (signal !== undefined) {
    if (signal !== null && !(signal instanceof AbortSignal)) {
      throw new TypeError("Incorrect type for the 'signal' field on 'RequestInitializerDict': " +
        "the provided value is not of type 'AbortSignal'.")
    }
    head.client = clientsBySignal.get(signal)
    head.signal = head.client ? undefined : signal ?? undefined
  }
  if (cache !== undefined) {
    if (cache !== "no-store" && cache !== "no-cache") {
      throw new TypeError(`Unsupported cache mode: ${cache}`)
    }
    head.cache = cache
  }
  if (integrity) {
    throw new TypeError("Subrequest integrity checking is not implemented. The integrity option " +
      "must be either undefined or an empty string.")
  }
  if (encodeResponseBody !== undefined) head.raw = encodeResponseBody === "manual"
}

/** @type {(value: unknown) => Head | undefined} returns undefined for what is no Request */
export let requestHead

/**
 * Returns the parts of the request that the arguments of the constructor or of fetch describe.
 * @param {any} input
 * @param {any} init
 * @returns {[Head, Source | null]}
 */
export function describe(input, init) {
  if (init != null && !isObject(init)) {
    throw badArgument("Request", "", 2, "RequestInitializerDict or Request")
  }
  const old = requestHead(input), like = requestHead(init)
  /** @type {Head} */
  let head = old ? copy(old)
    : { method: "GET", url: parseURL(input), headers: "", redirect: "follow" }
  let source = null
  const body = like ? null : init?.body
  if (like) {
    head = { ...copy(like), url: head.url }
    source = sourceOf(init)?.unread() ?? null
  } else if (init != null) {
    configure(head, init)
  }
  if (body != null) {
    source = extract(body)
    if (source.type) head.headers = withDefault(headerLines(head), "content-type", source.type)
  }
  const inherited = old && body === undefined ? sourceOf(input) : null
  if ((source ?? inherited) && (head.method === "GET" || head.method === "HEAD")) {
    throw new TypeError("Request with a GET or HEAD method cannot have a body.")
  }
  if (inherited) {
    if (inherited.used) throw new TypeError("Cannot reconstruct a Request with a used body.")
    source = inherited.move()
  }
  head.immutable = false
  return [head, source]
}

export class Request extends Body {
  /** @type {Head} */
  #head

  /**
   * @param {any} input
   * @param {any} [init] the head, after INTERNAL
   * @param {Source | null} [source] only after INTERNAL
   */
  constructor(input, init = undefined, source = null) {
    if (arguments.length < 1) throw badArgument("Request", "", 1, "Request or string")
    let head = init
    if (input !== INTERNAL) {
      const parts = describe(input, init)
      head = parts[0]
      source = parts[1]
    }
    super(INTERNAL, source)
    this.#head = head
  }

  static {
    requestHead = (value) =>
      typeof value === "object" && value !== null && #head in value ? value.#head : undefined
  }

  clone() {
    return new Request(INTERNAL, copy(this.#head), sourceOf(this)?.clone() ?? null)
  }

  get method() {
    return this.#head.method
  }

  get url() {
    return this.#head.url
  }

  get headers() {
    const head = this.#head
    if (typeof head.headers === "string") head.headers = headersOf(head.headers, !!head.immutable)
    return head.headers
  }

  get redirect() {
    return this.#head.redirect
  }

  get fetcher() {
    return null
  }

  get signal() {
    return this.#head.client?.signal ?? (this.#head.signal ??= new AbortController().signal)
  }

  get cf() {
    const head = this.#head
    return typeof head.cf === "string" ? head.cf = JSON.parse(head.cf) : head.cf
  }

  get integrity() {
    return ""
  }

  get keepalive() {
    return false
  }

  get cache() {
    return this.#head.cache
  }
}

expose(Request)

/**
 * Returns the request that a handler gets.
 * @param {string} method
 * @param {string} url
 * @param {string} headers lines
 * @param {import("./border.js").Incoming} body
 * @param {string | null} cf JSON
 * @param {Head["client"]} client
 */
export function incomingRequest(method, url, headers, body, cf, client) {
  /** @type {Head} */
  const head = { method, url, headers, redirect: "manual", immutable: true, cf: cf ?? undefined }
  if (client) {
    if (flags.request_signal_passthrough) head.signal = client.signal
    else head.client = client
  }
  const whole = body === null || typeof body === "string" ? body
    : body instanceof ArrayBuffer ? new Uint8Array(body) : new Inlet(body[0], body[1])
  return new Request(INTERNAL, head, whole === null ? null : new Source(whole))
}
