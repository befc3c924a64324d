// What console.log prints. Each case gives its arguments.
class Point { x = 1 }
const cycle = { name: "a", list: [] }
cycle.list.push(cycle)
const bare = (error) => Object.assign(error, { stack: `${error.name}: ${error.message}` })

export const messages = [
  ["text", 1, -0, 2n, null, undefined, true, Symbol("s")],
  ["%s is %d, %i, %f%%, %j %O%c!", "a", "1.5", 2.5, "3.5x", { a: 1 }, [1], "color: red", "more"],
  ["%s %s %s %s", 1n, { a: { b: 1 } }, { toString: () => "own" }],
  ["100%% alone"],
  [{ a: 1, "b-c": "it's", [Symbol("d")]: 'a\n"\'\x01', e: [], f: {} }],
  [{ a: { b: { c: { d: 1 }, e: [1] } } }],
  [[1, "a", [2, [3, [4]]]], Object.assign(new Array(4), { 1: 1, p: 2 })],
  [Array.from({ length: 120 }, (_, i) => i * 3)],
  ["one two three four five six seven eight nine ten eleven".split(" ")],
  [{ first: "a".repeat(30), second: "b".repeat(30), third: { inner: "line\n".repeat(20) } }],
  [new Map([["a", { b: 1 }]]), new Set([1]), new Map(), new WeakSet()],
  [new Point(), Object.create(null), Point, class extends Point {},
    () => {}, async function f() {}],
  [new Date(0), new Date(NaN), /a/g, Object(1), Object("a")],
  [new Uint8Array(2), new Float64Array(0), new Uint8Array([1, 255]).buffer],
  [{ get a() { return 1 }, set b(_) {}, get c() { return 1 }, set c(_) {} }],
  [cycle],
  [bare(new TypeError("a")), [bare(Object.assign(new Error("b", { cause: 1 }), { code: 2 }))]],
  [{ [Symbol.toStringTag]: "Tag" }, { [Symbol.for("nodejs.util.inspect.custom")]: () => "custom" }],
  [new URLSearchParams("a=1"), new Blob(["a"])],
]

export default {
  async print() {
    for (const args of messages) console.log(...args)
  },
}
