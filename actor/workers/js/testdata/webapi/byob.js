/* global test, is, thrown, bytes, all, turns, IdentityTransformStream */

const Reader = ReadableStreamBYOBReader // its module loads while this one runs
const byob = (stream) => stream.getReader({ mode: "byob" })
const room = (size) => new Uint8Array(size)

function pushed() {
  let controller
  const stream = new ReadableStream({ type: "bytes", start: (c) => void (controller = c) })
  return [stream, controller]
}

test("bodies, their clones and blobs fill a view", async () => {
  const [branch] = new Response("abc").body.tee()
  for (const stream of [new Response("abc").body, branch, new Blob(["abc"]).stream()]) {
    const reader = new Reader(stream), view = room(4)
    const { value } = await reader.read(view.subarray(1, 3))
    is([new Uint8Array(value.buffer), value.length, view.length], [[0, 97, 98, 0], 2, 0])
    is(await reader.read(room(9)), { value: [99], done: false })
    is(await reader.read(room(9)), { value: [], done: true })
  }
})

test("a minimum gathers writes, and the end cuts it short", async () => {
  const { readable, writable } = new IdentityTransformStream()
  const writer = writable.getWriter(), reader = byob(readable)
  for (const n of [1, 3, 5]) writer.write(bytes(n, n + 1))
  writer.close()
  is(await reader.read(room(3), { min: 3 }), { value: [1, 2, 3], done: false })
  is(await reader.readAtLeast(8, room(8)), { value: [4, 5, 6], done: false })
})

test("a producer writes into the reader's view", async () => {
  const asked = []
  const reader = byob(new ReadableStream({ type: "bytes", pull({ byobRequest }) {
    byobRequest.view[0] = asked.push([byobRequest.view.length, byobRequest.atLeast])
    byobRequest.respond(1)
  } }))
  is([(await reader.readAtLeast(2, room(5))).value, asked], [[1, 2], [[5, 2], [4, 1]]])
})

test("a producer may enqueue the view that it was given", async () => {
  const reader = byob(new ReadableStream({ type: "bytes",
    pull: (c) => c.enqueue(c.byobRequest.view.fill(7).subarray(1)) }))
  is((await reader.read(room(3))).value, [7, 7])
})

test("no byte is lost between elements or readers", async () => {
  const [stream, controller] = pushed(), reader = byob(stream)
  controller.enqueue(bytes(1, 0, 2))
  is([...(await reader.read(new Uint16Array(4))).value], [1])
  const waiting = reader.readAtLeast(4, room(4))
  reader.releaseLock()
  is(await thrown(waiting), "TypeError: This ReadableStream reader has been released.")
  controller.close()
  is(await all(stream), [[2]])
})

test("a stream must not end within an element", async () => {
  const read = byob(new Response("a").body).read(new Uint16Array(1))
  is(await thrown(read), "TypeError: This ReadableStream was closed with a partial read pending.")
})

test("cancel and errors end a read", async () => {
  const reader = byob(pushed()[0]), waiting = reader.read(room(1))
  await reader.cancel()
  is((await waiting).done, true)
  const [stream, controller] = pushed(), failing = byob(stream).read(room(1))
  controller.error("broken")
  is(await thrown(failing), "broken")
})

test("mistakes", async () => {
  const reader = byob(pushed()[0])
  for (const mistake of [() => byob(new ReadableStream()), () => reader.read(),
    () => reader.read(room(0)), () => reader.readAtLeast(0, room(1)),
    () => reader.readAtLeast(2, room(1))]) {
    is((await thrown(mistake)).split(":")[0], "TypeError")
  }
})

test("a producer sees the read behind a tee", async () => {
  const [branch] = new ReadableStream({ type: "bytes",
    pull: (c) => c.enqueue(bytes(c.byobRequest.view.length, c.byobRequest.atLeast)) }).tee()
  is((await byob(branch).readAtLeast(2, room(5))).value, [5, 2])
})

test("an identity stream copies a chunk when it is written", async () => {
  const { readable, writable } = new IdentityTransformStream()
  const writer = writable.getWriter(), chunk = bytes(1)
  writer.write(chunk)
  writer.write(chunk.fill(2))
  writer.close()
  is(await all(readable), [[1], [2]])
})

test("an identity stream that nobody reads can be aborted", async () => {
  const { readable, writable } = new IdentityTransformStream(), stop = new AbortController()
  const piped = ReadableStream.from(["a", "b"]).pipeTo(writable, { signal: stop.signal })
  await turns()
  stop.abort("enough")
  is([await thrown(piped), await thrown(all(readable))], ["enough", "enough"])
})
