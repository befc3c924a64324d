// Response.
import { Body, Source, TEXT_TYPE, extract, sourceOf } from "./body.js"
import { headersOf, linesOf, withDefault } from "./headers.js"
import { cfText, headerLines } from "./request.js"
import { URL } from "./url.js"
import { INTERNAL, badArgument, expose, isObject, wellFormed } from "./webidl.js"

/**
 * All of a response but its body.
 * @typedef {object} Head
 * @property {number} status 0 for Response.error()
 * @property {string} statusText
 * @property {string | import("./headers.js").Headers} headers lines, until they are asked for
 * @property {boolean} [immutable] of the headers
 * @property {boolean} [encoded] the body has its Content-Encoding already
 * @property {any} [webSocket]
 * @property {any} [cf] JSON, until it is asked for
 * @property {string} [url]
 * @property {boolean} [redirected]
 */

const JSON_TYPE = "application/json"

// The headers of responses without options, which are the usual ones and need no checks.
const TEXT_LINES = withDefault("", "content-type", TEXT_TYPE)
const JSON_LINES = withDefault("", "content-type", JSON_TYPE)

/** @param {number} status */
export const hasNoBody = (status) =>
  status === 204 || status === 304 || status === 101 || status === 205

/** @param {number} status */
export const isRedirect = (status) =>
  status >= 301 && status <= 303 || status === 307 || status === 308

/** @type {(value: unknown) => Head | undefined} returns undefined for what is no Response */
export let responseHead

/**
 * @param {any} init
 * @returns {Head}
 */
function headOf(init) {
  /** @type {Head} */
  const head = { status: 200, statusText: "", headers: "" }
  if (init == null) return head
  if (!isObject(init)) throw badArgument("Response", "", 2, "InitializerDict or Response")
  const like = responseHead(init)
  const { status, statusText, headers, webSocket, cf, encodeBody } =
    /** @type {any} */ (like ?? init)
  if (status !== undefined) head.status = status | 0
  if (statusText !== undefined) {
    head.statusText = `${statusText}`
    if (/[\0\n\r]/.test(head.statusText)) throw new TypeError("Invalid statusText")
  }
  if (headers !== undefined) head.headers = like ? headerLines(like) : linesOf(headers)
  if (cf != null) head.cf = like ? cfText(like) : JSON.stringify(cf)
  if (like?.encoded || encodeBody === "manual") head.encoded = true
  else if (encodeBody !== undefined && encodeBody !== "automatic") {
    throw new TypeError(`encodeBody: unexpected value: ${encodeBody}`)
  }
  if (webSocket != null) {
    if (!(webSocket instanceof globalThis.WebSocket)) {
      throw new TypeError("Incorrect type for the 'webSocket' field on 'InitializerDict': the " +
        "provided value is not of type 'WebSocket'.")
    }
    if (head.status !== 101) {
      throw new RangeError("Responses with a WebSocket must have status code 101.")
    }
    head.webSocket = webSocket
  } else if (head.status < 200 || head.status > 599) {
    throw new RangeError(
      "Responses may only be constructed with status codes in the range 200 to 599, inclusive.")
  }
  return head
}

/**
 * Gives head the type of its body, and returns the body.
 * @param {Head} head
 * @param {Source} source
 */
function attach(head, source) {
  if (head.status !== 200 && hasNoBody(head.status)) {
    if (source.whole?.length === 0) return null
    throw new TypeError(
      "Response with null body status (101, 204, 205, or 304) cannot have a body.")
  }
  if (source.type) head.headers = withDefault(headerLines(head), "content-type", source.type)
  return source
}

export class Response extends Body {
  /** @type {Head} */
  #head

  /**
   * @param {any} [body]
   * @param {any} [init] the head, after INTERNAL
   * @param {Source | null} [source] only after INTERNAL
   */
  constructor(body = null, init = undefined, source = null) {
    let head = init
    if (typeof body === "string" && init === undefined) {
      head = { status: 200, statusText: "", headers: TEXT_LINES }
      source = new Source(wellFormed(body))
    } else if (body !== INTERNAL) {
      head = headOf(init)
      source = body === null ? null : attach(head, extract(body))
    }
    super(INTERNAL, source)
    this.#head = head
  }

  static {
    responseHead = (value) =>
      typeof value === "object" && value !== null && #head in value ? value.#head : undefined
  }

  static error() {
    return makeResponse({ status: 0, statusText: "", headers: "" }, null)
  }

  /** @param {string} url */
  static redirect(url, status = 302) {
    if (!isRedirect(status | 0)) {
      throw new RangeError(`${status | 0} is not a redirect status code. It must be one of: 301, ` +
        "302, 303, 307, or 308.")
    }
    const parsed = URL.parse(`${url}`)
    if (parsed === null) throw new TypeError(`Unable to parse URL: ${url}`)
    const headers = `location\n${parsed.href}`
    return makeResponse({ status: status | 0, statusText: "", headers, immutable: true }, null)
  }

  /**
   * @param {unknown} value
   * @param {any} [init]
   */
  static json(value, init = undefined) {
    if (arguments.length < 1) throw badArgument("Response", "json", 1, "Value")
    if (init === undefined) {
      return makeResponse({ status: 200, statusText: "", headers: JSON_LINES },
        new Source(`${JSON.stringify(value)}`))
    }
    const head = headOf(init), source = new Source(`${JSON.stringify(value)}`, JSON_TYPE)
    return makeResponse(head, attach(head, source))
  }

  clone() {
    const head = this.#head
    if (head.webSocket) throw new TypeError("Cannot clone a response to a WebSocket handshake.")
    return makeResponse({ ...head, headers: headerLines(head), cf: cfText(head) },
      sourceOf(this)?.clone() ?? null)
  }

  get status() {
    return this.#head.status
  }

  get statusText() {
    return this.#head.statusText
  }

  get headers() {
    const head = this.#head
    if (typeof head.headers === "string") head.headers = headersOf(head.headers, !!head.immutable)
    return head.headers
  }

  get ok() {
    return this.#head.status >= 200 && this.#head.status < 300
  }

  get redirected() {
    return !!this.#head.redirected
  }

  get url() {
    return this.#head.url ?? ""
  }

  get webSocket() {
    return this.#head.webSocket ?? null
  }

  get cf() {
    const head = this.#head
    return typeof head.cf === "string" ? head.cf = JSON.parse(head.cf) : head.cf
  }

  get type() {
    return this.#head.status === 0 ? "error" : "default"
  }
}

expose(Response)

/**
 * Returns a response without any check.
 * @param {Head} head
 * @param {Source | null} source
 */
export const makeResponse = (head, source) => new Response(INTERNAL, head, source)
