// What libraries do with the global scope and with Error.prepareStackTrace.

const { FetchEvent, ServiceWorkerGlobalScope, WorkerGlobalScope } = globalThis
const beaconAtStart = navigator.sendBeacon?.("invalid")

function withHook(hook, f) {
  const previous = Error.prepareStackTrace
  Error.prepareStackTrace = hook
  try {
    return f()
  } finally {
    Error.prepareStackTrace = previous
  }
}

const names = (_, sites) => sites.slice(0, 2).map((site) => site.getFunctionName())

function outer(f) { return inner(f) }
function inner(f) { return f() }

function capture(above) {
  const target = {}
  Error.captureStackTrace(target, above)
  return target.stack
}

const cases = {
  scope: () => [self instanceof ServiceWorkerGlobalScope, self instanceof WorkerGlobalScope,
    self instanceof EventTarget, `${self}`, self.constructor.name, self.origin],
  constructors: () => [ServiceWorkerGlobalScope, WorkerGlobalScope, FetchEvent, Navigator]
    .map((Type) => attempt(() => new Type("fetch"))),
  events: () => [new Event("fetch") instanceof FetchEvent, FetchEvent.prototype instanceof Event],
  navigator: () => [navigator.platform, `${navigator}`, Object.keys(navigator).sort()],
  beacon: () => [beaconAtStart, attempt(() => navigator.sendBeacon())],
  cursor: (sql) => ["close", Symbol.dispose].map((method) => {
    const cursor = sql.exec("WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n " +
      "WHERE i < 5000) SELECT i FROM n")
    return [cursor.next(), cursor[method](), cursor.next(), cursor.toArray(), cursor[method]()]
  }),

  date() {
    class Day extends Date {}
    const day = new Day("2024-03-05t00:00:00z")
    return [day instanceof Day, day, day.constructor === Day, new Date(5), new Date(day),
      new Date(2024, 2).getMonth(), typeof Date("x"), Date.length, Date.parse(), Date.parse.name,
      new Date("x".repeat(600) + "y".repeat(600)), Date.prototype.constructor === Date]
  },

  constructed: () => withHook(names, () => outer(function make() { return new Error().stack })),
  captured: () => withHook(names, () => outer(capture)),
  capturedAbove: () => withHook(names, () => outer(function f() { return capture(f) })),
  forwarded: () => withHook(names, function f() { return capture.call(null) }),
  subclass: () => withHook(names, () => {
    class Own extends TypeError {}
    return outer(function make() { return new Own().stack })
  }),
  frameInMessage: () => withHook(names, () => outer(function make() {
    return new Error("a\n    at f (a.js:1:1)").stack
  })),
  limitAtCreation() {
    Error.stackTraceLimit = 1
    const error = outer(function make() { return new Error() })
    Error.stackTraceLimit = 10
    return withHook(names, () => error.stack)
  },
  hookSetLater() {
    const error = outer(function make() { return new Error() })
    return withHook(names, () => error.stack)
  },
  hookRemovedEarlier: () => withHook(names, () => new Error("a")).stack.split("\n")[0],
  calledOnce() {
    let calls = 0
    return withHook(() => void calls++, () => {
      const error = new Error()
      return [calls, error.stack, error.stack, calls, Object.keys(error)]
    })
  },
  assigned: () => withHook(names, () => Object.assign(new Error(), { stack: "own" }).stack),
  frozen: () => withHook(() => 1, () => Object.freeze(new Error()).stack),
  nested: () => withHook(() => typeof new Error().stack, () => new Error().stack),
  throwing: () => withHook(() => { throw new Error("hook") },
    () => [attempt(() => new Error().stack), new DOMException("a").message]),
  linesInMessage: () => withHook(names,
    () => outer(function make() { return new Error("a\nb").stack })),
  limit() {
    Error.stackTraceLimit = 1
    const count = withHook((_, sites) => sites.length, () => new Error().stack)
    Error.stackTraceLimit = 10
    return count
  },
  site: () => withHook((_, [site]) => [
    Object.getOwnPropertyNames(Object.getPrototypeOf(site)).sort(),
    site.getFileName().endsWith("worker.js"), site.isNative(), site.isEval(), site.getThis(),
    `${site}`.endsWith(`worker.js:${site.getLineNumber()}:${site.getColumnNumber()})`),
  ], capture),
}

function attempt(f) {
  try {
    return f()
  } catch (error) {
    return `${error}`
  }
}

/** Returns a line for each case. */
export function observeBehavior(sql) {
  return Object.entries(cases)
    .map(([name, f]) => `${name} ${JSON.stringify(attempt(() => f(sql)))}\n`).join("")
}
