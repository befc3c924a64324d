/* global test, is, thrown, turns, HTMLRewriter */

const encode = (text) => new TextEncoder().encode(text)
const decode = (bytes) => new TextDecoder().decode(bytes)

/** Returns a stream that the test fills, and that notes why it was cancelled. */
function openSource() {
  const source = {}
  source.stream = new ReadableStream({
    start(controller) {
      source.send = (text) => controller.enqueue(encode(text))
      source.controller = controller
    },
    cancel(reason) { source.cancelled = `${reason}` },
  })
  return source
}

const rewrite = (body, selector, handlers) =>
  new HTMLRewriter().on(selector, handlers).transform(new Response(body))

test("bytes leave while the source stalls", async () => {
  const source = openSource()
  const reader = rewrite(source.stream, "a", { element() {} }).body.getReader()
  for (const [sent, want] of [["<p>text", "<p>text"], [" and <a hr", " and "], ["ef>", "<a href>"],
    ["<script>a < b</scr", "<script>a < b"], ["ipt><!-- long", "</script><!-- long"]]) {
    source.send(sent)
    is(decode((await reader.read()).value), want)
  }
  await reader.cancel()
})

test("bytes leave while a handler or its content stalls", async () => {
  const content = openSource(), { promise, resolve } = Promise.withResolvers()
  const reader = rewrite("first<a></a>", "a", {
    async element(e) { e.append(await promise) },
  }).body.getReader()
  const next = async () => decode((await reader.read()).value)
  is(await next(), "first")
  resolve(content.stream)
  is(await next(), "<a>")
  content.send("1 < 2")
  is(await next(), "1 &lt; 2")
  await reader.cancel("enough")
  is(content.cancelled, "enough")
})

test("a slow reader stops the source, and a cancellation reaches it", async () => {
  let pulls = 0, cancelled
  const reader = rewrite(new ReadableStream({
    pull(controller) { controller.enqueue(encode(`<a>${pulls++}</a>`.padEnd(16 << 10))) },
    cancel(reason) { cancelled = reason },
  }), "a", { element() {} }).body.getReader()
  await reader.read()
  await turns()
  is(pulls < 10, true)
  await reader.cancel("enough")
  is(cancelled, "enough")
})

test("a handler may end after a cancellation, and no other is called", async () => {
  const { promise, resolve } = Promise.withResolvers(), seen = []
  const { body } = rewrite("<a></a><a></a>", "a", {
    async element(e) { await promise; seen.push(e.remove().tagName) },
  })
  await turns()
  await body.cancel()
  resolve()
  await turns()
  is(seen, ["a"])
})

test("an exception fails the body, and cancels the source and unused contents", async () => {
  const source = openSource(), content = openSource()
  source.send("<a>")
  const response = rewrite(source.stream, "a", {
    element(e) { e.append(content.stream); throw new RangeError("mine") },
  })
  is([await thrown(response.text()), source.cancelled, content.cancelled],
    Array(3).fill("RangeError: mine"))
})

test("a failure of the source fails the body", async () => {
  const source = openSource(), response = rewrite(source.stream, "a", {})
  source.controller.error(new Error("lost"))
  is(await thrown(response.text()), "Error: lost")
})

test("a stream's characters may be split", async () => {
  const content = ReadableStream.from([...encode("é<😀")].map((b) => new Uint8Array([b])))
  is(await rewrite("<a></a>", "a", { element(e) { e.append(content) } }).text(), "<a>é&lt;😀</a>")
})

test("an end tag's name cannot break out", async () => {
  const element = (e) => e.onEndTag((end) => { end.name = "a><script" })
  is(await thrown(rewrite("<a></a>", "a", { element }).text()),
    "TypeError: Parser error: `>` character is forbidden in the tag name")
})

test("handlers have the stores of transform", async () => {
  const { AsyncLocalStorage } = await import("node:async_hooks"), store = new AsyncLocalStorage()
  const source = openSource(), element = (e) => { e.replace(store.getStore()) }
  const response = store.run("kept", () => rewrite(source.stream, "br", { element }))
  await turns()
  source.send("<br>")
  source.controller.close()
  is(await response.text(), "kept")
})
