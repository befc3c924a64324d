// The border to Go. Each step begins with an export of main.js, for one context: an object, or a
// request to the Worker.
import { refusals, stackText } from "./errors.js"
import { DOMException } from "./exception.js"

/** The functions of Go. @type {import("./border.js").Host} */
export const host = /** @type {any} */ (globalThis).__host
delete (/** @type {any} */ (globalThis)).__host

/**
 * @typedef {object} Settlers
 * @property {(value: any) => void} resolve
 * @property {(reason: any) => void} reject
 * @property {(promise: Promise<never>) => void} [adopt] the promise's own resolve, for throwLater
 */

/**
 * What JavaScript keeps of an instance. All of it goes when the instance ends. It is no class,
 * because each request would pay for all the fields.
 * @typedef {object} Context
 * @property {number} number
 * @property {Map<number, Settlers>} [operations] those that Go will settle
 * @property {Map<number, () => void>} [timers]
 * @property {any} [self] the object or RPC entrypoint, once its constructor has returned
 * @property {boolean} [isFacet]
 * @property {(promise: any, isOfProgram?: boolean) => void} [waitUntil] set for a request
 * @property {Map<Promise<unknown>, boolean>} [waiting] the open promises of waitUntil, and whether
 *   the program has passed each
 * @property {Map<number, any>} [readers] the streams of the responses that it is sending
 * @property {import("./websocket-end.js").Table} [sockets]
 * @property {{ disconnect(): void }} [client] set for a request with a signal
 * @property {Set<{ leave(): void }>} [watchers] who must learn that its response has failed
 * @property {(error: any) => void} [onSystemError] hears of errors of the system
 */

/** @type {Map<number, Context>} */
export const contexts = new Map()

/** The context of the step that runs. It has the number 0 while the version loads. */
export let current = /** @type {Context} */ ({ number: 0 })

/**
 * Begins a step.
 * @param {number} number
 */
export function enter(number) {
  let context = contexts.get(number)
  if (context === undefined) contexts.set(number, (context = { number }))
  return (current = context)
}

/** The functions that Go starts as events. Each module adds its own. */
export const handlers = /** @type {import("./border.js").Handlers} */ ({})

/** A handler's result that is packed when it is there. A promise would cost one more job. */
export class Pending {
  /** @param {any} thenable @param {(value: any) => any} pack */
  constructor(thenable, pack) {
    this.promise = Promise.resolve(thenable)
    this.pack = pack
  }
}

let numbers = 0

/** Returns a number that nothing else in the isolate has. */
export const nextNumber = () => ++numbers

/**
 * Begins an operation that Go settles in a later step.
 * @template T @template {unknown[]} A
 * @param {(op: import("./border.js").Op<T>, ...args: A) => void} start @param {NoInfer<A>} args
 * @returns {Promise<T>}
 */
export function begin(start, ...args) {
  return new Promise((resolve, reject) => {
    const number = ++numbers
    start(number, ...args)
    expect(number, { resolve, reject, adopt: resolve })
  })
}

/**
 * @param {number} number of an operation that has begun
 * @param {Settlers} settlers
 */
export function expect(number, settlers) {
  (current.operations ??= new Map()).set(number, settlers)
}

/**
 * Rejects with an error of Go, whose stack then has the functions that await the result. An engine
 * finds them only from within a job, and only after their promise has adopted this one.
 * @param {Error} error
 * @returns {Promise<never>}
 */
export async function throwLater(error) {
  await undefined
  await undefined // the adoption takes a job
  try {
    error.stack = `${error}${`${new Error().stack}`.replace(/.*/, "")}`
  } catch { /* the code's prepareStackTrace has thrown */ }
  throw error
}

/** @type {Record<string, ErrorConstructor>} */
const errorClasses = { Error, TypeError, RangeError, SyntaxError, ReferenceError, URIError }

/**
 * What Go needs to know of exceptions that are errors of the system: see errorOrigin in errors.go.
 * @type {WeakMap<object, string>}
 */
export const origins = new WeakMap()

/**
 * Notes an error of the system that code is about to get.
 * @param {object} error @param {string} origin
 */
export function markOrigin(error, origin) {
  origins.set(error, origin)
  current.onSystemError?.(error)
}

/** The property as which an origin travels to a caller. */
export const ORIGIN = "ringfence:origin"

/** Makes the exception for an error of Go. @type {import("./border.js").Exports["failure"]} */
export function failure(name, message, call) {
  if (call === undefined) {
    if (name === "NotSupportedError" && message.includes(UNSUPPORTED)) warnOnce(message)
    return Object.hasOwn(errorClasses, name)
      ? new errorClasses[name](message)
      : new DOMException(message, name)
  }
  const [app, retryable, overloaded, remote, reset, origin] = call
  const known = Object.hasOwn(errorClasses, app)
  /** @type {any} */
  const error = new errorClasses[known ? app : "Error"](message)
  if (app && !known) error.name = app
  if (retryable) error.retryable = true
  if (overloaded) error.overloaded = true
  if (remote) error.remote = true
  if (reset) error.durableObjectReset = true
  if (origin) markOrigin(error, origin)
  return error
}

/**
 * Returns the name, message and stack of whatever was thrown.
 * @param {any} thrown
 * @returns {[string, string, string]}
 */
export function describe(thrown) {
  try {
    if (thrown instanceof Error) {
      return [String(thrown.name), String(thrown.message), stackText(thrown)]
    }
    return ["Error", typeof thrown === "object" ? JSON.stringify(thrown) : String(thrown), ""]
  } catch {
    return ["Error", "an exception that has no text", ""]
  }
}

/** Begins each cause in a stack for the log. */
const CAUSE = "\n  [cause]: "

/**
 * Is describe for the log: the stack also has the causes. Often only they say what is wrong, as
 * after a failed fetch.
 * @param {any} thrown
 * @returns {[string, string, string]}
 */
export function describeWithCauses(thrown) {
  const described = describe(thrown)
  try {
    for (let depth = 0; depth < 4 && thrown instanceof Error && thrown.cause != null; depth++) {
      const [name, message, stack] = describe(thrown = thrown.cause)
      const text = thrown instanceof Error ? `${name}: ${message}` : `${message}`
      described[2] += `${CAUSE}${text.replaceAll("\n", " ")}\n${stack}`
    }
  } catch {
    // A getter has thrown. The causes so far must do.
  }
  return described
}

/**
 * Logs an error that nobody has caught.
 * @param {any} thrown
 * @param {string} [where]
 */
export function report(thrown, where = "") {
  const [name, message, stack] = describeWithCauses(thrown)
  host.uncaught(`Uncaught ${where}${name}: ${message}`, stack)
}

const UNSUPPORTED = " is not supported by Ringfence"

/** Texts that Go has already got. This only saves time: notices.go decides. @type {Set<string>} */
const warned = new Set()

/**
 * Logs a text once for the version, and lets doctor show it. Put values of the program in double
 * quotes, which hides them from doctor.
 * @param {string} text
 */
export function warnOnce(text) {
  if (warned.has(text)) return
  if (warned.size < 256 && text.length < 1000) warned.add(text)
  host.notice(text, stackText(new Error()))
}

refusals.note = (error) => {
  warnOnce(error.message)
  return error
}

/**
 * Returns the error for a missing feature, and logs it once, because the code may catch it.
 * @param {string} name
 * @param {string} [remedy]
 */
export const unsupported = (name, remedy) =>
  refusals.note(new Error(name + UNSUPPORTED + (remedy ? `; ${remedy}` : "")))

/**
 * Marks a stand-in that only throws, so that deploy warns of it: see cmd/workers/wrangler/probe.js.
 * @template {object} T
 * @param {T} value
 */
export const markRefused = (value) =>
  Object.defineProperty(value, Symbol.for("ringfence.refused"), { value: true })

let storesUsed = false

/** Turns bound on. Only code that imports node:async_hooks pays for it. */
export function useStores() {
  storesUsed = true
}

/**
 * Returns a function that calls fn with the present stores of AsyncLocalStorage. Handlers of
 * promises do not need it: the engine carries their stores.
 * @template T
 * @param {T} fn
 * @returns {T}
 */
export const bound = (fn) => storesUsed ? bindStores(fn, host.getStores()) : fn

/**
 * @template T
 * @param {T} fn
 * @param {Map<object, any> | undefined} stores
 * @returns {T}
 */
export function bindStores(fn, stores) {
  if (typeof fn !== "function") return fn
  /** @this {any} */
  function withStores(/** @type {any[]} */ ...args) {
    const before = host.getStores()
    host.setStores(stores)
    try {
      return /** @type {Function} */ (fn).apply(this, args)
    } finally {
      host.setStores(before)
    }
  }
  return /** @type {any} */ (withStores)
}
