import { DurableObject, RpcTarget } from "cloudflare:workers"
import { bytes } from "../cases.js"

export const sleep = (ms) => new Promise(resolve => setTimeout(resolve, ms))

export class Tally extends RpcTarget {
  #n = 0
  add() { return ++this.#n }
}

/** It has neither a namespace nor a migration. */
export class Part extends DurableObject {
  calls = []

  get label() { return "part" }
  id() { return this.ctx.id }
  describeId() { return [typeof this.ctx.id, `${this.ctx.id}`, this.ctx.id.name] }
  props() { return this.ctx.props }
  echo(value) { return value }
  fail() { throw new RangeError("no") }
  alarm() {}
  hang() { return sleep(60_000) }
  note(value) { return (this.calls.push(value), this.calls) }

  add(step = 1) {
    const n = (this.ctx.storage.kv.get("n") ?? 0) + step
    this.ctx.storage.kv.put("n", n)
    return n
  }

  sql(query) { return this.ctx.storage.sql.exec(query).toArray() }
  size() { return this.ctx.storage.sql.databaseSize }
  keys() { return Array.from(this.ctx.storage.kv.list(), ([key]) => key) }
  storage(method, ...args) { return this.ctx.storage[method](...args) }
  state(method, ...args) { return this.ctx[method](...args) }

  addAndAbort() {
    this.add(100)
    this.ctx.abort("by itself")
  }

  /** Calls a method of the descendant at a path of names. */
  below([name, ...rest], method, ...args) {
    const stub = this.ctx.facets.get(name, () => ({ class: this.ctx.exports.Part }))
    return rest.length > 0 ? stub.below(rest, method, ...args) : stub[method](...args)
  }

  /** Runs a callback within a critical section. */
  block(callback) { return this.ctx.blockConcurrencyWhile(() => callback()) }

  async failInBlock() {
    await this.ctx.blockConcurrencyWhile(() => { throw new RangeError("in a section") })
  }

  callRoot(name) { return this.env.ROOT.getByName(name).add() }
  callBack(callback) { return callback(20) }
  tally() { return new Tally() }
  read(stream) { return new Response(stream).text() }

  stream() {
    let n = 0
    return new ReadableStream({
      type: "bytes",
      async pull(controller) {
        await sleep(1)
        if (++n > 3) controller.close()
        else controller.enqueue(bytes(`${n};`))
      },
    })
  }

  addLater() {
    this.ctx.waitUntil(sleep(50).then(() => this.add()))
  }

  async fetch(request) {
    const { pathname } = new URL(request.url)
    if (pathname === "/stream") return new Response(this.stream())
    if (pathname === "/fail") throw new RangeError("no")
    if (pathname === "/socket") {
      const [client, server] = Object.values(new WebSocketPair())
      server.accept()
      server.addEventListener("message", ({ data }) => server.send(`${data} ${this.add()}`))
      return new Response(null, { status: 101, webSocket: client })
    }
    if (pathname === "/hibernate") {
      const [client, server] = Object.values(new WebSocketPair())
      this.ctx.acceptWebSocket(server)
      return new Response(null, { status: 101, webSocket: client })
    }
    return new Response(`${request.method} ${request.url} ${await request.text()}`,
      { status: 201, headers: { "x-seen": request.headers.get("x-sent") ?? "" } })
  }
}

export class Stored extends Part {}

export class Newer extends Part {
  get label() { return "newer" }
}

export class Broken extends Part {
  constructor(ctx, env) {
    super(ctx, env)
    if (ctx.props.fails) throw new RangeError("in the constructor")
  }
}

export class Plain {
  fetch() { return new Response("plain") }
}
