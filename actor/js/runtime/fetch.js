// fetch: of the network, of an object's stub, and of the assets. They differ only in their carrier.
import { onAbort } from "./abort.js"
import { Source, chunkBytes, readAll } from "./body.js"
import { atob, encode } from "./encoding.js"
import { headerIn, headersOf, linesOf, withDefault } from "./headers.js"
import { begin, current, host, nextNumber, unsupported } from "./host.js"
import { call } from "./namespace.js"
import { cfText, describe, headerLines } from "./request.js"
import { hasNoBody, isRedirect, makeResponse } from "./response.js"
import { ReadableStream } from "./streams.js"
import { URL } from "./url.js"
import { badArgument } from "./webidl.js"

/**
 * @typedef {import("./request.js").Head} Head
 * @typedef {import("./body.js").Whole} Whole
 * @typedef {import("./namespace.js").Target} Target
 */

/**
 * One request under way.
 * @typedef {object} Exchange
 * @property {Promise<any[]>} answer see answer in fetch_head.go
 * @property {() => Promise<[ArrayBuffer, boolean]>} read the next piece, and whether it is the last
 * @property {() => void} close gives up the request or the body
 */

/** @typedef {(head: Head, body: Whole | null) => Exchange} Carrier */

/** Where WebSockets meet HTTP. */
export const upgrades = {
  /**
   * Sends a request with Upgrade: websocket to an object, and returns the answer.
   * @type {(target: Target, head: Head) => Promise<any[]>}
   */
  open() {
    throw unsupported("A WebSocket")
  },
  /**
   * Returns what crosses for the WebSocket of a handler's response.
   * @type {(context: import("./host.js").Context, socket: any) => any}
   */
  pack() {
    throw unsupported("A WebSocket")
  },
}

const ignore = () => {}

/** @param {Head} head */
const isUpgrade = (head) => headerIn(headerLines(head), "upgrade")?.toLowerCase() === "websocket"

/** @param {any} result of an operation: text if the network has failed */
function arrived(result) {
  if (typeof result !== "string") return result
  throw Object.assign(new Error("Network connection lost.", { cause: result }), { retryable: true })
}

/**
 * @param {(...args: any[]) => any} start see fetch_out.go
 * @returns {Carrier}
 */
const overInlet = (start) => (head, body) => {
  if (start === host.fetch && isUpgrade(head)) throw unsupported("A WebSocket as a client")
  const inlet = nextNumber()
  let lines = headerLines(head)
  if (head.cache) {
    lines = withDefault(withDefault(lines, "cache-control", "no-cache"), "pragma", "no-cache")
  }
  return {
    answer: begin(start, inlet, head.method, head.url, lines, body, !!head.raw).then(arrived),
    read: () => begin(host.readInlet, inlet).then(arrived),
    close: () => host.closeInlet(inlet),
  }
}

/**
 * See fetch_object.go.
 * @param {Target} target
 * @param {Head} head
 * @param {Whole | null} body
 * @returns {Exchange}
 */
function toObject(target, head, body) {
  if (target.plain) throw new TypeError(`${target.cls} is a Go class, which has no fetch()`)
  const context = current
  /** @type {number[] | null} what names the stream, while it is open */
  let stream = null
  let closed = false
  const forget = () => {
    stream = null
    context.pulled?.delete(close)
  }
  const close = () => {
    closed = true
    if (stream) call(target, "ringfence_pull", "s", [...stream, true]).catch(ignore)
    forget()
  }
  const answer = isUpgrade(head) ? upgrades.open(target, head)
    : call(target, "fetch", "f", [head.method, head.url, headerLines(head), body, cfText(head)])
  return {
    answer: answer.then((got) => {
      stream = got[4]
      if (closed) {
        close()
      } else if (stream && context.waitUntil) {
        (context.pulled ??= new Set()).add(close)
        host.linger()
      }
      return got
    }),
    async read() {
      const piece = await call(target, "ringfence_pull", "s", [...stream ?? [], false])
      if (piece[1]) forget()
      return piece
    },
    close,
  }
}

/**
 * Returns the stream of a body that is not complete. It reads one piece ahead, so a small body frees
 * its connection even if nobody wants it.
 * @param {Exchange} exchange
 * @param {ArrayBuffer | null} first
 * @param {Head["signal"]} signal
 */
function streamOf({ read, close }, first, signal) {
  let detach = ignore, open = true
  const end = () => {
    open = false
    detach()
    close()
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
        do [piece, last] = await read()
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
 * Returns the answer, unless the signal comes first.
 * @param {Exchange} exchange
 * @param {NonNullable<Head["signal"]>} signal
 * @returns {Promise<any[]>}
 */
const unlessAborted = ({ answer, close }, signal) => new Promise((resolve, reject) => {
  const detach = onAbort(signal, (reason) => {
    reject(reason)
    close()
  })
  answer.then(resolve, reject).then(detach)
})

/** @param {unknown} chunk */
const requestBytes = (chunk) => typeof chunk === "string" ? encode(chunk) : chunkBytes(chunk)

/** @param {string} url */
function checked(url) {
  if (!url.startsWith("http://") && !url.startsWith("https://")) {
    throw new TypeError(`Fetch API cannot load: ${url}`)
  }
  return url.includes("#") ? url.slice(0, url.indexOf("#")) : url
}

/**
 * Sends a request, and follows its redirects. Unless its body is a stream, it begins before this
 * returns, and so keeps its place among the calls of a stub.
 * @param {Carrier} carrier
 * @param {any} input
 * @param {any} init
 */
async function send(carrier, input, init) {
  const [head, source] = describe(input, init), { signal } = head
  signal?.throwIfAborted()
  if (carrier === network && head.url.startsWith("data:")) return fromData(head.url)
  head.url = checked(head.url)
  const content = source?.take() ?? null, once = content instanceof ReadableStream
  let body = once ? await readAll(content, requestBytes, signal, largestBody) : content
  for (const visited = [head.url]; ; visited.push(head.url)) {
    signal?.throwIfAborted()
    const exchange = carrier(head, body)
    const [status, statusText, headers, first, rest, encoded, webSocket] =
      await (signal ? unlessAborted(exchange, signal) : exchange.answer)
    const location = head.redirect === "follow" && isRedirect(status) && headerIn(headers, "location")
    if (!location) {
      let got = null
      if (head.method === "HEAD" || hasNoBody(status)) exchange.close()
      else if (rest) got = new Source(null, "", streamOf(exchange, first, signal))
      else got = new Source(typeof first === "string" ? first : new Uint8Array(first ?? 0))
      return makeResponse({ status, statusText, headers, immutable: true, encoded, webSocket,
        url: head.url, redirected: visited.length > 1 }, got)
    }
    exchange.close()
    if (visited.length > maxRedirects) throw new TypeError(`Too many redirects.${visited.join(", ")}`)
    follow(head, location)
    if (status === 303 && head.method !== "HEAD" || status < 303 && head.method === "POST") {
      head.method = "GET"
      body = null
    } else if (once) {
      throw new TypeError("A request with a one-time-use body (it was initialized from a stream, " +
        "not a buffer) encountered a redirect requiring the body to be retransmitted. To avoid " +
        "this error in the future, construct this request from a buffer-like body initializer.")
    }
  }
}

const maxRedirects = 20

/** A stream that never ends must not fill the isolate. It is the limit of a call. */
const largestBody = 30 << 20

/**
 * Points a request at the location of a redirect.
 * @param {Head} head
 * @param {string} location
 */
function follow(head, location) {
  const next = URL.parse(location, head.url)
  if (next === null) throw new TypeError("Invalid Location header; unable to follow redirect.")
  if (next.origin !== URL.parse(head.url)?.origin) { // credentials are for one origin
    const headers = headersOf(headerLines(head), false)
    headers.delete("authorization")
    head.headers = linesOf(headers)
  }
  head.url = checked(next.href)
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

const network = overInlet(host.fetch), assets = overInlet(host.fetchAsset)

/**
 * @param {any} input
 * @param {any} [init]
 */
export function fetch(input, init = undefined) {
  return arguments.length > 0 ? send(network, input, init)
    : Promise.reject(badArgument("ServiceWorkerGlobalScope", "fetch", 1, "Request or string"))
}

/**
 * @param {Target} target
 * @param {any} input
 * @param {any} init
 */
export const fetchObject = (target, input, init) =>
  send((head, body) => toObject(target, head, body), input, init)

/** The binding of the assets. */
export class Fetcher {
  /**
   * @param {any} input
   * @param {any} [init]
   */
  fetch(input, init = undefined) {
    return send(assets, input, init)
  }

  connect() {
    throw unsupported("connect")
  }

  get [Symbol.toStringTag]() {
    return "Fetcher"
  }
}
