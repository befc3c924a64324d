// What a bundle in the format of service workers gets at its end. service_worker.go calls the
// function before the bundle's first line; imports and functions are hoisted.
import { env as __ringfenceEnv } from "cloudflare:workers"

/** The handlers of the events that have listeners. @type {Record<string, Function>} */
var __ringfenceHandlers // eslint-disable-line no-var -- it must exist before this line runs
export { __ringfenceHandlers as default }

/** @param {string[]} assigned the variables that the code may use without declaring them */
function __ringfenceStart(assigned) { // eslint-disable-line no-unused-vars
  const scope = /** @type {any} */ (globalThis)
  const { Error, Event, Map, Object, Promise, Set, TypeError } = scope // the bundle may hide them
  const define = (/** @type {string} */ name, /** @type {unknown} */ value) =>
    Object.defineProperty(scope, name, { value, writable: true, configurable: true })

  for (const name of Object.keys(__ringfenceEnv)) {
    Object.defineProperty(scope, name, { configurable: true, get: () => __ringfenceEnv[name],
      set: (/** @type {unknown} */ value) => define(name, value) })
  }
  // A script creates a variable by assigning to it, but a module throws.
  for (const name of assigned) if (!(name in scope)) define(name, undefined)

  class ExtendableEvent extends Event {
    #ctx

    /** @param {string} type @param {any} ctx */
    constructor(type, ctx) {
      super(type)
      this.#ctx = ctx
    }

    /** @param {unknown} promise */
    waitUntil(promise) {
      this.#ctx.waitUntil(promise)
    }

    passThroughOnException() {
      this.#ctx.passThroughOnException()
    }
  }

  const responses = new scope.WeakMap()

  class FetchEvent extends ExtendableEvent {
    /** @param {unknown} response */
    respondWith(response) {
      if (responses.has(this)) {
        throw new scope.DOMException("FetchEvent.respondWith() has already been called; it can " +
          "only be called once.", "InvalidStateError")
      }
      responses.set(this, Promise.resolve(response))
    }
  }

  class ScheduledEvent extends ExtendableEvent {}

  /** @type {Map<string, Set<any>>} */
  const listeners = new Map()

  /** Returns what the listeners have returned. @param {any} event */
  function notify(event) {
    const results = []
    for (const listener of [...listeners.get(event.type) ?? []]) {
      if (typeof listener === "function") results.push(listener.call(scope, event))
      else results.push(listener.handleEvent(event))
      if (responses.has(event)) break
    }
    return results
  }

  /** @param {any} event @param {any} from @param {string[]} names */
  function lend(event, from, ...names) {
    for (const name of names) {
      event[name] = typeof from[name] === "function" ? from[name].bind(from) : from[name]
    }
    return event
  }

  /** @type {Record<string, (subject: any, env: unknown, ctx: unknown) => unknown>} */
  const handlers = {
    fetch(request, _, ctx) {
      const event = Object.assign(new FetchEvent("fetch", ctx), { request })
      notify(event)
      if (responses.has(event)) return responses.get(event)
      throw new Error("No listener has called respondWith, and there is no origin behind a Worker.")
    },
    scheduled: (controller, _, ctx) => notify(lend(new ScheduledEvent("scheduled", ctx), controller,
      "scheduledTime", "cron", "noRetry")),
    queue: (batch, _, ctx) => notify(lend(new ExtendableEvent("queue", ctx), batch,
      "queue", "messages", "ackAll", "retryAll")),
    email(message, _, ctx) {
      const event = Object.assign(new ExtendableEvent("email", ctx), message, { message })
      return Promise.all(notify(event)) // a listener that fails later must not lose the message
    },
    // Ringfence never calls this. A deployment warns of it.
    tail() {},
  }

  const { addEventListener, removeEventListener } = scope
  __ringfenceHandlers = {}
  define("addEventListener", (/** @type {string} */ type, /** @type {any[]} */ ...rest) => {
    if (!Object.hasOwn(handlers, type)) return addEventListener(type, ...rest)
    if (typeof (rest[0]?.handleEvent ?? rest[0]) !== "function") {
      throw new TypeError(`The listener for the event ${type} is not a function.`)
    }
    __ringfenceHandlers[type] = handlers[type]
    listeners.set(type, (listeners.get(type) ?? new Set()).add(rest[0]))
  })
  define("removeEventListener", (/** @type {string} */ type, /** @type {any[]} */ ...rest) => {
    if (!listeners.get(type)?.delete(rest[0])) removeEventListener(type, ...rest)
  })
  for (const type of [ExtendableEvent, FetchEvent, ScheduledEvent]) define(type.name, type)
}
