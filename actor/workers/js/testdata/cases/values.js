// Structured clone. Each value goes through structuredClone, storage and RPC.
import { show } from "./show.js"

const bytes = (n) => Uint8Array.from({ length: n }, (_, i) => i)
const nest = (n, wrap, v = 1) => Array.from({ length: n }).reduce((inner) => wrap(inner), v)
const twice = (v) => [v, v]
const itself = (v, add) => (add(v), v)

class Spot {
  x = 1
  get y() { return 2 }
}

class Refusal extends RangeError {
  name = "Refusal"
  code = 7
}

export const values = {
  "JSON": () => ({ z: [1, -1.5, "ü😀\0", null, true, {}, []], a: { 2: 0, 1: 0, "": 0, $time: 1 } }),
  "numbers": () => [-0, NaN, Infinity, -Infinity, 2 ** 53, -(2 ** 53) + 1, 2 ** 64, 1e300, 5e-324],
  "undefined": () => ({ a: undefined, b: [undefined] }),
  "BigInt": () => [0n, -1n, 2n ** 64n, -(10n ** 30n)],
  "half a pair": () => ({ "\udc00": ["a\ud800", "\udc00\ud800"] }),
  "__proto__": () => JSON.parse('{"__proto__": {"a": 1}, "constructor": 2, "toString": 3}'),
  "dates": () => [0, 1, -1, 1e12 + 1, 8.64e15, -8.64e15, NaN].map((ms) => new Date(ms)),
  "text that looks like a date": () => "2026-01-02T03:04:05+01:00",
  "holes": () => Object.assign(new Array(5), { 1: "a", 3: undefined }),
  "a huge length": () => Object.assign([], { 4e9: 1 }),
  "an array with a property": () => /(?<n>a)/.exec("ba"),
  "a hole and a property": () => Object.assign(new Array(2), { 0: 1, "1.0": 2 }),
  "Map and Set": () => new Map([[{}, new Set([2, "2", NaN])], [1n, undefined], ["a", new Map()]]),
  "RegExp": () => Object.assign(/a\/[\n]/giy, { lastIndex: 2 }),
  "boxes": () => [Object(1), Object(-0), Object("a"), Object(false), Object(1n)],
  "bytes": () => [bytes(0), bytes(3), bytes(9).subarray(2, 4), bytes(2).buffer, new ArrayBuffer(0)],
  "views": () => [new Int16Array(bytes(8).buffer, 2, 2), new DataView(bytes(4).buffer, 1),
    new Float64Array([1]), new BigInt64Array([-1n]), new Uint8ClampedArray(1)],
  "views of one buffer"() {
    const all = bytes(4)
    return [all.subarray(1), all.subarray(2), new DataView(all.buffer), all.buffer]
  },
  "bytes, and then their buffer twice"() {
    const all = bytes(2)
    return [all, all, all.buffer, all.buffer]
  },
  "the same twice": () =>
    [{}, [], new Date(1), bytes(1), new Map(), /a/, new Error("a")].map(twice),
  "cycles": () => [itself({}, (o) => (o.o = o)), itself([], (a) => a.push([a])),
    itself(new Map(), (m) => m.set(m, m)), itself(new Set(), (s) => s.add(s))],
  "errors": () => [new Error(), new TypeError("a", { cause: new URIError("b") }),
    new Refusal("c"), new AggregateError([1], "d"), new DOMException("e", "AbortError"),
    new (class extends SyntaxError {})("f")],
  "the error of JSON.parse"() {
    try {
      JSON.parse("{")
    } catch (e) {
      return Object.assign(e, { message: "a" })
    }
  },
  "a getter": () => ({ get a() { return 1 }, [Symbol("b")]: 2 }),
  "classes that extend built-in ones": () =>
    [new (class extends Map {})(), new (class extends Array {})()],
  "Headers": () => new Headers([["b", "1"], ["set-cookie", "a"], ["set-cookie", "b"]]),
  "an instance": () => new Spot(),
  "no prototype": () => Object.assign(Object.create(null), { a: 1 }),
  "a symbol": () => [Symbol("a")],
  "a promise": () => [Promise.resolve()],
  "a WeakMap": () => new WeakMap(),
  "a File": () => new File(["a"], "b"),
  "a URL": () => new URL("http://a/"),
  "an ID": (env) => env.NS.newUniqueId(),
  "a detached buffer": () => itself(new ArrayBuffer(1), (b) => b.transfer()),
  "too deep": () => nest(20_000, (v) => [v]),
}

/** These are shown by a function of their own. */
const others = {
  "Blob": [() => new Blob(["a"], { type: "b/c" }), async (b) => [b.type, await b.text()]],
  "a stack": [() => Object.assign(new Error("a"), { stack: "b" }), (e) => typeof e.stack],
  "deep": [() => nest(300, (v) => ({ v: [new Set([v])] })), (v) => {
    let n = 0
    for (; v !== 1; n++) [v] = v.v[0]
    return n
  }],
  "deep JSON": [() => nest(900, (v) => [v]), (v) => v.flat(Infinity)],
}

export const ways = {
  clone: (v) => structuredClone(v),
  async storage(v, { storage }) {
    await storage.put("key", v)
    return storage.get("key")
  },
  RPC: (v, _, env) => env.NS.getByName("other").echo([v]).then(([copy]) => copy),
}

const cases = {
  "a function in storage": (ctx) => ctx.storage.put("key", { f() {} }),
  "a stream in storage": (ctx) => ctx.storage.put("key", new ReadableStream()),
  "a stub in storage": (ctx, env) => ctx.storage.put("key", [env.NS.getByName("other")]),
  "a generator": () => structuredClone((function* () {})()),
  "a getter that throws": () => structuredClone({ get a() { throw new URIError() } }),
  "a clone shares no bytes"() {
    const original = [bytes(1), bytes(1).buffer], copy = structuredClone(original)
    original[0][0] = new Uint8Array(original[1])[0] = 9
    return copy
  },
  "transfer"() {
    const { buffer } = bytes(2)
    return [structuredClone({ buffer }, { transfer: [buffer] }), buffer.byteLength]
  },
}

for (const [name, [make, view]] of [
  ...Object.entries(values).map(([name, make]) => [name, [make, (v) => v]]),
  ...Object.entries(others),
]) {
  cases[name] = async (ctx, env) => {
    const results = new Set()
    for (const way of Object.values(ways)) {
      try {
        results.add(show(await view(await way(make(env), ctx, env))))
      } catch (e) {
        results.add(e.name === "DataCloneError" ? `${e.name}: ${e.message}` : e.name)
      }
    }
    return { text: [...results].join(" | ") }
  }
}

export default cases
