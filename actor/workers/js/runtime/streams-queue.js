/**
 * A queue that adds up the sizes of its values. With an array's shift, emptying a long queue would
 * take quadratic time.
 * @template T
 */
export class Queue {
  /** @typedef {{value: T, size: number, next: Link | undefined}} Link */

  /** @type {Link | undefined} */
  first
  /** @type {Link | undefined} */
  #last
  total = 0

  /**
   * @param {T} value
   * @param {number} [size]
   */
  push(value, size = 0) {
    if (!(size >= 0 && size < Infinity)) {
      throw new RangeError("The size of a chunk must be a finite number that is not negative.")
    }
    const link = { value, size, next: undefined }
    if (this.#last) this.#last.next = link
    else this.first = link
    this.#last = link
    this.total += size
  }

  /**
   * @param {T} value goes to the front
   * @param {number} size
   */
  unshift(value, size) {
    this.first = { value, size, next: this.first }
    this.#last ??= this.first
    this.total += size
  }

  /** The queue must not be empty. */
  shift() {
    const link = /** @type {Link} */ (this.first)
    this.first = link.next
    if (!link.next) this.#last = undefined
    this.total -= link.size
    if (this.total < 0) this.total = 0 // by rounding
    return link.value
  }

  /** The engine frees a chain of links without recursion, however long it is. */
  clear() {
    this.first = this.#last = undefined
    this.total = 0
  }
}
