/* global test, is, thrown, bytes, all, turns, IdentityTransformStream, FixedLengthStream */

/** Returns a stream of 1, 2, 3 and so on, which logs what happens to it. */
function numbers(log) {
  let n = 0
  return new ReadableStream({
    pull(controller) {
      log.push(`pull ${++n}`)
      controller.enqueue(n)
    },
    cancel: (reason) => void log.push(`cancel ${reason}`),
  })
}

test("a stream pulls up to its mark", async () => {
  const log = [], reader = numbers(log).getReader()
  await turns()
  is(log, ["pull 1"])
  is((await reader.read()).value, 1)
  await turns()
  await reader.cancel("enough")
  is([log, (await reader.read()).done], [["pull 1", "pull 2", "cancel enough"], true])
})

test("locks", async () => {
  const stream = new ReadableStream(), reader = stream.getReader(), read = thrown(reader.read())
  is(await thrown(stream.cancel()),
    "TypeError: This ReadableStream is currently locked to a reader.")
  reader.releaseLock()
  const released = "TypeError: This ReadableStream reader has been released."
  is([await read, await thrown(reader.closed), stream.locked], [released, released, false])
})

test("iteration", async () => {
  const log = [], stream = numbers(log)
  for await (const n of stream.values({ preventCancel: true })) if (n === 1) break
  for await (const n of stream) if (n === 2) break
  is([log.at(-1), stream.locked], ["cancel undefined", false])
  is(await all(ReadableStream.from([1, Promise.resolve(2)])), [1, 2])
  is(await thrown(all(new ReadableStream({ start() { throw "early" } }))), "early")
})

test("tee", async () => {
  is(await Promise.all(ReadableStream.from([1, 2]).tee().map(all)), [[1, 2], [1, 2]])
  const log = [], [left, right] = numbers(log).tee()
  await Promise.all([left.cancel("l"), right.cancel("r")])
  is(log.filter((line) => line.startsWith("cancel")).length, 1)
})

test("bytes", async () => {
  const given = bytes(1, 2)
  is(await all(new ReadableStream({
    type: "bytes",
    start: (controller) => controller.enqueue(given.subarray(1)),
    pull(controller) {
      controller.byobRequest.view[0] = 3
      controller.byobRequest.respond(1)
      controller.close()
    },
  })), [[2], [3]])
  is(given.length, 0)
})

test("a writer feels back-pressure, and an abort waits for the write", async () => {
  const log = [], write = Promise.withResolvers()
  const writer = new WritableStream({
    write(chunk) {
      log.push(chunk)
      return write.promise
    },
    abort: (reason) => void log.push(reason),
  }, new CountQueuingStrategy({ highWaterMark: 2 })).getWriter()
  const outcomes = [thrown(writer.write(1)), thrown(writer.write(2)), thrown(writer.ready)]
  is(writer.desiredSize, 0)
  await turns()
  outcomes.push(thrown(writer.abort("stop")))
  await turns()
  is(log, [1])
  write.resolve()
  is([await Promise.all(outcomes), log], [["nothing", "stop", "stop", "nothing"], [1, "stop"]])
})

test("a pipe reads no more than its destination takes", async () => {
  const log = [], write = Promise.withResolvers()
  const piped = thrown(numbers(log).pipeTo(new WritableStream({ write: () => write.promise })))
  await turns()
  is(log, ["pull 1", "pull 2"])
  write.reject("full")
  is([await piped, log.at(-1)], ["full", "cancel full"])
})

test("a signal ends both sides of a pipe", async () => {
  const log = [], controller = new AbortController()
  const sink = new WritableStream({
    write: () => controller.abort("stop"),
    abort: (reason) => void log.push(`abort ${reason}`),
  })
  is(await thrown(numbers(log).pipeTo(sink, { signal: controller.signal })), "stop")
  is([log.slice(-2).sort(), sink.locked], [["abort stop", "cancel stop"], false])
})

test("errors and cancels pass through transforms", async () => {
  const log = []
  const failing = numbers(log).pipeThrough(new TransformStream({ transform() { throw "bad" } }))
  is(await thrown(all(failing.pipeThrough(new TransformStream()))), "bad")
  await turns()
  is(log.at(-1), "cancel bad")
  await numbers(log).pipeThrough(new TransformStream()).cancel("gone")
  await turns()
  is(log.at(-1), "cancel gone")
})

test("text", async () => {
  const encoded = ReadableStream.from(["a\ud83d", "\ude00", "\ud83d"])
    .pipeThrough(new TextEncoderStream())
  const single = new TransformStream({
    transform: (chunk, controller) => chunk.forEach((b) => controller.enqueue(bytes(b))),
    flush: (controller) => controller.enqueue(bytes(0xe2)),
  })
  is((await all(encoded.pipeThrough(single).pipeThrough(new TextDecoderStream()))).join(""),
    "a😀\ufffd\ufffd")
})

test("the streams of workerd", async () => {
  function through({ readable, writable }, text) {
    const writer = writable.getWriter()
    thrown(writer.write(text).then(() => writer.close()))
    return all(readable)
  }
  is(await through(new IdentityTransformStream(), "ü"), [[195, 188]])
  is(await through(new FixedLengthStream(1n), "a"), [[97]])
  is(await thrown(through(new FixedLengthStream(1), "ab")),
    "TypeError: Attempt to write too many bytes through a FixedLengthStream.")
  is(await thrown(through(new FixedLengthStream(2), "a")),
    "TypeError: FixedLengthStream did not see all expected bytes before close().")
})

test("a long queue is dropped", () => new ReadableStream({
  start(controller) {
    for (let i = 0; i < 20_000; i++) controller.enqueue(i)
  },
}).cancel())
