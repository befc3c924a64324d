import {
  DurableObject, RpcPromise, RpcProperty, RpcStub, ServiceStub,
} from "cloudflare:workers"
import { bytes, outcome, run, thrown } from "../../cases.js"
import { addMethods, Counter, Log } from "../peer.js"

const dispose = (value) => value[Symbol.dispose]()

export class Room extends addMethods(DurableObject) {
  who() { return this.ctx.id.name }
  lend(name) { return this.env.ROOM.getByName(name) }
  run() { return run(cases, this.env.ROOM.getByName("neighbour"), this.env) }
  subscribe(listener) { this.listener = listener.dup() }
  publish(news) { return this.listener(news) }

  block(peer) {
    return this.ctx.blockConcurrencyWhile(() => peer.invoke((n) => [this.who(), n], 1))
  }

  blockAndCall(fn) { return this.ctx.blockConcurrencyWhile(() => fn("from a section")) }

  storeThrough(peer) {
    return peer.count((i) => this.ctx.storage.put(`${i}`, i), 3)
      .then(() => this.ctx.storage.list())
  }

  store(value) { return thrown(() => this.ctx.storage.put("stub", value)) }
}

const targets = {
  "a function": async (peer) => {
    const fn = await peer.makeFunction()
    return [typeof fn, await fn(6, 7), await fn.own.n]
  },
  "a target": async (peer) => {
    const c = await peer.makeCounter()
    return [await c.add(2), await c.add(3), await c.value, await c.parts.double(4),
      await c.parts.label, await c.fetch("x")]
  },
  "a target from a getter": async (peer) => (await peer.counter).add(1),
  "an own field": async (peer) => (await peer.makeCounter()).total,
  "a missing method": async (peer) => (await peer.makeCounter()).absent(),
  "no function": async (peer) => (await peer.makeCounter()).value(),
  "an exception": async (peer) => {
    const error = await outcome((await peer.makeCounter()).fail)
    return [error, error.remote]
  },
  "a callback": (peer) => peer.invoke((a, b) => a + b, 1, 2),
  "a callback that throws": (peer) => peer.invoke(() => { throw new TypeError("mine") }),
  "a callback with a callback": (peer) => peer.invoke((fn) => fn(2), (n) => n + 1),
  "many callbacks": async (peer) => {
    const seen = []
    await peer.count((i) => { seen.push(i) }, 100)
    return [seen.length, seen.every((n, i) => n === i)]
  },
  "a target as an argument": async (peer) => {
    const c = new Counter()
    return [await peer.use(c, "add", 2), await peer.read(c, "value"), c.total]
  },
  "there and back": async (peer) => (await peer.echo({ c: new Counter() })).c.add(1),
  "within a Map": async (peer) => (await peer.echo(new Map([[1, () => "found"]]))).get(1)(),
  "values in the call of a stub": async (peer) => {
    const c = await peer.makeCounter()
    return [await c.echo(new Set([new Date(1), 2n])),
      await (await c.echo(new Response("body"))).text()]
  },
  "the order of calls": async (peer) => {
    const c = await peer.makeCounter()
    return Promise.all([1, 10, 100].map(n => c.add(n)))
  },
  "a proxied target": async (peer) => [await (await peer.makeProxy()).greet("you"),
    await peer.use(new Proxy(new Counter(), {}), "add", 1)],
  "a proxied function": (peer) => peer.invoke(new Proxy(() => 1, { apply: () => 2 })),
  "a proxied object": (peer) => peer.use(new Proxy({ one: () => 1 }, {}), "one"),
  "a proxy of data": async (peer) => typeof await peer.echo(new Proxy({ n: 1 }, {})),
  "a proxy of another class": (peer) => peer.echo(new Proxy(new (class Other {})(), {})),
  "classes": async (peer) => {
    const result = peer.makeCounter(), c = await result
    return [c instanceof RpcStub, c.add instanceof RpcProperty, peer.echo instanceof RpcProperty,
      result instanceof RpcPromise, peer instanceof ServiceStub, c.then]
  },
  "a result as an argument": (peer) => peer.echo(peer.echo(1)),
  "a member as an argument": (peer) => peer.echo(peer.echo),
}

const disposal = {
  "dup": async (peer) => {
    const log = await peer.makeLog(), c = await log.make("c"), copy = c.dup()
    dispose(c)
    const before = [await outcome(() => c.add(1)), await copy.add(1), await log.read(0)]
    dispose(copy)
    return [before, await log.read(1)]
  },
  "disposing a result": async (peer) => {
    const log = await peer.makeLog(), bundle = await log.makeBundle()
    dispose(bundle)
    return [await outcome(() => bundle.inner[0].add(1)), await log.read(3)]
  },
  "disposing a promise": async (peer) => {
    const log = await peer.makeLog(), result = log.make("c")
    await result.add(1)
    dispose(result)
    return log.read(1)
  },
  "once per sending": async (peer) => {
    const log = new Log(), c = log.make("c")
    return [await peer.use(c, "add", 1), await peer.use(c, "add", 1), await log.read(2)]
  },
  "a kept argument": async (peer) => {
    const log = new Log(), kept = await peer.keep(log.make("c"))
    const before = [await kept.useCopy(), await thrown(kept.useOriginal), await log.read(0)]
    dispose(kept)
    return [before, await log.read(1)]
  },
  "an argument kept without dup": async (peer) => (await peer.keep(new Counter())).useOriginal(),
  "a stub as an argument": async (peer) => {
    const c = new RpcStub(new Counter())
    return [await peer.use(c, "add", 1), await outcome(() => c.add(1))]
  },
  "a target with dup": (peer) =>
    peer.invoke(Object.assign(() => "original", { dup: () => () => "duplicate" })),
}

const pipelining = {
  "a pipelined method": (peer) => peer.makeCounter().add(3),
  "pipelined members": async (peer) => {
    const result = peer.makeRecord()
    return [await result.n, await result.deep.twice(4), await result.counter.add(1)]
  },
  "pipelined order": async (peer) => {
    const result = peer.makeCounter(), early = [result.add(1), result.add(10)]
    return [await (await result).add(100), await Promise.all(early)]
  },
  "a pipelined chain": (peer) => peer.makeLog().make("c").parts.double(2),
  "a pipelined stub outlives its result": async (peer) => {
    const result = peer.makeRecord(), c = await result.counter
    dispose(await result)
    return c.add(1)
  },
  "calling a result": (peer) => peer.makeFunction()(2, 3),
  "pipelining on an exception": (peer) => peer.fail().add(1),
  "pipelining on a number": (peer) => peer.echo(1).add(1),
}

const addresses = {
  "an object as an argument": async (peer, env) => {
    const room = env.ROOM.getByName("passed")
    return [await peer.use(room, "who"), await peer.fetchFrom(room), await room.who()]
  },
  "the ID of a passed object": (peer, env) => peer.describe(env.ROOM.getByName("passed")),
  "a service as an argument": async (peer, env) =>
    [await peer.use(env.BACK, "who"), await peer.fetchFrom(env.BACK)],
  "an object as a result": (_, env) => env.ROOM.getByName("lender").lend("lent").who(),
  "a service as a result": (_, env) => env.BACK.lend({ of: "a loan" }).who(),
  "a stub of a third party": async (peer, env) =>
    peer.use(await env.ROOM.getByName("third").makeCounter(), "add", 5),
}

const streams = {
  "a writable argument": async (peer) => {
    const { readable, writable } = new IdentityTransformStream()
    return Promise.all([new Response(readable).text(), peer.write(writable, "a", "b")])
  },
  "a writable result": async (peer) => {
    const sink = await peer.makeSink(), writer = sink.writable.getWriter()
    await writer.write(bytes("sunk"))
    await writer.close()
    return sink.read()
  },
  "a sink that fails": (peer) =>
    peer.writeUntilRefused(new WritableStream({ write() { throw new Error("full") } })),
  "an aborted writable": async (peer) => {
    const { promise, resolve } = Promise.withResolvers()
    await peer.abort(new WritableStream({ abort: resolve }))
    return promise
  },
  "a locked writable": (peer) => {
    const stream = new WritableStream()
    stream.getWriter()
    return thrown(() => peer.write(stream))
  },
}

const cases = { ...targets, ...disposal, ...pipelining, ...addresses, ...streams }

const others = {
  "new RpcStub": async () => [await new RpcStub(new Counter()).add(1),
    await new RpcStub({ sum: (a, b) => a + b }).sum(1, 2), await new RpcStub((n) => -n)(1)],
  "disposing a new RpcStub": async () => {
    const log = new Log()
    dispose(new RpcStub(log.make("c")))
    return log.read(1)
  },
  "new RpcStub of a Map": () => new RpcStub(new Map()),
  "new RpcPromise": () => thrown(() => new RpcPromise()),
  "a subscription": async (room) => {
    const heard = []
    await room.subscribe((news) => heard.push(news))
    return [await room.publish("one"), await room.publish("two"), heard]
  },
  "an object calls back into a section": (room, env) => room.block(env.ROOM.getByName("other")),
  "a service calls back into a section": (room, env) => room.block(env.BACK),
  "a section calls back": (room) => room.blockAndCall((text) => text.toUpperCase()),
  "callbacks write": (room, env) => room.storeThrough(env.ROOM.getByName("other")),
  "storing stubs": async (room, env) =>
    [await room.store(() => 1), await room.store(env.BACK), await room.store(room)],
}

export default {
  fetch(request, env) {
    const room = env.ROOM.getByName("main")
    switch (new URL(request.url).pathname) {
      case "/service": return run(cases, env.BACK, env)
      case "/object": return run(cases, room, env)
      case "/between-objects": return room.run()
      default: return run(others, room, env)
    }
  },
}
