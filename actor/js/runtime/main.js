// The functions that Go calls. Each of event, settle and timer begins a step.
import "./globals.js"
import { contexts, describe, enter, failure, handlers, host, report } from "./host.js"
import "./objects.js"
import "./serve.js"
import { packThrown } from "./values.js"
import "./websocket-upgrade.js"

export { configure, loaded } from "./env.js"
export { failure } from "./host.js"
export { inTransaction } from "./storage.js"
export { timer } from "./timers.js"

const then = Promise.prototype.then

/**
 * Runs a handler, and tells Go how it has ended.
 * @param {number} context
 * @param {number} wait
 * @param {string} name
 * @param {any[]} args
 */
export function event(context, wait, name, ...args) {
  const fail = (/** @type {any} */ e) => host.done(wait, false, packThrown(e), ...describe(e))
  try {
    const result = handlers[name](enter(context), ...args)
    if (result instanceof Promise) then.call(result, (v) => host.done(wait, true, v), fail)
    else host.done(wait, true, result)
  } catch (e) {
    fail(e)
  }
}

/**
 * @param {number} context
 * @param {number} operation
 * @param {boolean} ok
 * @param {any} result or the arguments of failure
 */
export function settle(context, operation, ok, result) {
  const { operations } = enter(context)
  const settlers = operations?.get(operation)
  operations?.delete(operation)
  if (ok) settlers?.resolve(result)
  else settlers?.reject(failure(result[0], result[1], result[2]))
}

/** @param {number[]} ended contexts */
export function drop(ended) {
  for (const number of ended) contexts.delete(number)
}

/**
 * @param {Promise<any>} promise
 * @param {any} reason
 */
export function unhandled(promise, reason) {
  report(reason, "(in promise) ")
}
