// The engine carries the stores along each continuation: see engine/marks.go.
import { bindStores, bound, host, useStores } from "../host.js"

useStores()

export class AsyncLocalStorage {
  #default

  /** @param {{ defaultValue?: any, name?: string }} [options] */
  constructor(options) {
    this.#default = options?.defaultValue
    this.name = options?.name ?? ""
  }

  getStore() {
    const stores = host.getStores()
    return stores?.has(this) ? stores.get(this) : this.#default
  }

  /**
   * @param {any} store
   * @param {Function} callback
   * @param {any[]} args
   */
  run(store, callback, ...args) {
    return bindStores(callback, new Map(host.getStores()).set(this, store))(...args)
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
    return bound(callback)
  }

  static snapshot() {
    return AsyncLocalStorage.bind(
      (/** @type {Function} */ callback, /** @type {any[]} */ ...args) => callback(...args))
  }
}

export class AsyncResource {
  #stores = host.getStores()

  /**
   * @param {Function} callback
   * @param {any} [self]
   * @param {any[]} args
   */
  runInAsyncScope(callback, self, ...args) {
    return bindStores(callback, this.#stores).apply(self, args)
  }

  /**
   * @param {Function} callback
   * @param {any} [self]
   */
  bind(callback, self) {
    return bindStores(self === undefined ? callback : callback.bind(self), this.#stores)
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
