// QuickJS has no hook for await. So a bundle that imports this module has its await lowered to
// then, and then carries the stores.
import { bound, frame } from "../host.js"

function carryStores() {
  if (frame.used) return
  frame.used = true
  const then = Promise.prototype.then
  /** @param {any} fulfilled @param {any} rejected */
  Promise.prototype.then = function (fulfilled, rejected) {
    return /** @type {any} */ (then.call(this, bound(fulfilled), bound(rejected)))
  }
}

export class AsyncLocalStorage {
  #default

  /** @param {{ defaultValue?: any, name?: string }} [options] */
  constructor(options) {
    carryStores()
    this.#default = options?.defaultValue
    this.name = options?.name ?? ""
  }

  getStore() {
    return frame.now?.has(this) ? frame.now.get(this) : this.#default
  }

  /**
   * @param {any} store
   * @param {Function} callback
   * @param {any[]} args
   */
  run(store, callback, ...args) {
    return bound(callback, new Map(frame.now).set(this, store))(...args)
  }

  /**
   * @param {Function} callback
   * @param {any[]} args
   */
  exit(callback, ...args) {
    return this.run(undefined, callback, ...args)
  }

  enterWith() {
    throw new Error("asyncLocalStorage.enterWith() is not implemented")
  }

  disable() {
    throw new Error("asyncLocalStorage.disable() is not implemented")
  }

  /** @param {Function} callback */
  static bind(callback) {
    carryStores()
    return bound(callback)
  }

  static snapshot() {
    return AsyncLocalStorage.bind(
      (/** @type {Function} */ callback, /** @type {any[]} */ ...args) => callback(...args))
  }
}

export class AsyncResource {
  #stores = frame.now

  /**
   * @param {Function} callback
   * @param {any} [self]
   * @param {any[]} args
   */
  runInAsyncScope(callback, self, ...args) {
    return bound(callback, this.#stores).apply(self, args)
  }

  /**
   * @param {Function} callback
   * @param {any} [self]
   */
  bind(callback, self) {
    return bound(self === undefined ? callback : callback.bind(self), this.#stores)
  }

  emitDestroy() {
    return this
  }

  /**
   * @param {Function} callback
   * @param {string} [type]
   * @param {any} [self]
   */
  static bind(callback, type, self) {
    return new AsyncResource().bind(callback, self)
  }
}

// As in workerd, the hooks do nothing.
export const asyncWrapProviders = {}
export const createHook = () => ({ enable() { return this }, disable() { return this } })
export const executionAsyncId = () => 0
export const executionAsyncResource = () => ({})
export const triggerAsyncId = () => 0

export default {
  AsyncLocalStorage, AsyncResource, asyncWrapProviders, createHook, executionAsyncId,
  executionAsyncResource, triggerAsyncId,
}
