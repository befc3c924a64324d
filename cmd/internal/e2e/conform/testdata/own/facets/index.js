import { WorkerEntrypoint } from "cloudflare:workers"
import { line, outcome, thrown } from "../cases.js"
import { Part, sleep, Tally } from "./classes.js"

export { Broken, Newer, Part, Plain, Stored } from "./classes.js"

export class Service extends WorkerEntrypoint {
  hello() { return "hello" }
}

// Each case runs in a root of its own, which is its first argument.

const starting = {
  "types": (o) => [o.ctx.facets.constructor.name, o.ctx.facets === o.ctx.facets,
    o.part().constructor.name, o.ctx.exports.Part({}).constructor.name],
  "start waits for the first use": async (o) => {
    let starts = 0
    const stub = o.ctx.facets.get("a", () => (starts++, { class: o.ctx.exports.Part }))
    await sleep(5)
    const before = starts, result = stub.add(), during = starts
    return [before, during, await result, starts]
  },
  "a running facet ignores start": async (o) => {
    await o.part().add()
    return o.ctx.facets.get("a", () => { throw new Error("called") }).add()
  },
  "the first use decides": async (o) => {
    const first = o.part(), second = o.part("a", o.ctx.exports.Newer)
    return [await second.label, await first.label]
  },
  "calls keep their order": async (o) => {
    const stub = o.ctx.facets.get("a", async () => (await sleep(20), { class: o.ctx.exports.Part }))
    return (await Promise.all([stub.note(1), stub.note(2), o.part().note(3), stub.note(4)]))[3]
  },
  "start uses storage": (o) => o.ctx.facets.get("a", async () =>
    ({ class: o.ctx.exports.Part({ props: { n: o.add() } }) })).props(),
  "start calls another facet": (o) => o.ctx.facets.get("a", async () =>
    ({ class: o.ctx.exports.Part({ props: { n: await o.part("b").add() } }) })).props(),
  "start throws": async (o) => {
    let starts = 0
    const stub = o.ctx.facets.get("a", () => { throw new RangeError(`start ${++starts}`) })
    return [await outcome(() => stub.add()), await outcome(() => stub.add())]
  },
  "a new stub after a failed start": async (o) => {
    await outcome(() => o.ctx.facets.get("a", () => Promise.reject(new Error("no"))).add())
    return o.part().add()
  },
  "abort after a failed start": async (o) => {
    await outcome(() => o.ctx.facets.get("a", () => Promise.reject(new Error("no"))).add())
    o.ctx.facets.abort("a", new Error("again"))
    return o.part().add()
  },
  "no function": (o) => o.ctx.facets.get("a", { class: o.ctx.exports.Part }),
  "no options": (o) => o.ctx.facets.get("a", () => {}).add(),
  "no class": (o) => o.ctx.facets.get("a", () => ({})).add(),
  "a class of JavaScript": (o) => o.part("a", Part).add(),
  "a binding as the class": (o) => o.part("a", o.env.ROOT).add(),
  "an entrypoint as the class": (o) => o.part("a", o.ctx.exports.Service).add(),
  "a class with a namespace": async (o) => [await o.part("a", o.ctx.exports.Stored).add(),
    await o.part("b", o.ctx.exports.Stored({ props: { a: 1 } })).props()],
  "a class without RPC": async (o) => {
    const stub = o.part("a", o.ctx.exports.Plain)
    return [await (await stub.fetch("http://f/")).text(), await thrown(() => stub.add())]
  },
  "the constructor throws": async (o) => {
    const stub = o.part("a", o.ctx.exports.Broken({ props: { fails: true } }))
    return [await outcome(() => stub.add()), await outcome(() => stub.add()),
      await outcome(() => o.part().add()), await outcome(() => stub.add())]
  },
  "no props": (o) => o.part().props(),
  "props": (o) => {
    const props = { at: new Date(5), set: new Set([1n]) }, cls = o.ctx.exports.Part({ props })
    props.later = true
    return o.part("a", cls).props()
  },
  "bad props": (o) => thrown(() => o.ctx.exports.Part({ props: 1 })),
  "a service in props": (o) =>
    o.part("a", o.ctx.exports.Part({ props: { s: o.ctx.exports.Service({}) } })).props()
      .then(({ s }) => s.hello()),
  "the parent's id": async (o) => {
    const [type, text, name] = await o.part().describeId()
    return [type, text === `${o.ctx.id}`, name]
  },
  "another id": async (o) => {
    const id = o.ctx.exports.Stored.idFromName("other")
    const stub = o.ctx.facets.get("a", () => ({ class: o.ctx.exports.Part, id }))
    const [type, text, name] = await stub.describeId()
    return [type, text === `${id}`, name, (await stub.below(["b"], "describeId"))[2]]
  },
  "a text as id": async (o) => {
    const stub = o.ctx.facets.get("a", () => ({ class: o.ctx.exports.Part, id: "text" }))
    return [await stub.describeId(), await stub.below(["b"], "describeId")]
  },
  "a number as id": (o) =>
    o.ctx.facets.get("a", () => ({ class: o.ctx.exports.Part, id: 5 })).describeId(),
  "names": async (o) => {
    const counts = []
    for (const name of ["a", "a\0b", "a%00b", "a/b", "ü", 5, "5", "x".repeat(256)]) {
      counts.push(await o.part(name).add())
    }
    return counts
  },
  "a long name": (o) => o.part("x".repeat(257)),
  "a long name in UTF-8": (o) => o.part("ü".repeat(129)).add(),
  "a long name in abort": (o) => o.ctx.facets.abort("x".repeat(257), "why"),
  "a long name in delete": (o) => o.ctx.facets.delete("x".repeat(257)),
  "four levels": (o) => o.part().below(["b", "c"], "add"),
  "five levels": (o) => o.part().below(["b", "c", "d"], "add"),
}

const storage = {
  "keys": async (o) => [o.add(), await o.part().add(10), await o.part("b").add(20),
    await o.part().below(["a"], "add", 30), o.add(), o.keys(), await o.part().keys()],
  "SQL": async (o) => {
    o.sql("CREATE TABLE parent (x)")
    await o.part().sql("CREATE TABLE child (x); INSERT INTO child VALUES (7)")
    const tables = "SELECT name FROM sqlite_master WHERE name NOT LIKE '\\_%' ESCAPE '\\'"
    return [o.sql(tables), await o.part().sql(tables), await o.part("b").sql(tables),
      await o.part().sql("SELECT x FROM child")]
  },
  "databaseSize": async (o) => {
    o.sql("CREATE TABLE t (x)")
    const before = o.size(), empty = await o.part().size()
    await o.part().sql("CREATE TABLE t (x); INSERT INTO t VALUES (zeroblob(500000))")
    return [empty, o.size() - before, await o.part().size() > 500000]
  },
  "a rollback keeps the facet's writes": async (o) => {
    await outcome(() => o.ctx.storage.transaction(async () => {
      o.add(10)
      await o.part().add(10)
      throw new Error("undo")
    }))
    return [o.add(), await o.part().add()]
  },
  "a rollback keeps a deletion": async (o) => {
    await o.part().add(10)
    await outcome(() => o.ctx.storage.transactionSync(() => {
      o.ctx.facets.delete("a")
      throw new Error("undo")
    }))
    return o.part().add()
  },
  "a call in a critical section": (o) => o.ctx.blockConcurrencyWhile(() => o.part().add()),
  "a facet's critical section stops nobody": (o) => o.part().block(async () =>
    [await o.part("b").add(), await o.env.ROOT.get(o.ctx.id).add()]),
  "a call of the root": (o) => o.part().callRoot(o.ctx.id.name),
  "the parent's deleteAll": async (o) => {
    const stub = o.part()
    await Promise.all([stub.add(10), stub.below(["b"], "add", 10)])
    await o.ctx.storage.deleteAll()
    return [await outcome(() => stub.add()), await o.part().add(),
      await o.part().below(["b"], "add")]
  },
  "a facet's deleteAll": async (o) => {
    const stub = o.part()
    await Promise.all([o.add(10), stub.add(10), stub.below(["b"], "add", 10), o.part("c").add(10)])
    await stub.storage("deleteAll")
    return [o.add(), await stub.add(), await stub.below(["b"], "add"), await o.part("c").add()]
  },
  "getAlarm": (o) => o.part().storage("getAlarm"),
  "setAlarm": (o) => o.part().storage("setAlarm", Date.now() + 60_000),
  "deleteAlarm": (o) => o.part().storage("deleteAlarm"),
  "sync": (o) => o.part().storage("sync"),
  "a bookmark": async (o) => typeof await o.part().storage("getCurrentBookmark"),
  "waitUntil": async (o) => {
    await o.part().addLater()
    while (await o.part().add(0) === 0) await sleep(10)
    return o.part().add(0)
  },
}

const ending = {
  "abort": async (o) => {
    const stub = o.part()
    await stub.add()
    const result = o.ctx.facets.abort("a", new RangeError("why"))
    const newer = o.part("a", o.ctx.exports.Newer)
    return [result, await outcome(() => stub.add()), await newer.label, await newer.add(),
      await outcome(() => stub.add()), await outcome(() => stub.fetch("http://f/"))]
  },
  "reasons": async (o) => {
    const errors = [], custom = Object.assign(new Error("custom"), { name: "Mine", code: 7 })
    for (const reason of ["text", undefined, 5, custom]) {
      const stub = o.part()
      await stub.add()
      o.ctx.facets.abort("a", reason)
      const error = await outcome(() => stub.add())
      errors.push([error, error === reason, error.code])
    }
    return errors
  },
  "a stub that was not used": async (o) => {
    const unused = o.part()
    await o.part().add()
    o.ctx.facets.abort("a", new Error("why"))
    return unused.add()
  },
  "a call in progress": async (o) => {
    const stub = o.part(), result = outcome(() => stub.hang())
    await stub.add()
    o.ctx.facets.abort("a", new RangeError("why"))
    return result
  },
  "a call just before": async (o) => {
    const stub = o.part()
    await stub.add()
    const result = outcome(() => stub.add())
    o.ctx.facets.abort("a", new RangeError("why"))
    return [await result, await o.part().add()]
  },
  "abort during start": async (o) => {
    const stub = o.ctx.facets.get("a", async () => (await sleep(30), { class: o.ctx.exports.Part }))
    const result = outcome(() => stub.add())
    await sleep(5)
    o.ctx.facets.abort("a", new RangeError("why"))
    return [await result, await o.part().add()]
  },
  "descendants": async (o) => {
    await o.part().below(["b"], "note", 1)
    await o.part().below(["b"], "add")
    o.ctx.facets.abort("a", new Error("why"))
    return [await o.part().below(["b"], "note", 2), await o.part().below(["b"], "add")]
  },
  "timers end": async (o) => {
    await o.part().addLater()
    o.ctx.facets.abort("a", new Error("why"))
    await sleep(100)
    return o.part().add()
  },
  "targets end": async (o) => {
    const tally = await o.part().tally()
    o.ctx.facets.abort("a", new RangeError("why"))
    return outcome(() => tally.add())
  },
  "an unknown name": (o) => [o.ctx.facets.abort("a", "why"), o.ctx.facets.delete("b")],
  "delete": async (o) => {
    const stub = o.part()
    await Promise.all([stub.add(10), stub.below(["b"], "add", 10), o.part("ab").add(10),
      stub.sql("CREATE TABLE t (x)")])
    const result = o.ctx.facets.delete("a")
    return [result, await outcome(() => stub.add()), await o.part().add(),
      await o.part().below(["b"], "add"), await o.part("ab").add(),
      await o.part().sql("CREATE TABLE t (x)")]
  },
  "delete after abort": async (o) => {
    await o.part().add(10)
    o.ctx.facets.abort("a", "why")
    o.ctx.facets.delete("a")
    return o.part().add()
  },
  "a facet's own abort": async (o) => {
    const stub = o.part()
    o.note(1)
    await Promise.all([stub.add(), stub.note(1), stub.below(["b"], "note", 1)])
    return [await outcome(() => stub.addAndAbort()), await outcome(() => stub.add()),
      await o.part().add(), await o.part().note(2), await o.part().below(["b"], "note", 2),
      await outcome(() => stub.add()), o.note(2)]
  },
  "a restart calls the new start": async (o) => {
    await outcome(() => o.part().addAndAbort())
    return o.part("a", o.ctx.exports.Newer).label
  },
  "a failed critical section": async (o) => {
    const stub = o.part()
    return [await outcome(() => stub.failInBlock()), await outcome(() => stub.add()),
      await o.part().add()]
  },
  "the parent's reset": async (o) => {
    const other = () => o.env.ROOT.getByName("reset")
    await Promise.all([other().below(["a"], "add"), other().below(["a"], "note", 1)])
    await outcome(() => other().addAndAbort())
    return [await other().below(["a"], "add"), await other().below(["a"], "note", 2)]
  },
}

const calls = {
  "members": (o) => [typeof o.part().id, typeof o.part().name, o.part().then],
  "a getter": (o) => o.part().label,
  "an exception": async (o) => {
    const stub = o.part(), error = await outcome(() => stub.fail())
    return [error, Object.keys(error), await stub.add()]
  },
  "a missing method": (o) => o.part().missing(),
  "a callback": (o) => o.part().callBack((n) => n + o.add()),
  "a target as an argument": (o) => o.part().echo(new Tally()).add(),
  "a target as the result": async (o) => {
    using tally = await o.part().tally()
    return [await tally.add(), await tally.add()]
  },
  "pipelining": (o) => o.part().tally().add(),
  "a target through two levels": (o) => o.part().below(["b"], "tally").add(),
  "a stream as the result": async (o) => new Response(await o.part().stream()).text(),
  "a stream as an argument": (o) => o.part().read(o.stream()),
  "a large value": async (o) => (await o.part().echo("x".repeat(2 << 20))).length,
  "passing a stub": (o) => o.part("b").echo(o.part()),
  "storing a stub": (o) => thrown(() => o.ctx.storage.put("stub", o.part())),
  "passing a class": async (o) => typeof await o.part().echo(o.ctx.exports.Part({})),
  "passing the root's stub": async (o) => (await o.part().echo(o.env.ROOT.get(o.ctx.id))).add(),
  "fetch": async (o) => {
    const response = await o.part().fetch("http://f/path?q",
      { method: "POST", body: "body", headers: { "x-sent": "1" } })
    return [response.status, response.headers.get("x-seen"), await response.text()]
  },
  "fetch with a stream": async (o) =>
    (await o.part().fetch("http://f/", { method: "PUT", body: o.stream() })).text(),
  "fetch of a stream": async (o) => (await o.part().fetch("http://f/stream")).text(),
  "fetch throws": (o) => o.part().fetch("http://f/fail"),
  "a WebSocket": async (o) => {
    const { webSocket } = await o.part().fetch("http://f/socket",
      { headers: { Upgrade: "websocket" } })
    webSocket.accept()
    const message = new Promise(resolve => webSocket.addEventListener("message", resolve))
    webSocket.send("hello")
    return (await message).data
  },
  "a hibernating WebSocket": async (o) =>
    (await o.part().fetch("http://f/hibernate", { headers: { Upgrade: "websocket" } })).status,
  "getWebSockets": (o) => o.part().state("getWebSockets"),
  "clone": async (o) => {
    await o.part().add()
    o.ctx.facets.clone("a", "b")
    return o.part("b").add()
  },
}

const groups = { starting, storage, ending, calls }

export class Root extends Part {
  part(name = "a", cls = this.ctx.exports.Part) {
    return this.ctx.facets.get(name, () => ({ class: cls }))
  }

  run(group, name) { return line(name, () => groups[group][name](this)) }
  fetch(request) { return this.part().fetch(request) }
}

export default {
  async fetch(request, env) {
    const group = new URL(request.url).pathname.slice(1), lines = []
    if (!(group in groups)) return env.ROOT.getByName("front").fetch(request)
    for (const name of Object.keys(groups[group])) {
      lines.push(await env.ROOT.getByName(name).run(group, name)
        .catch(error => `${name}: the root throws ${error}`))
    }
    return new Response(lines.join("\n"))
  },
}
