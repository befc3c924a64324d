// Timers, the microtask queue and the clocks.
import { bound, current, enter, host, nextNumber, report } from "./host.js"
import { reportError } from "./scope.js"

/**
 * @param {string} name
 * @param {any} callback
 */
export function checkCallback(name, callback) {
  if (typeof callback !== "function") {
    throw new TypeError(`Failed to execute '${name}' on 'ServiceWorkerGlobalScope': ` +
      "parameter 1 is not of type 'function'.")
  }
}

/**
 * @param {Function} callback
 * @param {any} delay
 * @param {any[]} args
 * @param {boolean} repeats
 */
export function startTimer(callback, delay, args, repeats, id = nextNumber()) {
  const ms = Number(delay) || 0, run = bound(callback)
  host.setTimer(id, ms, repeats)
  const timers = (current.timers ??= new Map())
  timers.set(id, () => {
    if (repeats) host.setTimer(id, Math.max(ms, 1), true)
    else timers.delete(id)
    run(...args)
  })
  return id
}

/** Begins the step of a timer. @type {import("./border.js").Exports["timer"]} */
export function timer(context, id) {
  try {
    enter(context).timers?.get(id)?.()
  } catch (e) {
    report(e)
  }
}

/**
 * @param {Function} callback
 * @param {number} [delay]
 * @param {any[]} args
 */
export function setTimeout(callback, delay, ...args) {
  checkCallback("setTimeout", callback)
  return startTimer(callback, delay, args, false)
}

/**
 * @param {Function} callback
 * @param {number} [delay]
 * @param {any[]} args
 */
function setInterval(callback, delay, ...args) {
  checkCallback("setInterval", callback)
  return startTimer(callback, delay, args, true)
}

/** @param {any} id */
export function clearTimeout(id) {
  if (current.timers?.delete(Number(id))) host.clearTimer(Number(id))
}

/** @param {() => void} callback */
export function queueMicrotask(callback) {
  checkCallback("queueMicrotask", callback)
  Promise.resolve().then(() => {
    try {
      callback()
    } catch (e) {
      reportError(e)
    }
  })
}

const scheduler = {
  /**
   * @param {number} delay
   * @param {{ signal?: AbortSignal }} [options]
   * @returns {Promise<void>}
   */
  wait(delay, options) {
    return new Promise((resolve, reject) => {
      const signal = options?.signal
      signal?.throwIfAborted()
      const abort = () => {
        clearTimeout(id)
        reject(signal?.reason)
      }
      const id = setTimeout(() => {
        signal?.removeEventListener("abort", abort)
        resolve()
      }, delay)
      signal?.addEventListener("abort", abort, { once: true })
    })
  },
}

export const globals = {
  setTimeout,
  setInterval,
  clearTimeout,
  clearInterval: clearTimeout,
  setImmediate: (/** @type {Function} */ callback, /** @type {any[]} */ ...args) =>
    setTimeout(callback, 0, ...args),
  clearImmediate: clearTimeout,
  queueMicrotask,
  scheduler,
}

/** Makes Date read Go's clock, which is not the engine's in a test with virtual time. */
export function useHostClock() {
  Date.now = () => host.now()
  globalThis.Date = Date.prototype.constructor = new Proxy(Date, {
    construct: (target, args, actual) =>
      Reflect.construct(target, args.length > 0 ? args : [host.now()], actual),
  })
}
