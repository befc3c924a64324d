// The classes that go with `using`, which the bundler lowers.
import { asyncDispose, dispose } from "./language.js"

export class SuppressedError extends Error {
  /**
   * @param {unknown} error
   * @param {unknown} suppressed
   * @param {string} [message]
   */
  constructor(error, suppressed, message = undefined) {
    super(message)
    Object.defineProperties(this, {
      error: { value: error, writable: true, configurable: true },
      suppressed: { value: suppressed, writable: true, configurable: true },
    })
  }
}
SuppressedError.prototype.name = "SuppressedError"

/**
 * Returns what a stack has to run, the last first, and marks it as disposed.
 * @type {(stack: Stack) => (() => unknown)[]}
 */
let drain

class Stack {
  /** @type {(() => unknown)[] | null} */
  #deferred = []

  get disposed() { return this.#deferred === null }

  /** @param {any} resource */
  use(resource) {
    this.#open()
    if (resource == null) return resource
    const fn = (this instanceof AsyncDisposableStack && resource[asyncDispose]) || resource[dispose]
    return this.adopt(resource, fn && (() => fn.call(resource)))
  }

  /**
   * @param {unknown} value
   * @param {(value: unknown) => unknown} fn
   */
  adopt(value, fn) {
    this.defer(typeof fn === "function" ? () => fn(value) : fn)
    return value
  }

  /** @param {() => unknown} fn */
  defer(fn) {
    if (typeof fn !== "function") throw new TypeError("The value cannot be disposed.")
    this.#open().push(fn)
  }

  move() {
    const moved = new (this instanceof DisposableStack ? DisposableStack : AsyncDisposableStack)()
    moved.#deferred = this.#open()
    this.#deferred = null
    return moved
  }

  #open() {
    if (this.#deferred === null) throw new ReferenceError("The stack is disposed already.")
    return this.#deferred
  }

  static {
    drain = (stack) => {
      const deferred = stack.#deferred ?? []
      stack.#deferred = null
      return deferred.reverse()
    }
  }
}

/** @param {unknown[]} errors in the order in which they were thrown */
function throwAll(errors) {
  if (errors.length > 0) throw errors.reduce((old, error) => new SuppressedError(error, old))
}

export class DisposableStack extends Stack {
  dispose() {
    const errors = []
    for (const fn of drain(this)) {
      try {
        fn()
      } catch (error) {
        errors.push(error)
      }
    }
    throwAll(errors)
  }

  [dispose]() { this.dispose() }
}

export class AsyncDisposableStack extends Stack {
  async disposeAsync() {
    const errors = []
    for (const fn of drain(this)) {
      try {
        await fn()
      } catch (error) {
        errors.push(error)
      }
    }
    throwAll(errors)
  }

  [asyncDispose]() { return this.disposeAsync() }
}
