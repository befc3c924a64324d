import { DurableObject, WorkerEntrypoint, exports } from "cloudflare:workers"
import { run, thrown } from "../cases.js"

const early = Object.keys(exports)

export class Greeter extends WorkerEntrypoint {
  props() { return this.ctx.props }
  name() { return "a method" }
  fail() { throw new RangeError("no") }
  fetch(request) { return Response.json([request.url, this.ctx.props]) }
}

export class Counter extends DurableObject {
  add() {
    const n = (this.ctx.storage.kv.get("n") ?? 0) + 1
    this.ctx.storage.kv.put("n", n)
    return n
  }

  greet() { return this.ctx.exports.Greeter({ props: { from: "object" } }).props() }
  neighbour() { return this.ctx.exports.Counter.getByName("a").add() }
}

export class Unstored extends DurableObject {}

export const plain = { double: (n) => 2 * n }

/** Leaves out what Wrangler adds. */
const listNames = (all) => Object.keys(all).filter(name => !name.startsWith("__")).sort()

const cases = {
  "names": listNames,
  "while the module runs": () => early,
  "types": (all) => ["default", "Greeter", "Counter", "Unstored", "Other"].map(n => typeof all[n]),
  "imported": (all) => [listNames(exports), "Greeter" in exports,
    exports.Greeter === all.Greeter],
  "no props": async (all) => [await all.Greeter.props(), await all.Greeter({}).props()],
  "props": (all) => all.Greeter({ props: { at: new Date(5), set: new Set([1n]) } }).props(),
  "props are copied": (all) => {
    const props = { n: 1 }, stub = all.Greeter({ props })
    props.n++
    return stub.props()
  },
  "bad props": (all) => thrown(() => all.Greeter({ props: 1 })),
  "a name of functions": (all) => all.Greeter.name(),
  "an exception": (all) => all.Greeter.fail(),
  "fetch": async (all) => (await all.Greeter({ props: { a: 1 } }).fetch("http://g/x")).json(),
  "default, past the assets": async (all) =>
    (await all.default({ props: { a: 2 } }).fetch("http://self/file.txt")).json(),
  "a plain object": (all) => all.plain.double(21),
  "a namespace": async ({ Counter }) => [await Counter.getByName("a").add(),
    await Counter.get(Counter.idFromString(`${Counter.idFromName("a")}`)).add()],
  "in an object": async ({ Counter }) => [await Counter.getByName("b").greet(),
    await Counter.getByName("b").neighbour()],
  "without storage": (all) => [all.Unstored.idFromName, typeof all.Unstored({})],
}

export default {
  async fetch(request, _, ctx) {
    if (new URL(request.url).host === "self") return Response.json(ctx.props)
    if (ctx.exports) return run(cases, ctx.exports)
    return run({ "ctx.exports": () => ctx.exports, "imported": () => exports.Greeter.name() })
  },
}
