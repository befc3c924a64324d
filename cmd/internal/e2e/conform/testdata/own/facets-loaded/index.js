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
  async fetch(request) {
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

export class Root extends DurableObject {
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
