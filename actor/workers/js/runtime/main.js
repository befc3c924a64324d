// The functions that Go calls. Each of event, settle, resume and timer begins a step.
import "./globals.js"
import { contexts, describeWithCauses, enter, failure, handlers, host, origins,
  Pending, throwLater } from "./host.js"
import "./objects.js"
import "./serve.js"
import { packThrown } from "./values.js"
import "./websocket-upgrade.js"

export { configure, loaded } from "./env.js"
export { failure } from "./host.js"
export { handledLate, unhandled } from "./scope.js"
export { inTransaction } from "./storage.js"
export { timer } from "./timers.js"

const then = Promise.prototype.then

/**
 * @param {number} wait
 * @param {any} thrown
 */
const fail = (wait, thrown) =>
  host.done(wait, false, packThrown(thrown), ...describeWithCauses(thrown), origins.get(thrown))

/** @param {number} wait @param {Pending} pending */
function finishLater(wait, { promise, pack }) {
  promise.then((value) => {
    try {
      host.done(wait, true, pack(value))
    } catch (thrown) {
      fail(wait, thrown)
    }
  }, (thrown) => fail(wait, thrown))
}

/**
 * Runs a handler, and tells Go how it has ended. It passes six arguments at most: to spread a list
 * costs as much as the rest of a short event.
 * @type {import("./border.js").Exports["event"]}
 */
export function event(context, wait, name, a, b, c, d, e, f) {
  try {
    const result = /** @type {Function} */ (handlers[name])(enter(context), a, b, c, d, e, f)
    if (result instanceof Pending) finishLater(wait, result)
    else if (!(result instanceof Promise)) host.done(wait, true, result)
    else then.call(result, (v) => host.done(wait, true, v), (thrown) => fail(wait, thrown))
  } catch (thrown) {
    fail(wait, thrown)
  }
}

/** @type {import("./border.js").Exports["settle"]} */
export function settle(context, operation, ok, result) {
  const { operations } = enter(context)
  const settlers = operations?.get(operation)
  operations?.delete(operation)
  if (ok) settlers?.resolve(result)
  else if (settlers?.adopt) settlers.adopt(throwLater(failure(result[0], result[1], result[2])))
  else settlers?.reject(failure(result[0], result[1], result[2]))
}

/**
 * Runs the continuations whose promises another context has settled.
 * @type {import("./border.js").Exports["resume"]}
 */
export function resume(context, scope) {
  enter(context)
  host.resume(scope)
}

/** @type {import("./border.js").Exports["drop"]} */
export function drop(ended) {
  for (let i = 0; i < ended.length; i++) contexts.delete(ended[i]) // an iterator costs more
}
