// Requests, responses and streams as values of RPC. An object and an entrypoint run the same cases.
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
import { bytes, outcome, run, thrown } from "../cases.js"

const read = stream => new Response(stream).text()

/** Returns a stream that waits before each chunk, and fails at an error. */
const drip = (...chunks) => new ReadableStream({
  async pull(controller) {
    await scheduler.wait(1)
    const chunk = chunks.shift()
    if (chunk instanceof Error) throw chunk
    if (chunk === undefined) controller.close()
    else controller.enqueue(typeof chunk === "string" ? bytes(chunk) : chunk)
  },
})

const withMethods = Base => class extends Base {
  notes = []

  echo(value) { return value }
  read(stream) { return read(stream) }
  drip(...chunks) { return drip(...chunks) }
  several() { return { list: [drip("a", "b"), new Response(drip("c", "d"))], n: 1 } }
  zeros(size) { return new Response(new Uint8Array(size)) }
  words() { return ReadableStream.from(["a", "b"]) }
  relay(...chunks) { return this.env.SHELF.getByName("other").drip(...chunks) }
  get page() { return new Response("page") }
  get tools() { return { read } }
  fail() { throw new RangeError("no") }
  fetch(request) { return request.method === "GET" ? new Response("fetched") : this.fail() }
  upgrade() { return new Response(null, { status: 101, webSocket: new WebSocketPair()[0] }) }

  async used() {
    const response = new Response("a")
    await response.text()
    return response
  }

  async note(name, stream) {
    this.notes.push(name)
    await read(stream)
    return this.notes
  }

  async handle(request) {
    const text = `${request.method} ${request.headers.get("x-note")} ${await request.text()}`
    return new Response(drip(text, "!"), { status: 201, headers: { "x-from": "rpc" } })
  }

  follow() {
    const { readable, writable } = new IdentityTransformStream()
    this.writer = writable.getWriter()
    this.publish("first")
    return readable
  }

  publish(text) { this.writer.write(bytes(`${text}\n`)) }
  end() { this.writer.close() }
}

export class Shelf extends withMethods(DurableObject) {}
export class Desk extends withMethods(WorkerEntrypoint) {}

const cases = {
  async request(stub) {
    const r = await stub.echo(new Request("https://a.test/b?c#d", { method: "PUT", body: "é",
      headers: { a: "1" }, redirect: "manual", cf: { n: [1] } }))
    return [r instanceof Request, r.method, r.url, [...r.headers], r.redirect, r.cf, await r.text()]
  },
  async "bare request"(stub) {
    const r = await stub.echo(new Request("https://a.test/"))
    return [r.method, r.body, r.redirect, r.cf, r.signal.aborted]
  },
  async "request with a signal"(stub) {
    const { signal } = new AbortController()
    return (await stub.echo(new Request("https://a.test/", { signal }))).signal.aborted
  },
  async "incoming request"(stub, request) {
    const r = await stub.echo(request)
    return [r.redirect, await thrown(() => r.headers.set("a", "1"))]
  },
  async response(stub) {
    const r = await stub.echo(new Response(new Uint8Array([0, 255]), { status: 404,
      statusText: "Gone", headers: [["set-cookie", "a"], ["set-cookie", "b"]], cf: { n: 1 } }))
    return [r instanceof Response, r.status, r.statusText, [...r.headers], r.cf, await r.bytes()]
  },
  async "empty responses"(stub) {
    const all = await stub.echo([new Response(), new Response(""),
      new Response(null, { status: 204 }), Response.redirect("https://a.test/")])
    return all.map(r => [r.status, r.statusText, r.body === null, [...r.headers]])
  },
  "error response": async stub => (await stub.echo(Response.error())).type,
  async "fetched response"(stub) {
    const r = await stub.echo(await stub.fetch("https://a.test/"))
    return [r.url, r.statusText, await thrown(() => r.headers.set("a", "1")), await r.text()]
  },
  async form(stub) {
    const form = new FormData()
    form.set("a", "1")
    return [...await (await stub.echo(new Response(form))).formData()]
  },
  async subclass(stub) {
    const r = await stub.echo(new class extends Response { extra = 1 }("a"))
    return [r.constructor.name, r.extra, await r.text()]
  },
  "stream as argument": stub => stub.read(drip("a", "b")),
  "stream as result": async stub => read(await stub.drip("a", "b")),
  "empty stream": async stub => [await stub.read(drip()), await read(await stub.drip())],
  "passed on": async stub => stub.read(await stub.relay("a", "b")),
  async "written after the call"(stub) {
    const { readable, writable } = new FixedLengthStream(2), writer = writable.getWriter()
    const result = stub.read(readable)
    await writer.write(bytes("ab"))
    await writer.close()
    return result
  },
  async "at any depth"(stub) {
    const [a, b] = drip("a", "b").tee()
    const { map, set } = await stub.echo({ map: new Map([[1, [{ a }]]]), set: new Set([b]) })
    return [await read(map.get(1)[0].a), await read([...set][0])]
  },
  async "in any order"(stub) {
    const { list, n } = await stub.several()
    return [await list[1].text(), await read(list[0]), n]
  },
  async twice(stub) {
    const response = new Response("a"), [a, b] = await stub.echo([response, response])
    return [a === b, await a.text()]
  },
  getter: async stub => (await stub.page).text(),
  "nested method": stub => stub.tools.read(drip("a")),
  async clone(stub) {
    const r = (await stub.several()).list[1]
    return [await r.clone().text(), await r.text()]
  },
  async byob(stub) {
    const reader = (await stub.drip("abc")).getReader({ mode: "byob" })
    return (await reader.read(new Uint8Array(2))).value
  },
  large: async stub => (await stub.read((await stub.zeros(3 << 20)).body)).length,
  async "the sender loses it"(stub) {
    const response = new Response("a"), stream = drip("b")
    const result = stub.echo([response, stream]), state = [response.bodyUsed, stream.locked]
    await read((await result)[1])
    return state
  },
  async locked(stub) {
    const stream = drip("a"), reader = stream.getReader()
    return [await outcome(() => stub.read(stream)), (await reader.read()).value]
  },
  async "partly read"(stub) {
    const stream = drip("a", "b"), reader = stream.getReader()
    await reader.read()
    reader.releaseLock()
    return stub.read(stream)
  },
  async "partly read body"(stub) {
    const response = new Response(drip("a", "b")), reader = response.body.getReader()
    await reader.read()
    reader.releaseLock()
    return (await stub.echo(response)).text()
  },
  used: stub => stub.used(),
  async "with its own body"(stub) {
    const response = new Response("a"), [copy, body] = await stub.echo([response, response.body])
    return [copy.body === body, await read(body)]
  },
  socket: stub => stub.upgrade(),
  "argument fails": stub => stub.read(drip("a", new RangeError("torn"))),
  "result fails": async stub => read(await stub.drip("a", new RangeError("torn"))),
  "argument of objects": stub => stub.read(drip({})),
  "result of objects": async stub => read(await stub.drip({})),
  "argument of strings": stub => stub.read(ReadableStream.from(["a", "b"])),
  "result of strings": async stub => read(await stub.words()),
  "no clone": () => thrown(() => structuredClone(new Response("a"))),
  async order(stub) {
    const [, notes] = await Promise.all([stub.note(1, drip("a", "b")), stub.note(2, null)])
    return notes
  },
  async "ID in exceptions"(stub) {
    const errors = [await outcome(() => stub.fail()), await outcome(() => stub.absent()),
      await outcome(async () => await stub.absent),
      await outcome(() => stub.fetch("https://a.test/", { method: "POST" }))]
    return errors.map(e => e.durableObjectId && e.durableObjectId === `${stub.id}`)
  },
}

export default {
  async fetch(request, env) {
    const [, target, action] = new URL(request.url).pathname.split("/")
    const stub = target === "object" ? env.SHELF.getByName("a") : env.DESK
    switch (action) {
      case "handle": return stub.handle(request)
      case "follow":
        return new Response(await stub.follow(),
          { headers: { "content-type": "text/event-stream" } })
      case "publish": return new Response(await stub.publish(await request.text()))
      case "end": return new Response(await stub.end())
    }
    return run(cases, stub, request)
  },
}
