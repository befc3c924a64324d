// Modules of the runtime that load at their first use, so that other Workers do not pay for them.
import { host } from "./host.js"

/** @type {Record<string, any>} */
const loaded = { __proto__: null }

/**
 * Returns the exports of a module. Do not call it from the top level of a module of the runtime:
 * the engine cannot link to a module that is still running.
 * @param {string} path such as "./streams-byob.js" or "node:crypto"
 */
export const load = (path) => loaded[path] ??= host.loadModule(path).all

/**
 * Defines properties that become the exports of a module when they are first read.
 * @param {object} target
 * @param {string} path
 * @param {...string} names
 */
export function defineLazily(target, path, ...names) {
  for (const name of names) {
    /** @param {unknown} value */
    const set = (value) => {
      Reflect.defineProperty(target, name, { value, writable: true, configurable: true })
      return value
    }
    const get = () => set(load(path)[name])
    Object.defineProperty(target, name, { get, set, configurable: true })
  }
}
