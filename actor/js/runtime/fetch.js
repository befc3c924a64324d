// fetch: of the network, of an object's stub, and of the assets. They differ only in their
// exchange.
import { onAbort } from "./abort.js"
import { Source, chunkBytes, readAll, sourceOf } from "./body.js"
import { atob, encode } from "./encoding.js"
import { InletExchange, ObjectExchange } from "./fetch-exchange.js"
import { headerIn, headersOf, linesOf } from "./headers.js"
import { host, unsupported } from "./host.js"
import { describe, headerLines, requestHead } from "./request.js"
import { hasNoBody, isRedirect, makeResponse } from "./response.js"
import { ReadableStream } from "./streams.js"
import { URL } from "./url.js"
import { badArgument } from "./webidl.js"

/**
 * @typedef {import("./request.js").Head} Head
 * @typedef {import("./fetch-exchange.js").Exchange} Exchange
 */

const maxRedirects = 20

/** A stream that never ends must not fill the isolate. This is the limit of a call. */
const largestBody = 30 << 20

const ignore = () => {}

/**
 * Returns the stream of a body that is not complete. It reads one piece ahead, so a small body
 * frees its connection even if nobody wants it.
 * @param {Exchange} exchange
 * @param {ArrayBuffer | null} first
 * @param {Head["signal"]} signal
 */
function streamOf(exchange, first, signal) {
  let detach = ignore, open = true
  const end = () => {
    open = false
    detach()
    exchange.close()
  }
  return new ReadableStream({
    start(/** @type {any} */ controller) {
      if (first?.byteLength) controller.enqueue(new Uint8Array(first))
      const abort = (/** @type {unknown} */ reason) => {
        end()
        controller.error(reason)
      }
      if (signal?.aborted) abort(signal.reason)
      else if (signal) detach = onAbort(signal, abort)
    },
    async pull(/** @type {any} */ controller) {
      try {
        let piece, last
        do [piece, last] = await exchange.read()
        while (open && !last && piece.byteLength === 0)
        if (!open) return
        if (piece.byteLength > 0) controller.enqueue(new Uint8Array(piece))
        if (!last) return
        controller.close()
      } catch (error) {
        controller.error(error)
      }
      end()
    },
    cancel: end,
  })
}

/**
 * Returns the reply, unless the signal comes first.
 * @param {Exchange} exchange
 * @param {NonNullable<Head["signal"]>} signal
 * @returns {Promise<any>}
 */
const unlessAborted = (exchange, signal) => new Promise((resolve, reject) => {
  const detach = onAbort(signal, (reason) => {
    reject(reason)
    exchange.close()
    exchange.reply.then((late) => { // it may have opened a stream
      exchange.accept(late)
      exchange.close()
    }).catch(ignore)
  })
  exchange.reply.finally(detach).then(resolve, reject)
})

/** @param {unknown} chunk */
const requestBytes = (chunk) => typeof chunk === "string" ? encode(chunk) : chunkBytes(chunk)

/**
 * Returns a head whose URL can be sent.
 * @param {Head} head
 */
function checked(head) {
  const { url } = head
  if (!url.startsWith("http://") && !url.startsWith("https://")) {
    throw new TypeError(`Fetch API cannot load: ${url}`)
  }
  return url.includes("#") ? { ...head, url: url.slice(0, url.indexOf("#")) } : head
}

/**
 * Sends a request, and follows its redirects. Unless its body is a stream, it begins before this
 * returns, and so keeps its place among the calls of a stub.
 * @param {import("./call.js").Target | typeof host.fetch} to an object, or what begins an inlet
 * @param {any} input
 * @param {any} init
 */
export async function send(to, input, init) {
  // A request that is passed on needs no copy. Nothing here changes a head.
  let head = init === undefined ? requestHead(input) : undefined
  let source = head ? sourceOf(input) : null
  if (head === undefined || source?.used) [head, source] = describe(input, init)
  const { signal } = head
  signal?.throwIfAborted()
  if (to === host.fetch && head.url.startsWith("data:")) return fromData(head.url)
  head = checked(head)
  const content = source?.take() ?? null
  const once = content !== null && content instanceof ReadableStream
  let body = once ? await readAll(content, requestBytes, signal, largestBody) : content
  for (const visited = [head.url]; ; visited.push(head.url)) {
    signal?.throwIfAborted()
    const exchange = typeof to === "function" ? new InletExchange(to, head, body)
      : new ObjectExchange(to, head, body)
    const reply = await (signal ? unlessAborted(exchange, signal) : exchange.reply)
    const answer = exchange.accept(reply), status = answer[0]
    const location = status > 300 && isRedirect(status) && head.redirect === "follow" &&
      headerIn(answer[2], "location")
    if (!location) return responseOf(exchange, answer, head, visited.length > 1)
    exchange.close()
    if (visited.length > maxRedirects) {
      throw new TypeError(`Too many redirects.${visited.join(", ")}`)
    }
    head = redirected(head, status, location)
    if (head.method === "GET") {
      body = null
    } else if (once) {
      throw new TypeError("A request with a one-time-use body (it was initialized from a stream, " +
        "not a buffer) encountered a redirect requiring the body to be retransmitted. To avoid " +
        "this error in the future, construct this request from a buffer-like body initializer.")
    }
  }
}

/**
 * @param {Exchange} exchange
 * @param {import("./border.js").Answer} answer
 * @param {Head} request
 * @param {boolean} redirected
 */
function responseOf(exchange, answer, { method, url, signal }, redirected) {
  const { 0: status, 1: statusText, 2: headers, 3: body, 4: rest, 5: encoded, 6: webSocket } =
    answer
  let source = null
  if (method === "HEAD" || status !== 200 && hasNoBody(status)) exchange.close()
  else if (typeof body === "string") source = new Source(body) // text is always complete
  else if (rest) source = new Source(null, "", streamOf(exchange, body, signal))
  else source = new Source(new Uint8Array(body ?? []))
  return makeResponse(
    { status, statusText, headers, immutable: true, encoded, webSocket, url, redirected }, source)
}

/**
 * Returns the request that follows a redirect.
 * @param {Head} head
 * @param {number} status
 * @param {string} location
 */
function redirected(head, status, location) {
  const next = URL.parse(location, head.url), headers = headersOf(headerLines(head), false)
  if (next === null) throw new TypeError("Invalid Location header; unable to follow redirect.")
  if (next.origin !== URL.parse(head.url)?.origin) headers.delete("authorization")
  const gets = status === 303 && head.method !== "HEAD" || status < 303 && head.method === "POST"
  const method = gets ? "GET" : head.method
  return checked({ ...head, method, url: next.href, headers: linesOf(headers) })
}

/** @param {string} url */
function fromData(url) {
  const [, type, base64, data] = /^data:([^,]*?)(; *base64)?,([^#]*)/i.exec(url) ?? []
  if (data === undefined) throw new TypeError("Invalid data URL.")
  const binary = data.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)))
  const bytes = Uint8Array.from(base64 ? atob(binary) : binary, (c) => c.charCodeAt(0))
  const headers = `content-type\n${type || "text/plain;charset=US-ASCII"}`
  return makeResponse({ status: 200, statusText: "OK", headers }, new Source(bytes))
}

/**
 * @param {any} input
 * @param {any} [init]
 */
export function fetch(input, init = undefined) {
  return arguments.length > 0 ? send(host.fetch, input, init)
    : Promise.reject(badArgument("ServiceWorkerGlobalScope", "fetch", 1, "Request or string"))
}

/** The binding of the assets. */
export class Fetcher {
  /**
   * @param {any} input
   * @param {any} [init]
   */
  fetch(input, init = undefined) {
    return send(host.fetchAsset, input, init)
  }

  connect() {
    throw unsupported("connect")
  }

  get [Symbol.toStringTag]() {
    return "Fetcher"
  }
}
