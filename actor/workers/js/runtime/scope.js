// The events of the global scope: uncaught errors and rejections.
import { ErrorEvent, Event, EventTarget, trusted } from "./events.js"
import { describe, report } from "./host.js"
import { process } from "./process.js"
import { badArgument, expose } from "./webidl.js"

/** Holds the listeners of globalThis. */
export const scope = new EventTarget()

for (const name of ["onerror", "onunhandledrejection", "onrejectionhandled"]) {
  Object.defineProperty(scope, name, { get: () => Reflect.get(globalThis, name) })
}

/** The class of globalThis. */
export class ServiceWorkerGlobalScope {
  constructor() {
    throw new TypeError("Illegal constructor")
  }
}
expose(ServiceWorkerGlobalScope)

export class PromiseRejectionEvent extends Event {
  /**
   * @param {string} type
   * @param {{promise: Promise<unknown>, reason?: unknown, cancelable?: boolean}} init
   */
  constructor(type, init) {
    super(type, init)
    this.promise = init.promise
    this.reason = init.reason
  }
}

let dispatching = false

/**
 * Returns false if a listener has cancelled the event. A listener's own errors are only logged,
 * because dispatching them could go on forever.
 * @param {Event} event
 * @param {unknown[]} forProcess the name and arguments of the same event of process
 */
function notifyListeners(event, ...forProcess) {
  if (dispatching) return true
  dispatching = true
  try {
    if (forProcess.length > 0 && process._events) process.emit(...forProcess)
    return scope.dispatchEvent(trusted(event))
  } catch (thrown) {
    report(thrown)
    return true
  } finally {
    dispatching = false
  }
}

/** @param {unknown} error */
export function reportError(error) {
  if (arguments.length < 1) throw badArgument("ServiceWorkerGlobalScope", "reportError", 1, "Value")
  const [name, text] = describe(error)
  const message = `Uncaught ${error instanceof Error ? `${name}: ${text}` : text}`
  if (notifyListeners(new ErrorEvent("error", { message, error, cancelable: true }))) report(error)
}

/** @type {import("./border.js").Exports["unhandled"]} */
export function unhandled(promise, reason) {
  const event =
    new PromiseRejectionEvent("unhandledrejection", { promise, reason, cancelable: true })
  if (notifyListeners(event, "unhandledRejection", reason, promise)) report(reason, "(in promise) ")
}

/** @type {import("./border.js").Exports["handledLate"]} */
export function handledLate(promise) {
  const event = new PromiseRejectionEvent("rejectionhandled", { promise })
  notifyListeners(event, "rejectionHandled", promise)
}
