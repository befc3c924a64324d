// Each probe has the largest size to try, and a function that throws beyond an engine's limit.
// None uses eval, which Workers lack, or comes near the memory limit.

const nest = (n, wrap, value = 0) => {
  for (let i = 0; i < n; i++) value = wrap(value)
  return value
}
const count = (...args) => args.length
const recurse = (n) => n && 1 + recurse(n - 1)
const recurseInMap = (n) => n && 1 + [n - 1].map(recurseInMap)[0]
const match = (pattern, flags) => new RegExp(pattern, flags).test("a")

// The halves are shared, so the string takes no memory.
function makeString(n) {
  if (n < 1024) return "a".repeat(n)
  const half = makeString(Math.floor(n / 2))
  return half + half + "a".repeat(n % 2)
}

const probes = {
  "nested calls": [1e5, recurse],
  "nested calls through `map`": [1e5, recurseInMap],
  "arguments of a call": [1e6, (n) => count(...Array(n).fill(0))],
  "levels in `JSON.parse`": [1e5, (n) => JSON.parse("[".repeat(n) + "]".repeat(n))],
  "levels in `JSON.stringify`": [2e4, (n) => JSON.stringify(nest(n, (a) => ({ a })))],
  "levels in `flat`": [1e5, (n) => nest(n, (a) => [a]).flat(Infinity)],
  "groups in a pattern with back-references": [1e5, (n) => match("(b)".repeat(n) + "\\1")],
  "nested groups in a pattern": [1e4, (n) => match("(?:".repeat(n) + "a" + ")".repeat(n))],
  "nested counted repetitions": [1e3, (n) => match("(?:".repeat(n) + "b" + "){1,9}".repeat(n))],
  "alternatives in a pattern": [1e4, (n) => match(Array.from(Array(n).keys()).join("|"))],
  "characters of a string": [2 ** 31, makeString],
  "elements of an array": [2 ** 33, (n) => { [].length = n }],
  "bits of a `BigInt`": [1e7, (n) => 1n << BigInt(n - 1)],
}

// measure returns the largest size that works, and the error beyond it, if there is one.
function measure(name) {
  const [most, probe] = probes[name]
  let size = 0, failing = most + 1, error = ""
  for (let n = most; failing - size > 1; n = Math.floor((size + failing) / 2)) {
    try {
      probe(n)
      size = n
    } catch (e) {
      failing = n
      error = `${e.name}: ${e.message.replace(/\/.*\/: /s, "")}`
    }
  }
  return { size, error }
}

export const measureAll = () =>
  Object.fromEntries(Object.keys(probes).map((name) => [name, measure(name)]))
