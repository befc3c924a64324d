// What URLSearchParams and FormData share: an ordered list of names and values.

/**
 * Gives the first entry of that name the value and removes the others, or appends one.
 * @template T
 * @param {[string, T][]} list
 * @param {string} name
 * @param {T} value
 * @returns {[string, T][]}
 */
export function withEntry(list, name, value) {
  const first = list.findIndex((entry) => entry[0] === name)
  list[first < 0 ? list.length : first] = [name, value]
  return first < 0 ? list : list.filter((entry, i) => i === first || entry[0] !== name)
}

/**
 * Goes through a list that may change meanwhile.
 * @template T, U
 * @param {() => [string, T][]} list returns the list as it is now
 * @param {(entry: [string, T]) => U} pick
 * @returns {IterableIterator<U>}
 */
export function iterate(list, pick) {
  let i = 0
  return iterator(() => i < list().length
    ? { value: pick(list()[i++]), done: false }
    : { value: undefined, done: true })
}

/**
 * Returns an iterator like workerd's. A generator would lose its remaining values when a loop over
 * it ends with break, or when it is destructured.
 * @template T
 * @param {() => {done: boolean, value: T | undefined}} next
 * @returns {IterableIterator<T>}
 */
export function iterator(next) {
  return /** @type {any} */ ({ __proto__: iterators, next })
}

const iterators = Object.getPrototypeOf(Object.getPrototypeOf([].values()))
