// node:diagnostics_channel. That of unenv gives tracing channels other names, so subscribers hear
// nothing.
import { report } from "../host.js"
import { checkType } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export class Channel {
  /** @type {Fn[]} */ #subscribers = []
  /** @type {Map<any, Fn | undefined>} */ #stores = new Map()

  /** @param {string | symbol} name */
  constructor(name) { this.name = name }

  get hasSubscribers() { return this.#subscribers.length + this.#stores.size > 0 }

  /** @param {Fn} fn */
  subscribe(fn) { this.#subscribers.push(checkType(fn, "subscription", "function")) }

  /** @param {Fn} fn */
  unsubscribe(fn) {
    const at = this.#subscribers.indexOf(fn)
    if (at >= 0) this.#subscribers.splice(at, 1)
    return at >= 0
  }

  /** @param {unknown} message */
  publish(message) {
    for (const fn of [...this.#subscribers]) {
      try {
        fn(message, this.name)
      } catch (error) {
        report(error)
      }
    }
  }

  /** @param {unknown} store @param {Fn} [transform] */
  bindStore(store, transform) { this.#stores.set(store, transform) }

  /** @param {unknown} store */
  unbindStore(store) { return this.#stores.delete(store) }

  /** @param {unknown} message @param {Fn} fn @param {unknown} [self] @param {unknown[]} args */
  runStores(message, fn, self, ...args) {
    return [...this.#stores].reduce((inner, [store, transform]) =>
      () => store.run(transform ? transform(message) : message, inner), () => {
      this.publish(message)
      return fn.apply(self, args)
    })()
  }
}

const channels = new Map()

/** @param {string | symbol} name @returns {Channel} */
export function channel(name) {
  if (typeof name !== "symbol") checkType(name, "channel", "string")
  if (!channels.has(name)) channels.set(name, new Channel(name))
  return channels.get(name)
}

/** @type {Fn} */
export const hasSubscribers = (name) => channels.get(name)?.hasSubscribers ?? false
/** @type {Fn} */
export const subscribe = (name, fn) => channel(name).subscribe(fn)
/** @type {Fn} */
export const unsubscribe = (name, fn) => channel(name).unsubscribe(fn)

const stages = ["start", "end", "asyncStart", "asyncEnd", "error"]

/** @param {string | Record<string, Channel>} source a name, or the channel of each stage */
export function tracingChannel(source) {
  const all = Object.fromEntries(stages.map((stage) =>
    [stage, typeof source === "string" ? channel(`tracing:${source}:${stage}`) : source[stage]]))
  /** @type {Fn} */
  const noteError = (context, error) => {
    all.error.publish(Object.assign(context, { error }))
    return error
  }
  /** @param {object} context @param {() => unknown} run */
  const trace = (context, run) => all.start.runStores(context, () => {
    try {
      return run()
    } catch (error) {
      throw noteError(context, error)
    } finally {
      all.end.publish(context)
    }
  })
  /** @type {Record<string, Fn>} */
  const methods = {
    subscribe(by) { for (const stage of stages) if (by[stage]) all[stage].subscribe(by[stage]) },
    unsubscribe: (by) => stages.map((s) => !by[s] || all[s].unsubscribe(by[s])).every(Boolean),
    traceSync: (fn, context = {}, self, ...args) =>
      trace(context, () => context.result = fn.apply(self, args)),
    tracePromise: (fn, context = {}, self, ...args) => trace(context, () =>
      Promise.resolve(fn.apply(self, args))
        .then((result) => context.result = result, (error) => { throw noteError(context, error) })
        .finally(() => {
          all.asyncStart.publish(context)
          all.asyncEnd.publish(context)
        })),
    traceCallback(fn, position = -1, context = {}, self, ...args) {
      const callback = checkType(args.at(position), "callback", "function")
      args.splice(position, 1, /** @type {Fn} */ (function (...results) {
        if (results[0]) noteError(context, results[0])
        else context.result = results[1]
        return all.asyncStart.runStores(context, () => {
          try {
            return callback.apply(this, results)
          } finally {
            all.asyncEnd.publish(context)
          }
        })
      }))
      return trace(context, () => fn.apply(self, args))
    },
  }
  return { ...all, ...methods,
    get hasSubscribers() { return stages.some((stage) => all[stage].hasSubscribers) } }
}

export default { Channel, channel, hasSubscribers, subscribe, tracingChannel, unsubscribe }
