import { DurableObject } from "cloudflare:workers"
import { bytes, chunks, outcome, run, thrown } from "../cases.js"

const of = (...items) => new ReadableStream({
  start(controller) {
    items.forEach(item => controller.enqueue(item))
    controller.close()
  },
})

const streams = {
  async read() {
    const stream = of(1), reader = stream.getReader()
    const [first, last] = [await reader.read(), await reader.read()]
    return [first.value, first.done, last.done, stream.locked, await reader.closed]
  },
  "two readers"() { const stream = of(); stream.getReader(); stream.getReader() },
  async "pull and cancel"() {
    const log = [], reader = new ReadableStream({
      pull: controller => controller.enqueue(log.push("pull")),
      cancel: reason => { log.push(reason) },
    }, { highWaterMark: 0 }).getReader()
    await reader.read()
    await reader.cancel("enough")
    return log
  },
  error: () => chunks(new ReadableStream({ pull() { throw new RangeError("in pull") } })),
  "enqueue after close": () => {
    let controller
    new ReadableStream({ start(c) { controller = c } })
    controller.close()
    return thrown(() => controller.enqueue(1))
  },
  tee: () => Promise.all(of(1, 2).tee().map(chunks)),
  from: () => chunks(ReadableStream.from((async function* () { yield 1; yield 2 })())),
  "of bytes": () => new Response(new ReadableStream({
    type: "bytes",
    pull(controller) { controller.enqueue(bytes("a")); controller.close() },
  })).text(),
  async write() {
    const log = [], writer = new WritableStream({
      write: chunk => { log.push(chunk) },
      close: () => { log.push("close") },
    }, new CountQueuingStrategy({ highWaterMark: 2 })).getWriter()
    log.push(writer.desiredSize)
    await writer.write("a")
    await writer.close()
    return [log, await thrown(() => writer.write("b"))]
  },
  transform: () => chunks(of(1, 2).pipeThrough(new TransformStream({
    transform: (n, controller) => controller.enqueue(n * 2),
    flush: controller => controller.enqueue("end"),
  }))),
  async "a pipe passes an error on"() {
    let heard
    const source = new ReadableStream({ pull: controller => controller.error(new Error("bad")) })
    return [await outcome(() => source.pipeTo(new WritableStream({ abort(e) { heard = e } }))),
      heard]
  },
  text: async () => (await chunks(of("a", "€").pipeThrough(new TextEncoderStream())
    .pipeThrough(new TextDecoderStream()))).join(""),
  identity() {
    const { readable, writable } = new IdentityTransformStream(), writer = writable.getWriter()
    writer.write(bytes("a"))
    writer.close()
    return new Response(readable).text()
  },
  "a fixed length": () =>
    new Response(of(bytes("ab")).pipeThrough(new FixedLengthStream(2))).text(),
  "text in a body": () => new Response(of("a")).text(),
  "the body of a response": async () => {
    const response = new Response("ab")
    return [await chunks(response.body), response.bodyUsed]
  },
  "to an object and back": async env => (await env.FEED.getByName("a")
    .fetch("http://a/upper", { method: "POST", body: of(bytes("a"), bytes("b")) })).text(),
  "a long one from an object": async env =>
    (await (await env.FEED.getByName("a").fetch("http://a/long")).arrayBuffer()).byteLength,
}

const forms = {
  async blob() {
    const blob = new Blob(["ü", bytes("b"), new Blob(["c"])], { type: "Text/Plain" })
    return [blob.size, blob.type, await blob.slice(-2).text(), await blob.arrayBuffer()]
  },
  file() {
    const file = new File(["a"], "a.txt", { lastModified: 5 })
    return [file.name, file.lastModified, file.type, file instanceof Blob]
  },
  async "there and back"() {
    const form = new FormData()
    form.append("a", 1)
    form.append("a", "ü")
    form.set("f", new Blob(["x"], { type: "a/b" }), "ü.txt")
    const copy = await new Response(form).formData(), file = copy.get("f")
    return [copy.getAll("a"), [...copy.keys()], file.name, file.type, await file.text()]
  },
  "from a query": async () => [...await new Response(new URLSearchParams("a=1&a=2")).formData()],
  "of another type": () => new Response("a").formData(),
}

export class Feed extends DurableObject {
  fetch(request) {
    const path = new URL(request.url).pathname
    if (path === "/long") return new Response(of(...Array.from(Array(40), () =>
      new Uint8Array(9e4))))
    if (path === "/upper") {
      return new Response(request.body.pipeThrough(new TextDecoderStream())
        .pipeThrough(new TransformStream({ transform: (s, c) =>
          c.enqueue(bytes(s.toUpperCase())) })))
    }
    const { readable, writable } = new TransformStream()
    this.writer = writable.getWriter()
    this.say("first")
    return new Response(readable, { headers: { "Content-Type": "text/event-stream" } })
  }

  async say(text) { await this.writer.write(bytes(`data: ${text}\n\n`)) }
  async end() { await this.writer.close() }
}

export default {
  async fetch(request, env, ctx) {
    const [, name, arg] = new URL(request.url).pathname.split("/"), feed = env.FEED.getByName("a")
    switch (name) {
    case "listen": return feed.fetch(request)
    case "say": case "end": return new Response(await feed[name](arg))
    case "worker": {
      const { readable, writable } = new TextEncoderStream()
      ctx.waitUntil(scheduler.wait(1).then(() => of("one\n", "two\n").pipeTo(writable)))
      return new Response(readable)
    }
    }
    return run({ streams, forms }[name], env)
  },
}
