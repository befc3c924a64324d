// The Cache API. A cache may forget any entry, and this one forgets each at once.
import { Request } from "./request.js"
import { Response } from "./response.js"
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
    // The body is usually a clone, which would buffer all that the original's reader takes.
    const reader = response.body?.getReader()
    while (reader && !(await reader.read()).done);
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
