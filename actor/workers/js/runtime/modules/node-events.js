// node:events. Libraries read _events, so it has Node's form: a function or an array for each name.
import { host, unsupported } from "../host.js"
import { inspect } from "../inspect.js"
import { nextTick, process } from "../process.js"
import { Queue } from "../streams-queue.js"
import { abortError, checkType, nodeError, outOfRange, wrongType } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export const captureRejectionSymbol = Symbol.for("nodejs.rejection")
export const errorMonitor = Symbol("events.errorMonitor")
export const captureRejections = false, defaultMaxListeners = 10, usingDomains = false
const captures = Symbol("captures"), warned = new WeakSet()

/** It is no class, because old code inherits with EventEmitter.call(this). @type {any} */
export const EventEmitter = /** @type {Fn} */ (function EventEmitter(options) {
  init.call(this, options)
})
export default EventEmitter

/** @type {Fn} */
export const init = function (options) {
  if (!Object.hasOwn(this, "_events") || !this._events) clearEvents(this)
  this._maxListeners ??= undefined
  const wanted = options?.captureRejections || EventEmitter.captureRejections
  if (wanted) this[captures] = checkType(wanted, "options.captureRejections", "boolean")
}

/** @param {any} emitter */
function clearEvents(emitter) {
  emitter._events = Object.create(null)
  emitter._eventsCount = 0
}

/** Returns a copy. @param {any} emitter @param {PropertyKey} name @returns {any[]} */
const listListeners = (emitter, name) => [].concat(emitter._events?.[name] ?? [])

// The lists of _events stay arrays, because libraries read them. Removing a function takes its last
// entry. So without a tally, each of many waiters that leave in their order would scan the list.

/** Counts the entries of each function in a long list. @type {WeakMap<Fn[], Map<Fn, number>>} */
const tallies = new WeakMap()
const LONG_LIST = 32

/** @param {Map<Fn, number>} tally @param {any} entry @param {number} change */
function tallyEntry(tally, entry, change) {
  for (const f of entry.listener ? [entry, entry.listener] : [entry]) {
    const count = (tally.get(f) ?? 0) + change
    if (count > 0) tally.set(f, count)
    else tally.delete(f)
  }
}

/** Removes the last entry of a function, and reports if it had one. @type {Fn} */
function removeEntry(/** @type {any[]} */ list, listener) {
  let tally = tallies.get(list)
  if (!tally && list.length > LONG_LIST) {
    tallies.set(list, tally = new Map())
    for (const entry of list) tallyEntry(tally, entry, 1)
  }

  const matches = (/** @type {any} */ f) => f === listener || f.listener === listener
  let at = -1
  if (tally?.get(listener) === 1 && list.length > 1 && !matches(list.at(-1))) {
    at = matches(list[0]) ? 0 : list.indexOf(listener)
  }
  if (at < 0) at = list.findLastIndex(matches)
  if (at < 0) return false

  const entry = at === 0 ? list.shift() : list.splice(at, 1)[0] // shift is far faster
  if (tally) tallyEntry(tally, entry, -1)
  return true
}

/** @param {any} emitter @param {PropertyKey} name @param {any} listener */
function addListener(emitter, name, listener, first = false) {
  checkType(listener, "listener", "function")
  if (!emitter._events) clearEvents(emitter)
  if (emitter._events.newListener) emitter.emit("newListener", name, listener.listener ?? listener)
  const events = emitter._events
  if (!events[name]) {
    events[name] = listener
    emitter._eventsCount++
    return emitter
  }
  const list = typeof events[name] === "function" ? events[name] = [events[name]] : events[name]
  const count = first ? list.unshift(listener) : list.push(listener), tally = tallies.get(list)
  if (tally) tallyEntry(tally, listener, 1)
  if (count > (getMaxListeners(emitter) || Infinity) && !warned.has(list)) {
    warned.add(list)
    process.emitWarning(`Possible EventEmitter memory leak detected. ${count} ${String(name)} ` +
      "listeners added. Use emitter.setMaxListeners() to increase limit")
  }
  return emitter
}

/** @param {any} emitter @param {PropertyKey} name @param {Function} listener */
function wrapOnce(emitter, name, listener) {
  let called = false
  const wrapper = (/** @type {unknown[]} */ ...args) => {
    if (called) return undefined
    called = true
    emitter.removeListener(name, wrapper)
    return listener.apply(emitter, args)
  }
  wrapper.listener = checkType(listener, "listener", "function")
  return wrapper
}

/** @param {any} emitter @param {unknown} error @param {unknown} name @param {unknown[]} args */
function emitRejection(emitter, error, name, args) {
  if (emitter[captureRejectionSymbol]) return emitter[captureRejectionSymbol](error, name, ...args)
  emitter[captures] = false // an error listener that rejects would be called forever
  try {
    return emitter.emit("error", error)
  } finally {
    emitter[captures] = true
  }
}

/** @param {number} n */
function checkLimit(n) {
  if (checkType(n, "n", "number") >= 0) return n
  throw outOfRange("n", ">= 0", n)
}

/** @type {Record<string, Fn>} */
const methods = {
  on(name, listener) { return addListener(this, name, listener) },
  prependListener(name, listener) { return addListener(this, name, listener, true) },
  once(name, listener) {
    this.on(name, wrapOnce(this, name, listener))
    return this
  },
  prependOnceListener(name, listener) {
    this.prependListener(name, wrapOnce(this, name, listener))
    return this
  },
  off(name, listener) {
    checkType(listener, "listener", "function")
    const found = this._events?.[name] ?? []
    /** @type {any[]} */
    const list = typeof found === "function" ? [found] : found
    if (!removeEntry(list, listener)) return this
    if (list.length === 1) this._events[name] = list[0]
    if (list.length === 0) {
      delete this._events[name]
      this._eventsCount--
    }
    if (this._events.removeListener) {
      this.emit("removeListener", name, listener.listener ?? listener)
    }
    return this
  },
  removeAllListeners(...args) {
    const last = "removeListener" // its listeners hear of all the others
    const names = args.length > 0 ? [args[0]]
      : [...Reflect.ownKeys(this._events ?? {}).filter((name) => name !== last), last]
    for (const name of names) {
      for (const f of listListeners(this, name).reverse()) methods.off.call(this, name, f)
    }
    return this
  },
  emit(name, ...args) {
    if (name === "error" && this._events?.[errorMonitor]) this.emit(errorMonitor, ...args)
    const found = this._events?.[name]
    if (!found) {
      if (name !== "error") return false
      throw args[0] instanceof Error ? args[0] : Object.assign(nodeError(Error,
        "ERR_UNHANDLED_ERROR", `Unhandled error. (${inspect(args[0])})`), { context: args[0] })
    }
    const list = typeof found === "function" ? [found] : found.slice()
    for (let i = 0; i < list.length; i++) {
      const result = list[i].apply(this, args)
      if (result && this[captures] && typeof result.then === "function") {
        result.then(undefined,
          (/** @type {unknown} */ error) => nextTick(emitRejection, this, error, name, args))
      }
    }
    return true
  },
  listeners(name) { return listListeners(this, name).map((f) => f.listener ?? f) },
  rawListeners(name) { return listListeners(this, name) },
  listenerCount(name, only) {
    const found = this._events?.[name] ?? []
    /** @type {any[]} */
    const all = typeof found === "function" ? [found] : found
    return (only ? all.filter((f) => f === only || f.listener === only) : all).length
  },
  eventNames() { return Reflect.ownKeys(this._events ?? {}) },
  getMaxListeners() { return getMaxListeners(this) },
  setMaxListeners(n) {
    this._maxListeners = checkLimit(n)
    return this
  },
}

Object.assign(EventEmitter.prototype, methods, { addListener: methods.on,
  removeListener: methods.off, _events: undefined, _eventsCount: 0, _maxListeners: undefined })

/** @type {Fn} */
export const getMaxListeners = (target) => target._maxListeners ?? EventEmitter.defaultMaxListeners

/** @param {number} n @param {any[]} targets */
export function setMaxListeners(n = EventEmitter.defaultMaxListeners, ...targets) {
  if (targets.length === 0) EventEmitter.defaultMaxListeners = checkLimit(n)
  for (const target of targets) methods.setMaxListeners.call(target, n)
}

/** @type {Fn} */
export const listenerCount = (emitter, name) => typeof emitter?.listenerCount === "function"
  ? emitter.listenerCount(name) : getEventListeners(emitter, name).length

/** @param {any} emitter @param {PropertyKey} name */
export function getEventListeners(emitter, name) {
  if (typeof emitter?.listeners === "function") return emitter.listeners(name)
  throw emitter instanceof EventTarget ? unsupported("events.getEventListeners of an EventTarget")
    : wrongType("emitter", "EventEmitter", emitter)
}

/** Returns a function that stops listening. @param {any} to @param {unknown} name @param {Fn} f */
function listen(to, name, f) {
  const emits = typeof to?.on === "function"
  if (!emits && !to?.addEventListener) throw wrongType("emitter", "EventEmitter", to)
  to[emits ? "on" : "addEventListener"](name, f)
  return () => to[emits ? "removeListener" : "removeEventListener"](name, f)
}

/** @param {any} signal */
function checkSignal(signal) {
  if (typeof signal?.aborted !== "boolean") throw wrongType("signal", "AbortSignal", signal)
  return signal
}

/**
 * Listens for an event, errors and a signal. It returns the functions that stop listening.
 * @param {any} emitter @param {unknown} name @param {any} signal @param {Fn} take @param {Fn} fail
 */
function watchEvent(emitter, name, signal, take, fail) {
  if (signal !== undefined && checkSignal(signal).aborted) throw abortError(signal.reason)
  const stops = [listen(emitter, name, (...args) => take(args))]
  if (name !== "error" && emitter.on) stops.push(listen(emitter, "error", fail))
  if (signal) stops.push(listen(signal, "abort", () => fail(abortError(signal.reason))))
  return stops
}

/** @type {Fn} */
export const once = (emitter, name, options = {}) => new Promise((resolve, reject) => {
  /** @param {Fn} settle @returns {Fn} */
  const ending = (settle) => (value) => {
    for (const stop of stops) stop()
    settle(value)
  }
  const stops = watchEvent(emitter, name, checkType(options, "options", "object").signal,
    ending(resolve), ending(reject))
})

/** @param {any} emitter @param {unknown} name @param {any} options */
export function on(emitter, name, options = {}) {
  const { signal, close = [], highWaterMark = Infinity, lowWaterMark = 1 } = options
  /** Each returns the result of a call of next. @type {Queue<() => unknown>} */
  const results = new Queue()
  /** @type {Queue<Fn>} */
  const readers = new Queue()
  let ended = false, paused = false
  const deliver = (/** @type {() => unknown} */ result) =>
    readers.first ? readers.shift()(result()) : results.push(result, 1)
  const end = async () => {
    ended = true
    for (const stop of stops.splice(0)) stop()
    while (readers.first) readers.shift()({ value: undefined, done: true })
    return { value: undefined, done: true }
  }
  const fail = (/** @type {unknown} */ error) => {
    deliver(() => Promise.reject(error))
    end()
  }
  const stops = watchEvent(emitter, name, signal, (value) => {
    deliver(() => ({ value, done: false }))
    if (paused || results.total <= highWaterMark) return
    paused = true
    emitter.pause()
  }, fail)
  for (const closing of close) stops.push(listen(emitter, closing, end))
  return {
    next() {
      if (!results.first) return ended ? end() : new Promise((resolve) => readers.push(resolve))
      const result = results.shift()
      if (paused && results.total < lowWaterMark) {
        paused = false
        emitter.resume()
      }
      return Promise.resolve(result())
    },
    return: end,
    throw: fail,
    [Symbol.asyncIterator]() { return this },
  }
}

/** @param {AbortSignal} signal @param {Fn} listener */
export function addAbortListener(signal, listener) {
  checkType(listener, "listener", "function")
  if (checkSignal(signal).aborted) nextTick(listener)
  else signal.addEventListener("abort", listener, { once: true })
  return { [Symbol.dispose]: () => signal.removeEventListener("abort", listener) }
}

/** Its listeners see the stores of AsyncLocalStorage that its constructor saw. */
export class EventEmitterAsyncResource extends EventEmitter {
  #stores = host.getStores()

  /** @param {unknown[]} args */
  emit(...args) {
    const outer = host.getStores()
    host.setStores(this.#stores)
    try {
      return super.emit(...args)
    } finally {
      host.setStores(outer)
    }
  }

  emitDestroy() {}
}

Object.assign(EventEmitter, { addAbortListener, captureRejections, captureRejectionSymbol,
  defaultMaxListeners, errorMonitor, EventEmitter, EventEmitterAsyncResource, getEventListeners,
  getMaxListeners, init, listenerCount, on, once, setMaxListeners, usingDomains })

Object.setPrototypeOf(process, EventEmitter.prototype) // see lazyEmitter
