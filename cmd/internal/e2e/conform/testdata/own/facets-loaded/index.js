import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
import { line, outcome, thrown } from "../cases.js"

const source = `
import { DurableObject, RpcTarget } from "cloudflare:workers"
class Tally extends RpcTarget {
  #n = 0
  add() { return ++this.#n }
}
export class App extends DurableObject {
  add() {
    const n = (this.ctx.storage.kv.get("n") ?? 0) + STEP
    this.ctx.storage.kv.put("n", n)
    return n
  }
  sql(query) { return this.ctx.storage.sql.exec(query).toArray() }
  async keys() { return [...(await this.ctx.storage.list()).keys()] }
  describe() { return [this.ctx.id.toString(), this.ctx.id.name, this.ctx.props] }
  variables() { return Object.keys(this.env) }
  greet() { return this.env.HOST.hello() }
  callBack(callback) { return callback(20) }
  tally() { return new Tally() }
  stream() { return new Response("streamed").body }
  reset() { this.ctx.abort("by itself") }
  visit(url) { return fetch(url) }
  async undo() {
    await this.ctx.storage.transaction(async (txn) => { this.add(); txn.rollback() })
    return this.add()
  }
  below(method) {
    return this.ctx.facets.get("b", () => ({ class: this.ctx.exports.App }))[method]()
  }
  drop() { this.ctx.facets.delete("b") }
  say(text = "below") { console.log(text) }
  sayBelow() { return this.below("say") }
  sayLater() { this.ctx.waitUntil(scheduler.wait(50).then(() => console.log("late"))) }
  fail() { throw new RangeError("no") }
  async fetch(request) {
    if (request.url.endsWith("/fail")) this.fail()
    if (request.headers.has("Upgrade")) {
      const [client, server] = Object.values(new WebSocketPair())
      server.accept()
      server.addEventListener("message", ({ data }) => server.send(data + " " + this.add()))
      return new Response(null, { status: 101, webSocket: client })
    }
    return new Response(request.method + " " + await request.text())
  }
}
export default {}`

const code = (step = 1, more = {}) => ({ compatibilityDate: "2026-06-01", mainModule: "main.js",
  modules: { "main.js": source.replace("STEP", step) }, globalOutbound: null, ...more })

export class Host extends WorkerEntrypoint {
  hello() { return "hello" }

  tail(events) {
    return this.ctx.exports.Root.getByName(this.ctx.props.root).note(JSON.stringify(events))
  }
}

// Each case runs in a root of its own, which is its first argument.
const cases = {
  "its own data": async (o) => {
    o.ctx.storage.kv.put("secret", 1)
    o.ctx.storage.sql.exec("CREATE TABLE parent (x)")
    return [await o.app().add(), await o.app().add(), await o.app(code(), "b").add(),
      await o.app().keys(), await thrown(() => o.app().sql("SELECT * FROM parent"))]
  },
  "a transaction": (o) => o.app().undo(),
  "new code continues with the data": async (o) => {
    const old = o.app()
    await old.add()
    await old.sql("CREATE TABLE t (x); INSERT INTO t VALUES (7)")
    o.ctx.facets.abort("a", new Error("updated"))
    const stub = o.app(code(10))
    return [await stub.add(), await stub.sql("SELECT x FROM t"), await outcome(() => old.add())]
  },
  "get with a slow callback": (o) => o.ctx.facets.get("a", () => ({
    class: o.env.LOADER.get("slow", () => scheduler.wait(20).then(() => code()))
      .getDurableObjectClass("App") })).add(),
  "a callback that throws": (o) => o.ctx.facets.get("a", () => ({
    class: o.env.LOADER.get("failing", () => { throw new RangeError("no code") })
      .getDurableObjectClass("App") })).add(),
  "a syntax error": async (o) => {
    const error = await outcome(() => o.app(code("(")).add())
    o.ctx.facets.abort("a", error)
    return [error.message.split("\n")[0], await o.app().add()]
  },
  "a missing class": async (o) => await outcome(() => o.ctx.facets.get("a",
    () => ({ class: o.env.LOADER.load(code()).getDurableObjectClass("Other") })).add())
    instanceof Error,
  "id and props": async (o) => {
    const [text, name, props] = await o.app(code(), "a", { props: { at: new Date(5) } }).describe()
    return [text === `${o.ctx.id}`, name, props]
  },
  "env": async (o) => {
    const stub = o.app(code(1, { env: { HOST: o.ctx.exports.Host({}), N: 1 } }))
    return [await stub.variables(), await stub.greet()]
  },
  "no network": (o) => o.app().visit(o.env.ORIGIN),
  "a callback": (o) => o.app().callBack((n) => n + 1),
  "a target": (o) => o.app().tally().add(),
  "a stream": async (o) => new Response(await o.app().stream()).text(),
  "fetch": async (o) => (await o.app().fetch("http://f/", { method: "PUT", body: "body" })).text(),
  "its own facets": async (o) => [await o.app().add(), await o.app().below("add"),
    await o.app().below("add"), await o.app().drop(), await o.app().below("add")],
  "its own abort": async (o) => {
    await o.app().add()
    return [await outcome(() => o.app().reset()), await o.app().add()]
  },
  "delete": async (o) => {
    await o.app().add()
    o.ctx.facets.delete("a")
    return o.app().add()
  },
}

/** Returns the fields for code that begins with a statement, or has one in its constructor. */
const changed = (top, constructor = "") => ({ modules: { "main.js": top + source.replace("STEP", 1)
  .replace("  add() {\n", `constructor(ctx, env) { super(ctx, env); ${constructor} }\n$&`) } })

/** Code that does not start sends no event, so the first one is that of other code. */
const watchStart = (top) => async (o) => {
  const worker = o.env.LOADER.load(o.watched(changed(top)))
  await outcome(() => worker.getEntrypoint().fetch("http://f/"))
  await outcome(() => o.app(o.watched(changed(top)), "broken").add())
  return o.watch((app) => app.say("next"))
}

Object.assign(cases, {
  "the tail of a call": (o) => o.watch((app) => app.say("a")),
  "the tail of two calls": (o) => o.watch(async (app) => [await app.say("a"), await app.add()], 2),
  "the tail of a method that throws": (o) => o.watch((app) => app.fail()),
  "the tail of a request": (o) => o.watch(async (app) => (await app.fetch("http://f/a")).text()),
  "the tail of a request that throws": (o) => o.watch((app) => app.fetch("http://f/fail")),
  "the tail of an abort": (o) => o.watch((app) => app.reset()),
  "the tail of a constructor": (o) =>
    o.watch((app) => app.add(), 1, changed(`console.log("top");`, `console.log("made")`)),
  // workerd leaves the name of the method empty, and Ringfence does not.
  "the tail of a constructor that throws": async (o) =>
    (await o.watch((app) => app.add(), 1, changed("", `throw new RangeError("no")`)))[0].slice(1),
  "the tail of a syntax error": watchStart("("),
  "the tail of an exception at startup": watchStart(`console.log("top"); throw new Error("no");`),
  "the tail of an ID that is text": (o) => o.watch(() => o.ctx.facets.get("b", () =>
    ({ id: "text", class: o.env.LOADER.load(o.watched()).getDurableObjectClass("App") })).add()),
  "the tail of its own facet": (o) => o.watch((app) => app.sayBelow(), "sayBelow"),
  "the tail of waitUntil": (o) => o.watch((app) => app.sayLater()),
})

export class Root extends DurableObject {
  #events = []

  note(text) { this.#events.push(...JSON.parse(text)) }

  watched(more) {
    const tail = this.ctx.exports.Host({ props: { root: this.ctx.id.name } })
    return code(1, { ...more, tails: [tail] })
  }

  /** Returns the events that a tail gets of some calls, up to a number of them or a method's. */
  async watch(call, until = 1, more = {}) {
    await outcome(() => call(this.app(this.watched(more))))
    const isLast = ({ event }, i) => i + 1 === until || event.rpcMethod === until
    for (let i = 0; i < 1000 && !this.#events.some(isLast); i++) await scheduler.wait(20)

    return this.#events.map(({ event, logs, exceptions, durableObjectId: id, ...rest }) => [
      event.rpcMethod ?? event.request.url, event.response?.status, rest.outcome, rest.entrypoint,
      rest.executionModel, id === `${this.ctx.id}` ? "the root's" : id,
      logs.map((line) => line.message), exceptions.map(({ name, message }) => [name, message]),
    ]).sort()
  }

  app(given = code(), name = "a", options = undefined) {
    return this.ctx.facets.get(name,
      () => ({ class: this.env.LOADER.load(given).getDurableObjectClass("App", options) }))
  }

  run(name) { return line(name, () => cases[name](this)) }
  fetch(request) { return this.app().fetch(request) }
}

export default {
  async fetch(request, _, { exports }) {
    if (request.headers.has("Upgrade")) return exports.Root.getByName("front").fetch(request)
    const lines = []
    for (const name of Object.keys(cases)) lines.push(await exports.Root.getByName(name).run(name))
    return new Response(lines.join("\n"))
  },
}
