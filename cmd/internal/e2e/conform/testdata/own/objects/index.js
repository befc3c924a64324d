import { DurableObject, env as imported, waitUntil } from "cloudflare:workers"
import { outcome, run, thrown } from "../cases.js"

const timerWhileLoading = await outcome(() => setTimeout(() => {}))

export class Thing extends DurableObject {
  log = []
  field = 1

  get answer() { return 42 }
  echo(...args) { return args }
  who() { return [this.ctx.id.toString(), this.ctx.id.name] }
  variables() { return [this.env.TEXT, imported.TEXT] }
  note(entry) { return this.log.push(entry) }
  notes() { return this.log }
  raise(value) { throw value }
  fail(kind) {
    class Mine extends Error { name = "Mine" }
    const types = { Mine, RangeError, TypeError, SyntaxError }
    throw Object.assign(new types[kind]("failed"), { code: 7 })
  }
  async increment() {
    const count = await this.ctx.storage.get("count") ?? 0
    await this.ctx.storage.put("count", count + 1)
    return count + 1
  }
  stored(key) { return this.ctx.storage.get(key) }
  writeAndFail() {
    this.ctx.storage.put("count", 5)
    throw new Error("after the write")
  }
  async waitForRelease() {
    this.note("waits")
    this.note(await new Promise(resolve => { this.release = resolve }))
  }
  releaseWith(value) {
    this.release(value)
    this.note("has released")
  }
  block() {
    return this.ctx.blockConcurrencyWhile(async () => {
      this.note("block begins")
      await scheduler.wait(10)
      return this.note("block ends")
    })
  }
  blockAndFail() { return this.ctx.blockConcurrencyWhile(() => { throw new Error("in a block") }) }
  async abort() {
    await this.increment()
    await this.ctx.storage.sync()
    this.ctx.abort("on purpose")
  }
  later() { this.ctx.waitUntil(scheduler.wait(1).then(() => this.note("later"))) }
  timer() { setTimeout(() => this.increment(), 1) }
  ask(name, method, ...args) { return this.env.THING.getByName(name)[method](...args) }
  async order() {
    const timer = new Promise(resolve => setTimeout(() => resolve(this.note("timer"))))
    queueMicrotask(() => this.note("microtask"))
    this.note("step")
    await this.ctx.storage.get("a").then(() => this.note("storage"))
    await timer
    return this.log
  }
  ring(times) {
    this.times = times
    return this.ctx.storage.setAlarm(Date.now() + 1)
  }
  async alarm(info) {
    const { isRetry, retryCount } = info, during = await this.ctx.storage.getAlarm()
    if (this.note({ isRetry, retryCount, during }) < this.times) await this.ctx.storage.setAlarm(1)
  }
}

export class Slow extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env)
    ctx.blockConcurrencyWhile(async () => {
      await scheduler.wait(5)
      this.ready = true
    })
    if (ctx.id.name === "broken") throw new RangeError("in the constructor")
  }

  isReady() { return this.ready }
}

export class Plain {
  constructor(state, env) { this.text = `${state.id.name} ${env.TEXT}` }
  method() {}
  async fetch(request) {
    if (request.url.endsWith("/throw")) throw new TypeError("in fetch")
    if (request.url.endsWith("/nothing")) return undefined
    const text = [this.text, request.method, request.url, await request.text()].join(" ")
    return new Response(text, { status: 202, statusText: "Fine", headers: request.headers })
  }
}

const fresh = () => imported.THING.get(imported.THING.newUniqueId())
const echo = async value => (await imported.THING.getByName("echo").echo(value))[0]

async function until(fn) {
  while (!await fn()) await scheduler.wait(2)
}

async function noted(stub, count) {
  await until(async () => (await stub.notes()).length >= count)
  return stub.notes()
}

const environment = {
  variables: env => [env.TEXT, env.SETTINGS, imported.TEXT, env.NONE, Object.keys(env).sort()],
  "variables in an object": () => fresh().variables(),
  define: () => BUILD, // eslint-disable-line no-undef
  "a timer while loading": () => timerWhileLoading instanceof Error,
  async waitUntil(_, ctx) {
    const stub = fresh()
    ctx.waitUntil(stub.note("ctx"))
    waitUntil(stub.note("imported"))
    ctx.passThroughOnException()
    return [await noted(stub, 2), ctx.props]
  },
}

const ids = {
  named({ THING }) {
    const id = THING.idFromName("a")
    return [id.name, /^[0-9a-f]{64}$/.test(id), id.equals(THING.idFromName("a")),
      id.equals(THING.idFromName("b"))]
  },
  unique({ THING }) {
    const id = THING.newUniqueId()
    return [id.name, /^[0-9a-f]{64}$/.test(id), id.equals(THING.idFromString(id.toString()))]
  },
  "of two classes": env => `${env.THING.idFromName("a")}` === `${env.SLOW.idFromName("a")}`,
  "text of another class": env => env.THING.idFromString(env.SLOW.newUniqueId().toString()),
  "short text": env => env.THING.idFromString("abc"),
  "made-up text": env => env.THING.idFromString("1".repeat(64)),
  "text for an ID": env => env.THING.get("a"),
  "a number as a name": env => env.THING.idFromName(7).name,
  names: env => Promise.all(["", "#a", "a/b", "ü 😀", "x".repeat(200)].map(async name => {
    const stub = env.THING.getByName(name), [id, seen] = await stub.who()
    return [id === stub.id.toString(), seen === name, stub.name === name]
  })),
  "a location hint": env => env.THING.get(env.THING.idFromName("a"), { locationHint: "weur" }).name,
  "an ID in JSON": env => JSON.stringify(env.THING.idFromName("a")),
  "a stub has no then": async () => [fresh().then, typeof (await fresh()).anything],
  "names of types": env => [env.THING, env.THING.newUniqueId(), fresh()]
    .map(value => value.constructor.name),
}

const calls = {
  primitives: () => fresh().echo(undefined, null, true, -0, NaN, -Infinity, 2 ** 53, 0.1,
    2n ** 70n),
  "no arguments": () => fresh().echo(),
  text: () => echo(["", "a\0b", "😀", "\ud800"]),
  containers: () => echo([new Map([[{ a: 1 }, new Set([1])]]), { z: 1, 2: 2, a: undefined }]),
  "dates and patterns": () => echo([new Date(1e12), new Date(NaN), /a+/giu]),
  bytes: () => echo([new Uint8Array([1, 2, 3]).subarray(1), new Float32Array([1]),
    new ArrayBuffer(2), new DataView(new ArrayBuffer(1))]),
  "shared and cyclic": async () => {
    const shared = {}, value = { a: shared, b: shared }
    value.self = value
    const copy = await echo(value)
    return [copy.a === copy.b, copy.self === copy]
  },
  "an error as a value": async () => (await echo(new RangeError("far"))) instanceof RangeError,
  "an instance": () => thrown(() => echo(new (class Point { x = 1 })())),
  "a symbol": () => thrown(() => echo(Symbol("s"))),
  "arguments are copied at once": async () => {
    const value = { a: 1 }, call = echo(value)
    value.a = 2
    return call
  },
  "a megabyte": async () => (await echo(new Uint8Array(1 << 20))).length,
  "a result can be disposed": async () => typeof (await fresh().echo())[Symbol.dispose],
  "no such method": () => fresh().nothing(),
  "a field": () => fresh().field(),
  "a getter": async () => [await fresh().answer, await outcome(() => fresh().field)],
  "the alarm handler": () => fresh().alarm(),
  "a class that extends nothing": env => env.PLAIN.getByName("a").method(),
  exceptions: () => Promise.all(["RangeError", "TypeError", "SyntaxError",
    "Mine"].map(async kind => {
    const error = await outcome(() => fresh().fail(kind))
    return [error, error.constructor.name, error.code, error.remote]
  })),
  "text is thrown": () => fresh().raise("text"),
  "an object is thrown": async () => (await outcome(() => fresh().raise({ a: 1 }))).a,
  "through another object": () => fresh().ask("b", "fail", "RangeError"),
  "to itself": env => env.THING.getByName("self").ask("self", "echo", 1),
  "there and back": env => env.THING.getByName("x").ask("y", "ask", "x", "echo", 1),
  async fetch(env) {
    const response = await env.PLAIN.getByName("a").fetch("https://any.test/p?q",
      { method: "PUT", body: "body", headers: { "X-A": "1" } })
    return [response.status, response.statusText, response.headers.get("x-a"), response.url,
      await response.text()]
  },
  "fetch throws": env => env.PLAIN.getByName("a").fetch("http://a/throw"),
  "fetch returns nothing": env => thrown(() => env.PLAIN.getByName("a").fetch("http://a/nothing")),
  "fetch is missing": () => fresh().fetch("http://a/"),
  "fetch of a path": env => env.PLAIN.getByName("a").fetch("/path"),
}

const events = {
  async "calls keep their order"() {
    const stub = fresh()
    await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map(n => stub.note(n)))
    return stub.notes()
  },
  "the input gate"() {
    const stub = fresh()
    return Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map(() => stub.increment()))
  },
  async "one event settles another"() {
    const stub = fresh()
    await Promise.all([stub.waitForRelease(), stub.releaseWith("released")])
    return stub.notes()
  },
  async "a block keeps calls out"() {
    const stub = fresh()
    return [await Promise.all([stub.block(), stub.note("other")]), await stub.notes()]
  },
  "a block in the constructor": env => env.SLOW.getByName("a").isReady(),
  "a constructor throws": env => env.SLOW.getByName("broken").isReady(),
  async "a block throws"(env) {
    const stub = () => env.THING.getByName("blocked")
    await stub().note("forgotten")
    return [await outcome(() => stub().blockAndFail()), await stub().notes()]
  },
  async abort(env) {
    const stub = () => env.THING.getByName("aborted")
    await stub().note("forgotten")
    return [await outcome(() => stub().abort()), await stub().notes(), await stub().stored("count")]
  },
  async "an exception keeps writes"() {
    const stub = fresh()
    return [await outcome(() => stub.writeAndFail()), await stub.stored("count")]
  },
  "within an event": () => fresh().order(),
  async "work after the reply"() {
    const stub = fresh()
    await Promise.all([stub.later(), stub.timer()])
    await until(() => stub.stored("count"))
    return noted(stub, 1)
  },
  async alarms() {
    const stub = fresh()
    await stub.ring(2)
    return noted(stub, 2)
  },
}

export default {
  fetch: (request, env, ctx) =>
    run({ environment, ids, calls, events }[request.url.split("/").pop()], env, ctx),
}
