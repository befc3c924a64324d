// How streams use promises.

export const ignore = () => {}

/**
 * Stands for Promise.resolve(), which a pipe would call several times for each chunk. User code
 * must not get it: a change to its properties would reach every stream.
 */
export const RESOLVED = Promise.resolve()

/**
 * Calls a function of the user, if there is one, and returns the outcome as a promise. That may
 * be RESOLVED.
 * @param {Function | undefined} fn
 * @param {unknown} self
 * @param {...unknown} args
 * @returns {Promise<any>}
 */
export function attempt(fn, self, ...args) {
  try {
    const result = fn && Reflect.apply(fn, self, args)
    return result === undefined ? RESOLVED : Promise.resolve(result)
  } catch (error) {
    return Promise.reject(error)
  }
}

/** @param {string} message */
export const refuse = (message) => Promise.reject(new TypeError(message))

/**
 * Returns a method that an object of the user may have.
 * @param {any} object
 * @param {string} name
 * @returns {Function | undefined}
 */
export function method(object, name) {
  const fn = object?.[name]
  if (fn === undefined || typeof fn === "function") return fn
  throw new TypeError(`Incorrect type for the '${name}' field: the provided value is not of type ` +
    "'function'.")
}

/**
 * @typedef {{promise: Promise<any>, resolve(value?: any): void, reject(error: unknown): void}}
 *   Deferred
 */

/** @returns {Deferred} */
export const defer = () => /** @type {any} */ (Promise).withResolvers()

/**
 * A state that users can await, such as closed or ready. Most never do, so the promise is made at
 * its first use, and its rejection never counts as unhandled.
 */
export class Latch {
  pending = true
  /** @type {{error: unknown} | undefined} */
  #failure
  /** @type {Deferred | undefined} */
  #deferred

  get promise() {
    if (!this.#deferred) {
      this.#deferred = defer()
      if (!this.pending) this.#settle()
    }
    return this.#deferred.promise
  }

  resolve() {
    if (!this.pending) return
    this.pending = false
    this.#settle()
  }

  /**
   * If the latch is settled already, it gets a new promise.
   * @param {unknown} error
   */
  reject(error) {
    if (!this.pending) this.#deferred = undefined
    this.pending = false
    this.#failure = { error }
    this.#settle()
  }

  #settle() {
    if (!this.#failure) return this.#deferred?.resolve()
    this.#deferred?.promise.then(undefined, ignore)
    this.#deferred?.reject(this.#failure.error)
  }
}
