// The Cache API. A cache may forget any entry, and this one forgets each at once.
import { refuseUsedBody } from "./body.js"
import { Request } from "./request.js"
import { Response } from "./response.js"
import { isUsedUp, sourceOf } from "./streams-readable.js"
import { teeBranches } from "./streams-tee.js"
import { URL } from "./url.js"

const internal = Symbol()

/** @param {unknown} token */
function checkToken(token) {
  if (token !== internal) throw new TypeError("Illegal constructor")
}

/** @param {unknown} key */
function checkKey(key) {
  if (!(key instanceof Request) && !URL.canParse(`${key}`)) {
    throw new TypeError("Invalid URL. Cache API keys must be fully-qualified, valid URLs.")
  }
}

const MAX_READ_AHEAD = 1 << 20

/**
 * Reads a body, so that its writer can finish. A long clone is cancelled instead: the original
 * would buffer all that its slower client has not taken yet, and exceed the memory limit.
 * @param {import("./streams.js").ReadableStream} body
 */
async function discardBody(body) {
  const reader = body.getReader(), source = sourceOf(body)
  let left = source && teeBranches.has(source) ? MAX_READ_AHEAD : Infinity
  for (let next; !(next = await reader.read()).done;) {
    left -= next.value?.byteLength ?? `${next.value}`.length
    if (left <= 0) return reader.cancel()
  }
}

export class Cache {
  /** @param {unknown} token */
  constructor(token) {
    checkToken(token)
  }

  /** @param {unknown} key */
  async match(key) {
    checkKey(key)
  }

  /** @param {unknown} key @param {unknown} response */
  async put(key, response) {
    if (!(response instanceof Response)) {
      throw new TypeError(
        "Failed to execute 'put' on 'Cache': parameter 2 is not of type 'Response'.")
    }
    checkKey(key)
    if (key instanceof Request && key.method !== "GET") {
      throw new TypeError("Cannot cache response to non-GET request.")
    }
    if (response.status === 206) {
      throw new TypeError("Cannot cache response to a range request (206 Partial Content).")
    }
    if (response.headers.get("vary")?.includes("*")) {
      throw new TypeError("Cannot cache response with 'Vary: *' header.")
    }
    if (isUsedUp(response.body)) throw refuseUsedBody()
    if (response.body) await discardBody(response.body)
  }

  /** @param {unknown} key */
  async delete(key) {
    checkKey(key)
    return false
  }
}

export class CacheStorage {
  default = new Cache(internal)

  /** @param {unknown} token */
  constructor(token) {
    checkToken(token)
  }

  async open() {
    return new Cache(internal)
  }
}

export const caches = new CacheStorage(internal)
