// The keys and the alarm of an object. Go answers within the step, so the promises are settled
// already, and no other event comes between a read and a write.
import { host, origins } from "./host.js"
import { pack, unpack } from "./values.js"

/**
 * @typedef {import("./host.js").Context} Context
 * @typedef {{ allowUnconfirmed?: boolean }} PutOptions
 * @typedef {{ start?: string, startAfter?: string, end?: string, prefix?: string,
 *   reverse?: boolean, limit?: number }} ListOptions
 */

/** The synchronous API, on which the other is built. */
export class SyncKvStorage {
  #n

  /** @param {number} context */
  constructor(context) {
    this.#n = context
  }

  /** @param {string} key */
  get(key) {
    const found = host.get(this.#n, `${key}`)
    return found === null ? undefined : unpack(found[0])
  }

  /**
   * @param {string} key
   * @param {any} value
   * @param {PutOptions} [options]
   */
  put(key, value, options) {
    host.put(this.#n, !!options?.allowUnconfirmed, [`${key}`, pack(value)])
  }

  /** @param {string} key */
  delete(key) {
    return host.delete(this.#n, [`${key}`]) > 0
  }

  /** @param {ListOptions} [options] */
  list({ start, startAfter, end, prefix = "", reverse = false, limit } = {}) {
    if (start !== undefined && startAfter !== undefined) {
      throw new TypeError("list() cannot be called with both start and startAfter values.")
    }
    if (limit !== undefined && !(limit >= 1)) throw new TypeError("List limit must be positive.")
    const from = startAfter === undefined ? `${start ?? ""}` : `${startAfter}\0`
    const flat = end === "" ? []
      : host.list(this.#n, from, `${end ?? ""}`, `${prefix}`, !!reverse, Number(limit ?? 0))
    /** @type {[unknown, any][]} */
    const entries = []
    for (let i = 0; i < flat.length; i += 2) entries.push([flat[i], unpack(flat[i + 1])])
    return entries.values()
  }
}

/**
 * Orders keys as their UTF-8 does.
 * @param {string} a
 * @param {string} b
 */
function byCodePoints(a, b) {
  let i = 0
  while (i < a.length && a[i] === b[i]) i++
  return (a.codePointAt(i) ?? -1) - (b.codePointAt(i) ?? -1)
}

/** What storage and a transaction share. */
export class Operations {
  #context
  #kv
  #check

  /**
   * @param {Context} context
   * @param {SyncKvStorage} kv
   * @param {(operation: string) => void} [check] throws if the operation is not allowed now
   */
  constructor(context, kv, check) {
    this.#context = context
    this.#kv = kv
    this.#check = check
  }

  /** @param {string | string[]} keys */
  async get(keys) {
    this.#check?.("get()")
    if (!Array.isArray(keys)) return this.#kv.get(keys)
    const found = new Map(), sorted = keys.map(String).sort(byCodePoints)
    for (let next = 0; next < sorted.length;) {
      for (const result of host.getMany(this.#context.number, sorted.slice(next, next + 128))) {
        const key = sorted[next++], value = result === null ? undefined : unpack(result[0])
        if (value !== undefined) found.set(key, value)
      }
    }
    return found
  }

  /**
   * @param {string | Record<string, any>} key
   * @param {any} [value]
   * @param {PutOptions} [options]
   */
  put(key, value, options) {
    try {
      return this.#put(key, value, options)
    } catch (e) {
      // Code for Cloudflare need not await a write. If a limit or a failure of Ringfence only
      // rejected the promise, the reply would report a write that was never made.
      if (origins.has(/** @type {object} */ (e))) throw e
      return Promise.reject(e)
    }
  }

  /** @param {string | Record<string, any>} key @param {any} value @param {PutOptions} [options] */
  #put(key, value, options) {
    this.#check?.("put()")
    if (typeof key !== "object" || key === null) {
      if (value === undefined) throw new TypeError("put() called with undefined value.")
      this.#kv.put(key, value, options)
      return Promise.resolve()
    }
    if (value !== undefined && typeof value !== "object") {
      throw new TypeError("put() may only be called with a single key-value pair and optional " +
        "options as put(key, value, options) or with multiple key-value pairs and optional " +
        "options as put(entries, options)")
    }
    const pairs = Object.entries(key).flatMap(([k, v]) => v === undefined ? [] : [k, pack(v)])
    host.put(this.#context.number, !!value?.allowUnconfirmed, pairs)
    return Promise.resolve()
  }

  /** @param {string | string[]} keys */
  async delete(keys) {
    this.#check?.("delete()")
    return Array.isArray(keys) ? host.delete(this.#context.number, keys.map(String))
      : this.#kv.delete(keys)
  }

  /** @param {ListOptions} [options] */
  async list(options) {
    this.#check?.("list()")
    return new Map(this.#kv.list(options ?? undefined))
  }

  async getAlarm() {
    this.#check?.("getAlarm()")
    return host.getAlarm(this.#context.number)
  }

  /** @param {number | Date} time */
  async setAlarm(time) {
    this.#check?.("setAlarm()")
    const at = Number(time), { self, number } = this.#context
    if (!Number.isFinite(at)) {
      throw new TypeError("The value cannot be converted because it is not a valid Date.")
    }
    if (at <= 0) throw new TypeError("setAlarm() cannot be called with an alarm time <= 0")
    if (self !== undefined && typeof self.alarm !== "function") {
      throw new TypeError(
        "Your Durable Object class must have an alarm() handler in order to call setAlarm()")
    }
    host.setAlarm(number, at)
  }

  async deleteAlarm() {
    this.#check?.("deleteAlarm()")
    host.deleteAlarm(this.#context.number)
  }
}
