/* global test, is, thrown */

test("DOMException", () => {
  const e = new DOMException("no", "AbortError")
  is([e instanceof Error, `${e}`, e.code, DOMException.ABORT_ERR], [true, "AbortError: no", 20, 20])
  is([new DOMException().name, new DOMException("", "Other").code], ["Error", 0])
  is(Object.prototype.toString.call(e), "[object DOMException]")
})

test("listeners", () => {
  const log = [], target = new (class extends EventTarget {})(), stop = new AbortController()
  const twice = () => void log.push("twice")
  target.addEventListener("x", twice)
  target.addEventListener("x", twice)
  target.addEventListener("x", () => void log.push("once"), { once: true })
  target.addEventListener("x", () => void log.push("signal"), { signal: stop.signal })
  target.addEventListener("x", { handleEvent: (e) => void log.push(e.target === target) })
  target.addEventListener("x", null)
  target.onx = () => void log.push("on")
  target.dispatchEvent(new Event("x"))
  stop.abort()
  target.removeEventListener("x", twice)
  target.dispatchEvent(new Event("x"))
  is(log, ["on", "twice", "once", "signal", true, "on", true])
  is(Object.keys(target), ["onx"])
})

test("changes during a dispatch", () => {
  const log = [], target = new EventTarget(), removed = () => void log.push("removed")
  target.addEventListener("x", () => {
    target.addEventListener("x", () => void log.push("added"))
    target.removeEventListener("x", removed)
  })
  target.addEventListener("x", removed)
  target.addEventListener("x", () => void log.push("last"))
  target.dispatchEvent(new Event("x"))
  is(log, ["last"])
})

test("order of listeners", () => {
  const log = [], target = new EventTarget(), a = () => void log.push("a")
  const moves = () => {
    target.removeEventListener("x", a)
    target.addEventListener("x", a)
  }
  target.addEventListener("x", a, true)
  target.addEventListener("x", () => void log.push("b"))
  target.addEventListener("x", moves, { once: true })
  target.addEventListener("x", a)
  target.addEventListener("x", a, { capture: true })
  target.removeEventListener("x", null, true)
  target.dispatchEvent(new Event("x"))
  target.dispatchEvent(new Event("x"))
  target.removeEventListener("x", a, true)
  target.dispatchEvent(new Event("x"))
  is(log.join(""), "ab" + "aba" + "ba")
})

// In quadratic time, this exceeds the CPU limit many times over.
test("many listeners", () => {
  const target = new EventTarget(), stop = new AbortController()
  let heard = 0
  const all = Array.from({ length: 40_000 }, () => () => void heard++)
  for (const f of all) target.addEventListener("x", f, { signal: stop.signal })
  for (const f of all.slice(0, 30_000)) target.removeEventListener("x", f)
  target.dispatchEvent(new Event("x"))
  stop.abort()
  target.dispatchEvent(new Event("x"))
  is(heard, 10_000)
})

test("cancel, stop and throw", async () => {
  const target = new EventTarget()
  target.addEventListener("x", (e) => e.preventDefault())
  target.addEventListener("x", (e) => e.stopImmediatePropagation())
  target.addEventListener("x", () => is("stopped", "not"))
  is(target.dispatchEvent(new Event("x", { cancelable: true })), false)
  target.addEventListener("y", (e) => target.dispatchEvent(e))
  is(await thrown(() => target.dispatchEvent(new Event("y"))),
    "InvalidStateError: The event is already being dispatched.")
})

test("kinds of events", () => {
  is(new CustomEvent("x", { detail: 1 }).detail, 1)
  is(new MessageEvent("x", { data: 0 }),
    { ports: [], source: null, lastEventId: "", origin: "", data: 0 })
  is(new CloseEvent("x", { code: 1000 }), { wasClean: false, reason: "", code: 1000 })
  const e = new ErrorEvent("x", { message: "m", error: 2 })
  is([e.message, e.error, e.lineno, e.isTrusted], ["m", 2, 0, false])
})

test("abort", async () => {
  const log = [], controller = new AbortController(), { signal } = controller
  signal.addEventListener("abort", (e) => void log.push(e.isTrusted))
  signal.onabort = () => void log.push("on")
  controller.abort()
  controller.abort("again")
  is(log, [true, "on"])
  is(await thrown(() => signal.throwIfAborted()), "AbortError: The operation was aborted")
  is([AbortSignal.abort(null).aborted, AbortSignal.abort(null).reason], [true, null])
  is(await thrown(() => new AbortSignal()), "TypeError: Illegal constructor")
})

test("any and timeout", async () => {
  const any = AbortSignal.any([new AbortController().signal,
    AbortSignal.any([AbortSignal.timeout(1)])])
  await new Promise((resolve) => any.addEventListener("abort", resolve))
  is(`${any.reason}`, "TimeoutError: The operation was aborted due to timeout")
  is(AbortSignal.any([AbortSignal.abort(1), AbortSignal.abort(2)]).reason, 1)
})
