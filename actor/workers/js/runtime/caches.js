// The Cache API. Package cache has the entries and the rules.
import { Source, chunkBytes, lengthOf, refuseUsedBody, sourceOf } from "./body.js"
import { flags } from "./flags.js"
import { headerIn } from "./headers.js"
import { begin, current, host, origins } from "./host.js"
import { Inlet } from "./inlet.js"
import { cfText, headerLines, requestHead } from "./request.js"
import { hasNoBody, makeResponse, responseHead } from "./response.js"
import { isUsedUp, sourceOf as sourceOfStream } from "./streams-readable.js"
import { teeBranches } from "./streams-tee.js"
import { ReadableStream } from "./streams.js"
import { URL } from "./url.js"
import { INTERNAL, badArgument, expose, internalOnly, wellFormed } from "./webidl.js"

/** @typedef {import("./border.js").Native} Put */

/** How far a put reads a clone in any case, so that the writer of a short body can finish. */
const READ_AHEAD = 1 << 20

/** Reports whether entries are kept. They are not while the version loads. */
const isOn = () => current.number !== 0

/**
 * @param {string} name of the cache
 * @param {unknown} input a request or a URL
 * @returns {{method: string, key: import("./border.js").CacheKey}}
 */
function readKey(name, input) {
  const head = requestHead(input)
  const url = URL.parse(head ? head.url : `${input}`)
  if (url === null && flags.fetch_standard_url) throw new TypeError(`Invalid URL: ${input}`)
  if (url === null || isOn() && url.host === "") {
    throw new TypeError("Invalid URL. Cache API keys must be fully-qualified, valid URLs.")
  }
  const [address] = url.href.split("#", 1)
  if (head === undefined) return { method: "GET", key: [name, address, ""] }

  const cf = cfText(head)
  const chosen = cf?.includes('"cacheKey"') && JSON.parse(cf).cacheKey
  return { method: head.method, key: [name, `${chosen || address}`, headerLines(head)] }
}

/**
 * Returns the key for match or delete, or null if no entry can have it.
 * @param {string} name
 * @param {unknown} input
 * @param {any} options
 */
function readQuery(name, input, options) {
  const { method, key } = readKey(name, input)
  if (!isOn()) return null

  for (const option of ["ignoreSearch", "ignoreVary", "cacheName"]) {
    if (options?.[option] !== undefined) {
      throw new Error(`The '${option}' field on 'CacheQueryOptions' is not implemented.`)
    }
  }
  return method === "GET" || options?.ignoreMethod ? key : null
}

/**
 * @param {string} method
 * @param {import("./response.js").Head} head
 */
function checkStorable(method, head) {
  if (head.status === 0 && isOn()) throw new TypeError("Cache is unable to store an error response")
  if (method !== "GET") throw new TypeError("Cannot cache response to non-GET request.")
  if (head.status === 206) {
    throw new TypeError("Cannot cache response to a range request (206 Partial Content).")
  }
  if (headerIn(headerLines(head), "vary")?.includes("*")) {
    throw new TypeError("Cannot cache response with 'Vary: *' header.")
  }
  if (head.webSocket && isOn()) throw new TypeError("Cannot cache WebSocket upgrade response.")
}

/**
 * Reads a stream to its end even if nothing is stored, so that its writer can finish. A long clone
 * is cancelled instead: its original would buffer all that is read.
 * @param {ReadableStream} stream
 * @param {Put | null} put
 */
async function copyStream(stream, put) {
  const reader = stream.getReader()
  const source = sourceOfStream(stream)
  const isClone = !!source && teeBranches.has(source)
  let size = 0

  for (let next; !(next = await reader.read()).done;) {
    const { value } = next
    size += value?.byteLength ?? `${value}`.length
    const isLongClone = isClone && size >= READ_AHEAD
    if (put) {
      const piece = typeof value === "string" ? wellFormed(value) : chunkBytes(value)
      if (!host.writePut(put, piece, isLongClone)) put = null
    }
    if (!put && isLongClone) return reader.cancel()
  }
}

/**
 * Copies a body that is not complete yet, and reports whether it has ended well.
 * @param {ReadableStream} stream
 * @param {Put} put
 */
async function fill(stream, put) {
  try {
    await copyStream(stream, put)
    return true
  } catch (error) {
    host.abandonPut(put)
    // As in workerd, a put promises nothing, and so need not report the network's failure.
    if (origins.has(/** @type {object} */ (error))) return false
    throw error
  }
}

export class Cache {
  #name

  /**
   * @param {unknown} token
   * @param {string} name
   */
  constructor(token, name) {
    internalOnly(token)
    this.#name = name
  }

  /**
   * @param {unknown} request
   * @param {unknown} [options]
   */
  async match(request, options = undefined) {
    const key = readQuery(this.#name, request, options)
    const hit = key && await begin(host.matchCache, key)
    if (!hit) return undefined

    const [status, statusText, headers, encoded, body] = hit
    const content = body instanceof ArrayBuffer ? new Uint8Array(body) : new Inlet(...body)
    const source = hasNoBody(status) ? null : new Source(content)
    return makeResponse({ status, statusText, headers, immutable: true, encoded }, source)
  }

  /**
   * @param {unknown} request
   * @param {any} response
   */
  async put(request, response) {
    const head = responseHead(response)
    if (head === undefined) throw badArgument("Cache", "put", 2, "Response")
    const { method, key } = readKey(this.#name, request)
    checkStorable(method, head)

    const source = sourceOf(response)
    if (source?.used) { // what is left of it is not the response
      if (isUsedUp(source.open())) throw refuseUsedBody()
      return void await copyStream(source.open(), null)
    }
    const content = source?.take() ?? ""
    const stream = content instanceof Inlet ? new Source(content).open() : content
    const isStream = stream instanceof ReadableStream

    const put = !isOn() ? null : host.beginPut(key, head.status, head.statusText,
      headerLines(head), !!head.encoded, isStream ? lengthOf(stream) : stream.length)
    if (put === null) {
      if (isStream) await copyStream(stream, null)
    } else if (!isStream || await fill(stream, put)) {
      await begin(host.commitPut, put, isStream ? "" : stream)
    }
  }

  /**
   * @param {unknown} request
   * @param {unknown} [options]
   */
  async delete(request, options = undefined) {
    const key = readQuery(this.#name, request, options)
    return key !== null && begin(host.deleteCache, key)
  }
}

export class CacheStorage {
  default = new Cache(INTERNAL, "")

  /** @param {unknown} token */
  constructor(token) {
    internalOnly(token)
  }

  /** @param {unknown} name */
  async open(name) {
    return new Cache(INTERNAL, `named ${name}`)
  }
}

expose(Cache, CacheStorage)

export const caches = new CacheStorage(INTERNAL)
