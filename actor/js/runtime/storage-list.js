// Listings of an object's keys.
import { host } from "./host.js"
import { unpack } from "./values.js"

/**
 * @typedef {{ start?: string, startAfter?: string, end?: string, prefix?: string,
 *   reverse?: boolean, limit?: number }} ListOptions
 * @typedef {{ context: number, listings: number }} Keys an object's, with a count of its listings
 */

/** Pages begin small, and grow while nothing is written. */
const FIRST_PAGE = 8, LARGEST_PAGE = 256, BYTES_PER_ENTRY = 4 << 10

/** Counts the writes and rollbacks in the isolate, after which a page may be stale. */
let changes = 0

export function noteChange() {
  changes++
}

/** @param {ListOptions | null} [options] */
function readRange(options) {
  const { start, startAfter, end, prefix = "", reverse, limit } = options ?? {}
  if (start !== undefined && startAfter !== undefined) {
    throw new TypeError("list() cannot be called with both start and startAfter values.")
  }
  if (limit !== undefined && !(limit >= 1)) throw new TypeError("List limit must be positive.")
  return {
    start: startAfter === undefined ? `${start ?? ""}` : `${startAfter}\0`,
    end: end == null ? null : `${end}`,
    prefix: `${prefix}`,
    reverse: !!reverse,
    limit: Math.trunc(Number(limit ?? Infinity)),
  }
}

/**
 * @param {Keys} keys
 * @param {ListOptions | null} [options]
 */
export function listAll(keys, options) {
  const { start, end, prefix, reverse, limit } = readRange(options), all = new Map()
  const page = host.list(keys.context, start, end, prefix, reverse, limit, 0)
  if (page === null) return all

  keys.listings++
  for (let i = 1; i < page.length; i += 2) all.set(page[i], unpack(page[i + 1]))
  return all
}

/**
 * Like workerd's, it reads its first entry at once and each further one as it is then, and ends
 * when the object begins another listing. It has no return method, so it continues after a break.
 */
export class ListIterator {
  #keys
  #number
  /** What is left to list. */
  #range
  /** @type {any[]} */
  #page = []
  #at = 0
  #size = FIRST_PAGE
  #changes = 0
  #isFirst = true
  #isLastPage = false
  #isDone = false

  /**
   * @param {Keys} keys
   * @param {ListOptions | null} [options]
   */
  constructor(keys, options) {
    this.#keys = keys
    this.#range = readRange(options)
    this.#isDone = !this.#readPage()
    this.#number = this.#isDone ? 0 : ++keys.listings
  }

  /** Returns false if no key can be in the range. */
  #readPage() {
    const { start, end, prefix, reverse, limit } = this.#range, size = Math.min(this.#size, limit)
    const page = host.list(this.#keys.context, start, end, prefix, reverse, size,
      this.#size * BYTES_PER_ENTRY)

    this.#page = page ?? []
    this.#at = 1
    this.#changes = changes
    this.#isLastPage = !page?.[0] && this.#page.length < 2 * size
    this.#size = Math.min(2 * this.#size, LARGEST_PAGE)
    return page !== null
  }

  #hasEntry() {
    if (this.#number !== this.#keys.listings) {
      throw new Error("kv.list() iterator was invalidated because a new call to kv.list() was " +
        "started. Only one kv.list() iterator can exist at a time.")
    }
    if (this.#range.limit === 0) return false

    if (this.#changes !== changes && !this.#isFirst) {
      this.#size = 1 // the loop probably writes every time
      this.#readPage()
    } else if (this.#at >= this.#page.length && !this.#isLastPage) {
      this.#readPage()
    }
    return this.#at < this.#page.length
  }

  next() {
    this.#isDone ||= !this.#hasEntry()
    if (this.#isDone) return { done: true, value: undefined }

    const range = this.#range, key = this.#page[this.#at++], tree = this.#page[this.#at++]
    if (range.reverse) range.end = key
    else range.start = `${key}\0`
    range.limit--
    this.#isFirst = false
    return { done: false, value: [key, unpack(tree)] }
  }
}

const { getPrototypeOf } = Object
Object.setPrototypeOf(ListIterator.prototype, getPrototypeOf(getPrototypeOf([].values())))
Object.defineProperty(ListIterator.prototype, Symbol.toStringTag,
  { value: "ListIterator", configurable: true })
