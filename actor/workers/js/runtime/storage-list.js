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

/** Counts the writes, rollbacks and listings in the isolate, after which a page may be stale. */
let changes = 0

export function noteChange() {
  changes++
}

/** Ends the object's earlier listing, and returns the new one's number. @param {Keys} keys */
function beginListing(keys) {
  changes++
  return ++keys.listings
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

  beginListing(keys)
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
  /** What was left to list when the page was read. */
  #range
  /** The result of host.list. @type {any[]} */
  #page = []
  #at = 1
  #size = FIRST_PAGE
  #changes = 0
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
    this.#number = this.#isDone ? 0 : beginListing(keys)
    this.#changes = changes
  }

  /** Continues behind the entries that next has returned. Returns false if the range is empty. */
  #readPage() {
    const range = this.#range, taken = (this.#at - 1) / 2
    if (taken > 0) {
      const last = this.#page[this.#at - 2]
      if (range.reverse) range.end = last
      else range.start = `${last}\0`
      range.limit -= taken
    }

    const size = Math.min(this.#size, range.limit)
    const page = size === 0 ? null : host.list(this.#keys.context, range.start, range.end,
      range.prefix, range.reverse, size, this.#size * BYTES_PER_ENTRY)
    this.#page = page ?? []
    this.#at = 1
    this.#changes = changes
    this.#isLastPage = !page?.[0] && this.#page.length < 2 * size
    this.#size = Math.min(2 * this.#size, LARGEST_PAGE)
    return page !== null
  }

  /** Replaces a page that is used up or stale, and reports whether an entry follows. */
  #refresh() {
    if (this.#isDone) return false
    if (this.#number !== this.#keys.listings) {
      throw new Error("kv.list() iterator was invalidated because a new call to kv.list() was " +
        "started. Only one kv.list() iterator can exist at a time.")
    }

    const hasBegun = this.#at > 1
    if (hasBegun && this.#changes !== changes) {
      this.#size = 1 // the loop probably writes every time
      this.#readPage()
    } else if (hasBegun && !this.#isLastPage) {
      this.#readPage()
    }
    this.#isDone = this.#at >= this.#page.length
    return !this.#isDone
  }

  next() {
    if ((this.#at >= this.#page.length || this.#changes !== changes) && !this.#refresh()) {
      return { done: true, value: undefined }
    }
    const page = this.#page, at = this.#at
    this.#at = at + 2
    return { done: false, value: [page[at], unpack(page[at + 1])] }
  }
}

const { getPrototypeOf } = Object
Object.setPrototypeOf(ListIterator.prototype, getPrototypeOf(getPrototypeOf([].values())))
Object.defineProperty(ListIterator.prototype, Symbol.toStringTag,
  { value: "ListIterator", configurable: true })
