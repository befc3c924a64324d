import { DurableObject, RpcTarget, WorkerEntrypoint } from "cloudflare:workers"
import { outcome, run } from "../cases.js"
import { counter, evaluate, running, single } from "./code.js"

export class Service extends WorkerEntrypoint {
  props() { return this.ctx.props }

  async fetch(request) {
    return Response.json([request.method, request.url, await request.text(), this.ctx.props])
  }

  tail(events) { return this.env.Keeper.getByName(this.ctx.props.to).note(JSON.stringify(events)) }
}

class Tools extends RpcTarget {
  #keeper

  constructor(keeper) {
    super()
    this.#keeper = keeper
  }

  add(n) { return this.#keeper.add(n) }
}

export class Keeper extends DurableObject {
  #notes = []

  add(n) {
    const { kv } = this.ctx.storage
    kv.put("sum", (kv.get("sum") ?? 0) + n)
    return kv.get("sum")
  }

  useTools() {
    return evaluate(this.env, "return [await arg.add(2), await arg.add(3)]", {}, new Tools(this))
  }

  count() {
    this.worker ??= this.env.LOADER.load(counter)
    return this.worker.getEntrypoint().run()
  }

  note(text) { this.#notes.push(...JSON.parse(text)) }

  async awaitNotes(count) {
    for (let i = 0; i < 1000 && this.#notes.length < count; i++) await scheduler.wait(20)
    return this.#notes
  }
}

const use = (worker) => worker.getEntrypoint().run()

/** Returns when a Worker fails, and the error or else its name. */
async function findFailure(load, hasText = true) {
  const describe = (error) => hasText ? error : error.name
  const worker = await outcome(() => [load()])
  if (worker instanceof Error) return ["at once", describe(worker)]
  const result = await outcome(() => use(worker[0]))
  return result instanceof Error ? ["at the first use", describe(result)] : "never"
}

const refusal = (code, hasText) => (env) => findFailure(() => env.LOADER.load(code), hasText)

const loading = {
  "types": ({ LOADER }) => [LOADER, LOADER.load(counter), LOADER.load(counter).getEntrypoint(),
    LOADER.load(counter).getDurableObjectClass("A")].map(v => Object.prototype.toString.call(v)),
  "load makes a new isolate": async ({ LOADER }) => {
    const first = LOADER.load(counter)
    return [await use(first), await use(first), await use(LOADER.load(counter))]
  },
  "get reuses one": async ({ LOADER }) => {
    let calls = 0
    const get = () => LOADER.get("reused", async () => (calls++, counter))
    const early = [get(), get()]
    return [await use(early[0]), await use(early[1]), await use(get()), calls]
  },
  "the callback runs later": async ({ LOADER }) => {
    let calls = 0
    const worker = LOADER.get("later", () => (calls++, counter))
    return [calls, await use(worker), calls]
  },
  "an ID belongs to its binding": ({ OTHER }) => use(OTHER.get("reused", () => counter)),
  "get without an ID": async ({ LOADER }) => [await use(LOADER.get(null, () => counter)),
    await use(LOADER.get(null, () => counter)), await use(LOADER.get(undefined, () => counter))],
  "a callback that uses a service": ({ LOADER }, ctx) => use(LOADER.get("slow", async () =>
    running(`return ${(await ctx.exports.Service({ props: { n: 7 } }).props()).n}`))),
  "calls keep their order": ({ LOADER }) => {
    const worker = LOADER.get("ordered", () => scheduler.wait(5).then(() => counter))
    return Promise.all([use(worker), use(worker), use(worker)])
  },
  "fetch": async ({ LOADER }) => {
    const worker = LOADER.load(single(`export default { async fetch(request, env, ctx) {
      const seen = [request.url, await request.text(), env, ctx.props]
      return Response.json(seen, { status: 201 }) } }`))
    const response = await worker.getEntrypoint(null, { props: { a: 1 } })
      .fetch("http://loaded/x", { method: "POST", body: "sent" })
    return [response.status, await response.json()]
  },
  "props": async ({ LOADER }) => {
    const worker = LOADER.load(counter)
    return [await worker.getEntrypoint("Named").props(),
      await worker.getEntrypoint("Named", { props: { at: new Date(5) } }).props()]
  },
  "a missing entrypoint": ({ LOADER }) =>
    LOADER.load(counter).getEntrypoint("Absent").run().catch(() => "throws"),
  "an exception": (env) => evaluate(env, `throw new RangeError("no")`),
  "a target calls back": (env) => env.Keeper.getByName("tools").useTools(),
  "a function calls back": (env) => evaluate(env, "return arg(20)", {}, (n) => n + 1),
  "a target in the result": async (env) => (await evaluate(env,
    "return new class extends RpcTarget { next() { return ++count } }")).next(),
  "a stub that an object keeps": async ({ Keeper }) =>
    [await Keeper.getByName("kept").count(), await Keeper.getByName("kept").count()],
  "its own exports": (env) =>
    evaluate(env, "return ctx.exports.Named({ props: { b: 2 } }).props()"),
  "an entrypoint cannot be passed on": (env) =>
    evaluate(env, "", {}, env.LOADER.load(counter).getEntrypoint()),
  "nor can a Worker": (env) => evaluate(env, "", {}, env.LOADER.load(counter)),
}

const withModules = (body, all, more) => {
  const code = running(body, more)
  return { ...code, modules: { ...code.modules, ...all } }
}

const evalForms = `const forms = [() => eval("1"), () => new Function("return 1"),
    () => (() => {}).constructor("return 1"), () => new (async () => {}).constructor("return 1"),
    () => (function* () {}).constructor("yield 1"), () => eval(1), () => typeof new Function()]
  return forms.map(form => { try { return form() } catch (e) { return String(e) } })`

const atStartup = (compatibilityDate) => ({ LOADER }) => LOADER.load(single(`let result
  try { result = new Function("return 1")() + eval("1") } catch (e) { result = e.name }
  export default { fetch: () => Response.json(result) }`, { compatibilityDate }))
  .getEntrypoint().fetch("http://loaded/").then(response => response.json())

const code = {
  "kinds": ({ LOADER }) => use(LOADER.load(withModules(`
    const all = [await import("./a.js"), await import("./b"), await import("./c.cjs"),
      await import("./d.txt"), await import("./e.bin"), await import("./f.json")]
    return all.map(module => module.default)`, {
    "a.js": "export default 1",
    "b": { js: "export default 2" },
    "c.cjs": { cjs: "module.exports = { three: 3 }" },
    "d.txt": { text: "four" },
    "e.bin": { data: new Uint8Array([0, 5, 0]).subarray(1, 2) },
    "f.json": { json: { six: [6] } },
  }))),
  "imports are relative": ({ LOADER }) => use(LOADER.load(withModules(
    `return (await import("./lib/a.js")).default`, {
      "lib/a.js": `import b from "./b.js"; import c from "../b.js"; export default [b, c]`,
      "lib/b.js": `export default "inner"`,
      "b.js": `export default "outer"`,
    }))),
  "the code is copied": ({ LOADER }) => {
    const changed = running("return 1"), worker = LOADER.load(changed)
    changed.modules["main.js"] = ""
    return use(worker)
  },
  "eval": (env) => evaluate(env, evalForms),
  "functions are functions": (env) => evaluate(env, `return [(() => {}) instanceof Function,
    (() => {}).constructor === Function, (async () => {}).constructor.name]`),
  "eval at startup": atStartup("2026-06-01"),
  "eval at startup, under an old date": atStartup("2025-01-01"),
  "the date": async (env) => [await evaluate(env, "return typeof ctx.exports"),
    await evaluate(env, "return typeof ctx.exports", { compatibilityDate: "2025-01-01" })],
  "flags": (env) => evaluate(env, `return (await import("node:path")).join("a", "b")`,
    { compatibilityFlags: ["nodejs_compat"] }),
}

const errors = {
  "no code": refusal(undefined),
  "no date": refusal({ ...counter, compatibilityDate: undefined }),
  "a bad date": refusal({ ...counter, compatibilityDate: "soon" }),
  "a future date": refusal({ ...counter, compatibilityDate: "2999-01-01" }, false),
  "an unknown flag": refusal({ ...counter, compatibilityFlags: ["no_such_flag"] }),
  "flags that are no list": refusal({ ...counter, compatibilityFlags: "nodejs_compat" }),
  "no name of the main module": refusal({ ...counter, mainModule: undefined }),
  "no modules": refusal({ ...counter, modules: undefined }),
  "empty modules": refusal({ ...counter, modules: {} }),
  "a name without a kind": refusal(withModules("", { "a.txt": "" })),
  "TypeScript": refusal(withModules("", { "a.ts": "" })),
  "two kinds": refusal(withModules("", { a: { js: "", text: "" } })),
  "no kind": refusal(withModules("", { a: {} })),
  "data that is no buffer": refusal(withModules("", { a: { data: 1 } }), false),
  "Python beside JavaScript": refusal(withModules("", { "a.py": "" })),
  "streaming tails": refusal({ ...counter, streamingTails: [] }),
  "experiments": refusal({ ...counter, allowExperimental: true }),
  "a bad globalOutbound": refusal({ ...counter, globalOutbound: {} }),
  "a bad tail": refusal({ ...counter, tails: [{}] }, false),
  "a bad env": refusal({ ...counter, env: 1 }),
  "a large env": refusal({ ...counter, env: { a: "x".repeat(1 << 21) } }, false),
  "bad props": ({ LOADER }) => LOADER.load(counter).getEntrypoint(null, { props: 1 }),
  "no callback": ({ LOADER }) => findFailure(() => LOADER.get("none")),
  "a syntax error": refusal(single("export default {"), false),
  "an unknown import": refusal(single(`import "./absent.js"`), false),
  "a missing main module": refusal({ ...counter, mainModule: "absent.js" }, false),
  "an exception at startup": (env) => use(env.LOADER.load(single(`throw new RangeError("early")`)))
    .catch(error => [error.name, ...error.message.split("\n").slice(0, 2)]),
  "a failed callback": ({ LOADER }) => findFailure(() => LOADER.get("failed", () => {
    throw new RangeError("no code")
  })),
  "bad code from a callback": ({ LOADER }) =>
    findFailure(() => LOADER.get("bad", () => ({ ...counter, modules: {} }))),
}

const refusedInEnv = (find) => (env) =>
  findFailure(() => env.LOADER.load({ ...counter, env: { value: find(env) } }), false)

const environment = {
  "values": (env) => evaluate(env, "return env",
    { env: { text: "a", map: new Map([[1, 2n]]), bytes: new Uint8Array([1]) } }),
  "none": (env) => evaluate(env, "return env"),
  "imported": (env) =>
    evaluate(env, `return (await import("cloudflare:workers")).env.a`, { env: { a: 1 } }),
  "process.env": (env) => evaluate(env, "return { ...process.env }",
    { compatibilityFlags: ["nodejs_compat"], env: { a: "text", b: 2 } }),
  "a service": (env, ctx) => evaluate(env,
    `return [await env.a.b.props(), await (await env.a.b.fetch("http://s/")).json()]`,
    { env: { a: { b: ctx.exports.Service({ props: { user: 1 } }) } } }),
  "a stub of an object": (env) => evaluate(env, "return env.keeper.add(4)",
    { env: { keeper: env.Keeper.getByName("env") } }),
  "KV": refusedInEnv(env => env.KV),
  "a namespace": refusedInEnv(env => env.Keeper),
  "a loader": refusedInEnv(env => env.LOADER),
  "a function": refusedInEnv(() => () => {}),
  "a target": refusedInEnv(() => new Tools()),
  "a stream": refusedInEnv(() => new ReadableStream()),
  "a loaded entrypoint": refusedInEnv(env => env.LOADER.load(counter).getEntrypoint()),
}

const fetches = `return (await fetch(arg, { method: "POST", body: "sent" })).text()`

const outbound = {
  "inherited": (env) => evaluate(env, fetches, {}, `${env.ORIGIN}/echo`),
  "null": (env) => evaluate(env, fetches, { globalOutbound: null }, `${env.ORIGIN}/echo`),
  "null, and connect": (env) => evaluate(env,
    `await (await import("cloudflare:sockets")).connect(arg).opened`,
    { globalOutbound: null }, new URL(env.ORIGIN).host),
  "null leaves env": (env, ctx) => evaluate(env, `return (await env.s.fetch("http://s/")).status`,
    { globalOutbound: null, env: { s: ctx.exports.Service({}) } }),
  "a service": (env, ctx) => evaluate(env, fetches,
    { globalOutbound: ctx.exports.Service({ props: { user: 2 } }) }, "https://outside.invalid/a?b"),
  "caches": (env) => evaluate(env,
    `try { await caches.default.match("http://a/") } catch { return "throws" }`),
}

const limits = {
  "within the limits": (env) =>
    evaluate(env, "return 1", { limits: { cpuMs: 5000, subRequests: 1 } }),
  "subRequests": (env, ctx) => evaluate(env, "await env.s.props(); return env.s.props()",
    { limits: { subRequests: 1 }, env: { s: ctx.exports.Service({}) } }),
  "cpuMs": (env) =>
    evaluate(env, "for (let i = 0; i < 1e8; i++); return 1", { limits: { cpuMs: 5 } }),
}

/** Returns the events that a tail gets of some calls. */
async function watch(env, ctx, to, body, count, call) {
  const tails = [ctx.exports.Service({ props: { to } })]
  await outcome(() => call(env.LOADER.load(running(body, { tails })).getEntrypoint()))
  return env.Keeper.getByName(to).awaitNotes(count)
}

const describe = ({ outcome, event, logs, exceptions }) => [outcome,
  event.rpcMethod ?? [event.request.method, event.request.url, event.response?.status],
  logs.map(line => [line.level, line.message, typeof line.timestamp]),
  exceptions.map(thrown => [thrown.name, thrown.message, typeof thrown.timestamp])]

const tails = {
  "a call": async (env, ctx) => (await watch(env, ctx, "call",
    `console.log("a %d", 1, { b: [2] }); console.warn("c")
    console.error(new Error("d"), undefined, 3n)`,
    1, to => to.run())).map(describe),
  "a request": async (env, ctx) => (await watch(env, ctx, "request",
    `ctx.waitUntil(scheduler.wait(5).then(() => console.info("late")))
    return new Response(null, { status: 204 })`,
    1, to => to.fetch("http://loaded/a"))).map(describe),
  "an exception": async (env, ctx) => (await watch(env, ctx, "exception",
    `throw new RangeError("no")`, 1, to => to.fetch("http://loaded/"))).map(describe),
  "an exception of a method": async (env, ctx) => (await watch(env, ctx, "method",
    `throw new RangeError("no")`, 1, to => to.run())).map(describe),
  "one for each call": async (env, ctx) => (await watch(env, ctx, "each", "", 2,
    async to => [await to.run(), await to.run()])).length,
}

const groups = { loading, code, errors, environment, outbound, limits, tails }

export default {
  fetch: (request, env, ctx) => run(groups[new URL(request.url).pathname.slice(1)], env, ctx),
}
