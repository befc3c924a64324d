// Node's timers, which return objects. They are the globals under enable_nodejs_global_timers.
import { bound, nextNumber } from "./host.js"
import { dispose } from "./language.js"
import { checkCallback, clearTimeout, startTimer } from "./timers.js"

/** As in workerd, unref changes only the result of hasRef. */
class Timeout {
  #id = nextNumber()
  #referenced = true
  #start

  /** @param {Function} callback @param {unknown} delay @param {unknown[]} args */
  constructor(callback, delay, args, repeats = false) {
    const run = bound(callback.bind(this))
    this.#start = () => startTimer(run, delay, args, repeats, this.#id)
    this.#start()
  }

  ref() {
    this.#referenced = true
    return this
  }

  unref() {
    this.#referenced = false
    return this
  }

  hasRef() { return this.#referenced }

  /** Takes a new ID, because Go may already have queued the callback of the old one. */
  refresh() {
    clearTimeout(this.#id)
    this.#id = nextNumber()
    this.#start()
    return this
  }

  close() {
    clearTimeout(this.#id)
    return this
  }

  [dispose]() { this.close() }
  [Symbol.toPrimitive]() { return this.#id }
}

class Immediate extends Timeout {}

/** @param {Function} callback @param {number} [delay] @param {unknown[]} args */
export function setTimeout(callback, delay, ...args) {
  checkCallback("setTimeout", callback)
  return new Timeout(callback, delay, args)
}

/** @param {Function} callback @param {number} [delay] @param {unknown[]} args */
export function setInterval(callback, delay, ...args) {
  checkCallback("setInterval", callback)
  return new Timeout(callback, delay, args, true)
}

/** @param {Function} callback @param {unknown[]} args */
export function setImmediate(callback, ...args) {
  checkCallback("setImmediate", callback)
  return new Immediate(callback, 0, args)
}

export const timerObjects = {
  setTimeout, setInterval, setImmediate,
  clearTimeout, clearInterval: clearTimeout, clearImmediate: clearTimeout,
}
