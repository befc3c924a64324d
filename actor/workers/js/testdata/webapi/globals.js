/* global test, is, thrown, turns, Cloudflare */

const nextEvent = (type) => new Promise((resolve) => addEventListener(type, (event) => {
  event.preventDefault()
  resolve(event)
}, { once: true }))

test("a huge delay never ends", async () => {
  const fired = [], signal = AbortSignal.timeout(Infinity)
  const timers = [Infinity, Number.MAX_VALUE, 2 ** 60, -Infinity, NaN]
    .map((delay) => setTimeout(() => fired.push(`${delay}`), delay))
  await scheduler.wait(50)
  timers.forEach(clearTimeout)
  is([fired, signal.aborted], [["-Infinity", "NaN"], false])
})

test("timer objects", async () => {
  const log = [], timer = setTimeout((word) => log.push(word), 100, "fired")
  is([timer.hasRef(), timer.unref().hasRef(), timer.ref() === timer], [true, false, true])
  clearTimeout(+setTimeout(() => log.push("cleared")))
  clearImmediate(setImmediate(() => log.push("immediate")).unref())
  setInterval(() => log.push("closed")).close()
  await scheduler.wait(60)
  timer.refresh()
  await scheduler.wait(60)
  is(log, [])
  await scheduler.wait(60)
  timer.refresh()
  await scheduler.wait(110)
  is(log, ["fired", "fired"])
})

test("listeners get rejections", async () => {
  const heard = []
  process.once("unhandledRejection", (reason) => heard.push(reason))
  Promise.reject("caught").catch(() => {})
  const promise = Promise.reject("cancelled"), event = await nextEvent("unhandledrejection")
  is([event.reason, event.promise === promise, heard], ["cancelled", true, ["cancelled"]])
  promise.catch(() => {})
  is((await nextEvent("rejectionhandled")).promise === promise, true)
})

test("listeners get errors", async () => {
  const error = new TypeError("cancelled"), fail = () => { throw error }
  for (const cause of [() => reportError(error), queueMicrotask, process.nextTick]) {
    const next = nextEvent("error")
    cause(fail)
    is([(await next).error === error, (await next).message],
      [true, "Uncaught TypeError: cancelled"])
  }
})

test("a listener's error is not dispatched", async () => {
  let calls = 0
  globalThis.onerror = () => {
    calls++
    reportError("nested")
    throw new Error("thrown")
  }
  reportError("outer")
  await turns()
  delete globalThis.onerror
  is(calls, 1)
})

test("getBuiltinModule", async () => {
  is(process.getBuiltinModule("path").join("a", "b"), "a/b")
  is(process.getBuiltinModule("node:process") === process, true)
  is(typeof process.getBuiltinModule("cloudflare:workers").DurableObject, "function")
  for (const id of ["absent", "./host.js", "internal/stream"]) {
    is(typeof process.getBuiltinModule(id), "undefined")
  }
})

test("Cloudflare", () => {
  const flags = Cloudflare.compatibilityFlags
  is([flags.nodejs_compat, !flags.enable_request_signal, Object.isFrozen(flags)],
    [true, true, true])
})

test("a clone drops inherited properties", () => {
  is(structuredClone({ __proto__: { a: 1 }, b: 2 }), { b: 2 })
})

test("a Blob has the last content type", async () => {
  const headers = [["content-type", "text/plain"], ["content-type", 'a/b; c="d,e/f"']]
  is((await new Response("", { headers }).blob()).type, 'a/b;c="d,e/f"')
})

test("a Blob reads its buffers after converting its parts", () => {
  const buffer = new ArrayBuffer(4, { maxByteLength: 4 })
  is(new Blob([new Uint8Array(buffer), { toString: () => buffer.resize(2) ?? "a" }]).size, 3)
})

test("forEach of an empty list needs a function", async () => {
  for (const list of [new FormData(), new URLSearchParams()]) {
    is((await thrown(() => list.forEach(1))).startsWith("TypeError"), true)
  }
})

test("Array.fromAsync makes subclasses, and checks the length first", async () => {
  class Rows extends Array {}
  const rows = await Rows.fromAsync({ length: 2, 0: Promise.resolve(1), 1: 2 }, (n, i) => n + i)
  is([rows instanceof Rows, rows], [true, [1, 3]])
  is((await thrown(Array.fromAsync({ length: 2 ** 32 }))).startsWith("RangeError"), true)
})

test("disposing of an iterator ends it", async () => {
  const sync = (function* () { yield 1 })(), async = (async function* () { yield 1 })()
  sync[Symbol.dispose]()
  await async[Symbol.asyncDispose]()
  is([sync.next().done, (await async.next()).done], [true, true])
})

test("data URLs", async () => {
  for (const [url, type] of [["data:;charset=utf-8,a", "text/plain;charset=utf-8"],
    ["data:Text/CSV ; A=b;base64 ,YQ#x", "text/csv;a=b"],
    ["data:csv,%61", "text/plain;charset=US-ASCII"]]) {
    const response = await fetch(url)
    is([response.headers.get("content-type"), await response.text()], [type, "a"])
  }
  is(await thrown(fetch("data:;base64,a")), "TypeError: Invalid data URL.")
})

test("a measure needs its marks, or an end and a duration", async () => {
  is(await thrown(() => performance.measure("work", "typo")),
    'SyntaxError: The mark "typo" does not exist.')
  is(performance.measure("work", { end: 100, duration: 10 }).startTime, 90)
  performance.clearMeasures()
})

test("performance keeps the latest entries, and a dropped mark fails no measure", () => {
  const { mark, measure, getEntries, clearMarks } = performance
  for (let i = 0; i < 1100; i++) mark(`m${i}`)
  is([getEntries().length, getEntries()[0].name], [1000, "m100"])
  is(measure("work", "m0", "m1099").duration, 0)
  clearMarks()
  is(getEntries().map((entry) => entry.name), ["work"])
})

test("a copy of performance has its methods", () => {
  const copy = { ...performance }
  is([typeof copy.now(), copy.mark("a").name, copy.timeOrigin], ["number", "a", 0])
})

test("performance can be patched, directly or through its prototype", () => {
  const { now } = performance
  Performance.prototype.now = () => 1
  is(performance.now(), 1)
  Performance.prototype.now = now

  Object.assign(performance, { now: () => 2, nodeTiming: 3, eventCounts: 4 })
  is([performance.now(), performance.nodeTiming, performance.eventCounts], [2, 3, 4])
  performance.now = now
})

test("a mock can wrap a method of performance", () => {
  const was = Object.getOwnPropertyDescriptor(performance, "timerify")
  Object.defineProperty(performance, "timerify", { ...was, value: (x) => was.value(x) + 1 })
  is(performance.timerify(1), 2)
  Object.defineProperty(performance, "timerify", was)

  Performance.prototype.timerify = (x) => was.value(x) + 2
  is(performance.timerify(1), 3)
  Performance.prototype.timerify = was.value
  is([performance.timerify(1), was.value.name, was.value.length], [1, "timerify", 1])
})

test("marks and measures are cloned as ordinary objects", async () => {
  const mark = structuredClone(performance.mark("b", { startTime: 5, detail: [1] }))
  is([mark.name, mark.entryType, mark.startTime, mark.detail], ["b", "mark", 5, [1]])
  is(structuredClone(performance.measure("c", { start: 1, end: 4 })).duration, 3)
  is((await thrown(() => structuredClone(performance))).split(":")[0], "DataCloneError")
})
