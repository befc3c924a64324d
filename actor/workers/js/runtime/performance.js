// The global performance, which is also that of node:perf_hooks.
import { EventTarget } from "./events.js"
import { DOMException } from "./exception.js"

/**
 * An isolate keeps this many marks and measures, and drops the oldest. Libraries mark each request
 * and never clear their marks, which would otherwise fill its memory.
 */
const MAX_ENTRIES = 1000

/** @type {PerformanceEntry[]} */
let entries = []
let hasDropped = false

export class PerformanceEntry {
  duration = 0
  entryType = ""

  /** @param {string} name @param {{ startTime?: number, detail?: unknown }} [options] */
  constructor(name, options) {
    this.name = String(name)
    this.startTime = Number(options?.startTime ?? Date.now())
    this.detail = options?.detail ?? null
  }

  toJSON() {
    const { name, entryType, startTime, duration, detail } = this
    return { name, entryType, startTime, duration, ...detail !== null && { detail } }
  }
}

export class PerformanceMark extends PerformanceEntry { entryType = "mark" }
export class PerformanceMeasure extends PerformanceEntry { entryType = "measure" }
export class PerformanceResourceTiming extends PerformanceEntry { entryType = "resource" }

/** As in workerd, it observes nothing. */
export class PerformanceObserver {
  /** @type {string[]} */
  static supportedEntryTypes = []

  observe() {}
  disconnect() {}
  takeRecords() { return [] }
}

export class PerformanceObserverEntryList {
  getEntries() { return [] }
  getEntriesByName() { return [] }
  getEntriesByType() { return [] }
}

/** @param {PerformanceEntry} entry */
function keep(entry) {
  if (entries.push(entry) > MAX_ENTRIES) {
    entries.shift()
    hasDropped = true
  }
  return entry
}

/** @param {string} [type] @param {string} [name] @returns {(e: PerformanceEntry) => boolean} */
const matcher = (type, name) => (entry) =>
  (type === undefined || entry.entryType === type) &&
  (name === undefined || entry.name === String(name))

/** @param {string} type @param {string} [name] */
function clear(type, name) {
  const matches = matcher(type, name)
  entries = entries.filter((entry) => !matches(entry))
}

/**
 * Returns a time, or that of the first mark with this name, as workerd does. Once entries have been
 * dropped, an unknown mark counts as now, because an error would fail a correct program under load.
 * @param {string | number} point
 */
function timeOf(point) {
  if (typeof point !== "string") return Number(point)
  const mark = entries.find(matcher("mark", point))
  if (mark || hasDropped) return mark?.startTime ?? Date.now()
  throw new DOMException(`The mark "${point}" does not exist.`, "SyntaxError")
}

/** @param {object} target @param {string} name @param {unknown} value */
function override(target, name, value) {
  Object.defineProperty(target, name,
    { value, writable: true, enumerable: true, configurable: true })
}

/** Its methods do not use `this`, so code may detach them. */
export class Performance extends EventTarget {
  timeOrigin = 0

  now() { return Date.now() }

  /** @param {string} name @param {{ startTime?: number, detail?: unknown }} [options] */
  mark(name, options) { return keep(new PerformanceMark(name, options)) }

  /** @param {string} name @param {any} [from] a mark, or options @param {string} [to] a mark */
  measure(name, from, to) {
    const options = typeof from === "object" ? from ?? {} : { start: from }
    const { start, end = to, duration, detail } = options
    const startTime = start === undefined && end !== undefined && duration !== undefined
      ? timeOf(end) - duration : timeOf(start ?? 0)
    const endTime = timeOf(end ?? (duration === undefined ? Date.now() : startTime + duration))

    const entry = new PerformanceMeasure(name, { startTime, detail })
    entry.duration = endTime > startTime ? endTime - startTime : 0
    return keep(entry)
  }

  getEntries() { return [...entries] }

  /** @param {string} name @param {string} [type] */
  getEntriesByName(name, type) { return entries.filter(matcher(type, String(name))) }

  /** @param {string} type */
  getEntriesByType(type) { return entries.filter(matcher(String(type))) }

  /** @param {string} [name] */
  clearMarks(name) { clear("mark", name) }

  /** @param {string} [name] */
  clearMeasures(name) { clear("measure", name) }

  // The rest has workerd's fixed answers.
  clearResourceTimings() {}
  markResourceTiming() {}
  setResourceTimingBufferSize() {}
  eventLoopUtilization() { return { idle: 0, active: 0, utilization: 0 } }
  timerify(/** @type {Function} */ fn) { return fn }
  toJSON() { return { timeOrigin: 0 } }

  // Polyfills assign these two, which would throw without a setter.
  get eventCounts() { return new Map() }
  set eventCounts(value) { override(this, "eventCounts", value) }

  get nodeTiming() {
    return { name: "node", entryType: "node", startTime: 0, duration: 0, nodeStart: 0, v8Start: 0,
      bootstrapComplete: 0, environment: 0, loopStart: 0, loopExit: 0, idleTime: 0,
      uvMetricsInfo: { loopCount: 0, events: 0, eventsWaiting: 0 } }
  }
  set nodeTiming(value) { override(this, "nodeTiming", value) }
}

export const performance = new Performance()

/**
 * Returns a method that calls the prototype's current one, so that it hides no patch there. If the
 * patch calls back, as a wrapper does, it reaches the original.
 * @param {string} name
 */
function forwarder(name) {
  const prototype = Object.getPrototypeOf(performance)
  let isForwarding = false
  return new Proxy(prototype[name], {
    apply(original, self, args) {
      if (isForwarding) return original.apply(self, args)
      isForwarding = true
      try {
        return prototype[name].apply(self, args)
      } finally {
        isForwarding = false
      }
    },
  })
}

// Programs copy these methods with {...performance}, so they are own properties too. They
// must not be accessors, which mocking libraries such as Sinon fail to replace.
for (const name of ["now", "mark", "measure", "clearMarks", "clearMeasures", "eventLoopUtilization",
  "getEntries", "getEntriesByName", "getEntriesByType", "timerify", "clearResourceTimings",
  "markResourceTiming"]) {
  override(performance, name, forwarder(name))
}
