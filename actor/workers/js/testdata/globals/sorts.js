// Sorts with the comparisons that people write, whether or not the language allows them.

const comparisons = {
  difference: (a, b) => a - b,
  greaterFirst: (a, b) => a > b ? -1 : 0,
  greaterLast: (a, b) => a > b ? 1 : 0,
  neverEqual: (a, b) => a > b ? 1 : -1,
  neverEqualReversed: (a, b) => a < b ? 1 : -1,
  tiesStay: (a, b) => a < b ? -1 : 1,
  boolean: (a, b) => a > b,
  reverse: () => -1,
  keep: () => 1,
  nothing: () => {},
  text: (a, b) => `${(a - b) / 8}`,
}

/** It contradicts itself, so only short arrays have an order that V8's releases share. */
const withGaps = (a, b) => a % 5 === 0 || b % 5 === 0 ? NaN : a - b

const digest = (list) => list.reduce((sum, n) => (sum * 31 + n) % 1_000_003, 0)

function makeKeys(length) {
  let seed = length + 1
  return Array.from({ length }, () => (seed = seed * 48271 % 2147483647) % (3 + length >> 1))
}

function sortEach(compare, lengths) {
  return lengths.map((length) => {
    const keys = makeKeys(length), indexes = [...keys.keys()]
    const byKey = (a, b) => compare(keys[a], keys[b]), typed = Uint16Array.from(indexes)
    return [indexes.toSorted(byKey), indexes.sort(byKey), typed.toSorted(byKey), typed.sort(byKey)]
      .map(digest).join()
  })
}

function attempt(f) {
  try {
    return f()
  } catch (e) {
    return e.name ?? e
  }
}

function sortOddities() {
  const { difference } = comparisons, { sort, toSorted } = Array.prototype
  const sparse = () => Object.assign(new Array(6), { 0: 3, 2: undefined, 3: 1 })
  const kept = [3, 1, 2], shrinking = [3, 1, 2]
  return [
    () => Object.entries(sparse().sort(difference)),
    () => Object.entries(sparse().toSorted(difference)),
    () => sort.call({ length: "3.5", 0: 2, 2: 1, 3: 0 }, difference),
    () => toSorted.call("312", difference),
    () => [[10, 9].sort(), [10, 9].toSorted(undefined), [].sort(difference)],
    () => [attempt(() => kept.sort((a) => a === 2 ? a.b.c : -1)), kept],
    () => shrinking.sort((a, b) => (shrinking.length = 0) + a - b),
    () => Object.freeze([2, 1]).sort(difference),
    () => [2n, 1n].sort(difference),
    () => [2, 1].sort(null),
    () => BigInt64Array.of(2n, -1n).toSorted((a, b) => Number(a - b)).join(),
    () => Uint8Array.prototype.sort.call([2, 1], difference),
  ].map((f) => JSON.stringify(attempt(f)))
}

/** Returns a line for each comparison, with digests of the orders that it gives. */
export function listOrders() {
  const short = [2, 3, 5, 7, 20, 40, 63]
  return [...Object.entries(comparisons).map(([name, compare]) =>
    [name, ...sortEach(compare, [...short, 12, 64, 700])]),
  ["withGaps", ...sortEach(withGaps, short)], sortOddities(),
  ].map((line) => `${line.join(" ")}\n`).join("")
}
