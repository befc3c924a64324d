// fetch: of the network, of an object's stub, of a service, and of the assets. They differ only in
// their exchange.
import { onAbort } from "./abort.js"
import { Source, chunkBytes, lengthOf, sourceOf } from "./body.js"
import { encode } from "./encoding.js"
import { InletExchange, ObjectExchange } from "./fetch-exchange.js"
import { flags } from "./flags.js"
import { headerIn, headersOf, linesOf } from "./headers.js"
import { host, unsupported } from "./host.js"
import { Inlet, inletOfStream } from "./inlet.js"
import { load } from "./lazy.js"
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

const ignore = () => {}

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
 * Parses a URL that Request has kept as written, without the flag fetch_standard_url.
 * @param {Head} head
 * @param {boolean} toObject
 */
function resolveURL(head, toObject) {
  const relative = toObject && !flags.durable_object_fetch_requires_full_url
  const url = URL.parse(head.url, relative ? "https://fake-host/" : undefined)
  if (url === null) throw new TypeError(`Fetch API cannot load: ${head.url}`)
  return { ...head, url: url.href }
}

/**
 * Sends a request, and follows its redirects. It begins before this returns, and so keeps its place
 * among the calls of a stub.
 * @param {import("./call.js").Target | typeof host.fetch} to an object, or what begins an inlet
 * @param {any} input
 * @param {any} init
 */
export async function send(to, input, init) {
  // A request that is passed on needs no copy. Nothing here changes a head.
  let head = init === undefined ? requestHead(input) : undefined
  let source = head ? sourceOf(input) : null
  if (head === undefined || source?.used) {
    const parts = describe(input, init) // destructuring would make an iterator
    head = parts[0]
    source = parts[1]
  }
  if (!flags.fetch_standard_url) head = resolveURL(head, typeof to !== "function")
  const { signal } = head
  signal?.throwIfAborted()
  if (to === host.fetch && head.url.startsWith("data:")) {
    return load("./data-url.js").fetchData(head.url)
  }
  head = checked(head)
  /** @type {import("./body.js").Whole | Inlet | ReadableStream | null} */
  let body = source?.take() ?? null
  const follows = body !== null && body instanceof Inlet && head.redirect === "follow"
  if (body !== null && body instanceof ReadableStream) {
    body = inletOfStream(body, lengthOf(body), requestBytes)
  }
  for (const visited = [head.url]; ;) {
    /** @type {Inlet | null} */
    let once = body !== null && body instanceof Inlet ? body : null
    let exchange, answer
    try {
      signal?.throwIfAborted()
      /** @type {import("./body.js").Whole | number | null} */
      const sent = once ? once.pass() : /** @type {import("./body.js").Whole | null} */ (body)
      exchange = typeof to === "function" ? new InletExchange(to, head, sent, follows)
        : new (to.Exchange ?? ObjectExchange)(to, head, sent)
      answer = exchange.accept(await (signal ? unlessAborted(exchange, signal) : exchange.reply))
    } catch (error) {
      once?.fail(error)
      throw once?.failure ? once.failure.reason : error // a stream's own error says more
    }
    const status = answer[0]
    if (once && to === host.fetch && answer[3]) { // see fetch_resend.go
      body = new Uint8Array(answer[3])
      once = null
      if (status === 411) continue
    }
    if (status > 300 && head.redirect === "error" && isRedirect(status)) {
      exchange.close()
      throw new TypeError('Received a redirect response with redirect mode set to "error".')
    }
    const location = status > 300 && isRedirect(status) && head.redirect === "follow" &&
      headerIn(answer[2], "location")
    if (!location) return responseOf(exchange, answer, head, visited.length > 1)
    exchange.close()
    if (visited.length > maxRedirects) {
      throw new TypeError(`Too many redirects.${visited.join(", ")}`)
    }
    head = redirected(head, status, location)
    visited.push(head.url)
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
  const status = answer[0], body = answer[3], rest = answer[4]
  let source = null
  if (method === "HEAD" || status !== 200 && hasNoBody(status)) exchange.close()
  else if (typeof body === "string") source = new Source(body) // text is always complete
  else if (rest) source = new Source(new Inlet(Number(rest), answer[8] ?? -1, signal).peek())
  else source = new Source(new Uint8Array(body ?? []))
  return makeResponse({ status, statusText: answer[1], headers: answer[2], immutable: true,
    encoded: answer[5], webSocket: answer[6], url, redirected }, source)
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
  const crosses = next.origin !== URL.parse(head.url)?.origin
  if (crosses && flags.strip_authorization_on_cross_origin_redirect) headers.delete("authorization")
  const gets = status === 303 && head.method !== "HEAD" || status < 303 && head.method === "POST"
  const method = gets ? "GET" : head.method
  return checked({ ...head, method, url: next.href, headers: linesOf(headers) })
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
