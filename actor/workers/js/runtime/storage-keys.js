// The keys and the alarm of an object. Go answers within the step, so the promises are settled
// already, and no other event comes between a read and a write.
import { host, origins } from "./host.js"
import { ListIterator, listAll, noteChange } from "./storage-list.js"
import { pack, unpack } from "./values.js"

/**
 * @typedef {import("./host.js").Context} Context
 * @typedef {{ allowUnconfirmed?: boolean }} PutOptions
 * @typedef {import("./storage-list.js").ListOptions} ListOptions
 */

/** @type {(kv: SyncKvStorage) => import("./storage-list.js").Keys} */
let keysOf

/** The synchronous API, on which the other is built. */
export class SyncKvStorage {
  #n
  #listings

  static {
    keysOf = (kv) => kv.#listings
  }

  /** @param {number} context */
  constructor(context) {
    this.#n = context
    this.#listings = { context, listings: 0 }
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
    noteChange()
  }

  /** @param {string} key */
  delete(key) {
    noteChange()
    return host.delete(this.#n, [`${key}`]) > 0
  }

  /** @param {ListOptions} [options] */
  list(options) {
    return new ListIterator(this.#listings, options)
  }
}

/**
 * Returns the promise of a write that has failed, or throws. Code for Cloudflare need not await a
 * write. If a limit or a failure of Ringfence only rejected the promise, the reply would report a
 * write that was never made.
 * @param {any} error
 */
function refuseWrite(error) {
  if (origins.has(error)) throw error
  return Promise.reject(error)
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
        const key = sorted[next++]
        if (result !== null) found.set(key, unpack(result[0]))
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
      return refuseWrite(e)
    }
  }

  /** @param {string | Record<string, any>} key @param {any} value @param {PutOptions} [options] */
  #put(key, value, options) {
    this.#check?.("put()")
    if (typeof key !== "object" || key === null || Array.isArray(key)) {
      if (value === undefined) throw new TypeError("put() called with undefined value.")
      this.#kv.put(`${key}`, value, options)
      return Promise.resolve()
    }
    if (value !== undefined && typeof value !== "object") {
      throw new TypeError("put() may only be called with a single key-value pair and optional " +
        "options as put(key, value, options) or with multiple key-value pairs and optional " +
        "options as put(entries, options)")
    }
    const pairs = Object.entries(key).flatMap(([k, v]) => v === undefined ? [] : [k, pack(v)])
    noteChange()
    host.put(this.#context.number, !!value?.allowUnconfirmed, pairs)
    return Promise.resolve()
  }

  /** @param {string | string[]} keys */
  delete(keys) {
    try {
      this.#check?.("delete()")
      const all = Array.isArray(keys) && keys.map(String)
      noteChange()
      return Promise.resolve(all ? host.delete(this.#context.number, all)
        : this.#kv.delete(`${keys}`))
    } catch (e) {
      return refuseWrite(e)
    }
  }

  /** @param {ListOptions} [options] */
  async list(options) {
    this.#check?.("list()")
    return listAll(keysOf(this.#kv), options)
  }

  async getAlarm() {
    this.#check?.("getAlarm()")
    return host.getAlarm(this.#context.number)
  }

  /** @param {number | Date} time */
  setAlarm(time) {
    try {
      return Promise.resolve(this.#setAlarm(time))
    } catch (e) {
      return refuseWrite(e)
    }
  }

  /** @param {number | Date} time */
  #setAlarm(time) {
    this.#check?.("setAlarm()")
    const at = Number(time), { self, number } = this.#context
    if (!Number.isFinite(at)) {
      throw new TypeError("The value cannot be converted because it is not a valid Date.")
    }
    if (at <= 0) throw new TypeError("setAlarm() cannot be called with an alarm time <= 0")
    if (at >= Date.UTC(10000, 0)) throw new TypeError("This API doesn't support dates after 9999.")
    if (self !== undefined && typeof self.alarm !== "function") {
      throw new TypeError(
        "Your Durable Object class must have an alarm() handler in order to call setAlarm()")
    }
    host.setAlarm(number, at)
  }

  deleteAlarm() {
    try {
      this.#check?.("deleteAlarm()")
      host.deleteAlarm(this.#context.number)
      return Promise.resolve()
    } catch (e) {
      return refuseWrite(e)
    }
  }
}
