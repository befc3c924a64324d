// The results and members of stubs, which can be used before they are awaited.
//
// Pipelining is local: each use waits for its result, and then leaves. So the uses keep their order,
// and go before any later await of that result resumes.
import { dispose } from "./language.js"
import { RpcPromise, RpcProperty } from "./rpc-classes.js"
import { followPath } from "./rpc-path.js"

/**
 * Reads the member at a path, or calls it with args.
 * @typedef {(path: string[], args?: any[]) => Promise<any>} Use
 */

const MAX_PATH = 64

const ignore = () => {}

/** Logging, awaiting or cloning a value must call nothing. @param {string | symbol} name */
export const isLocalName = (name) =>
  typeof name === "symbol" || name in Object.prototype || name === "toJSON"

/** @param {string | symbol} name @returns {name is "then" | "catch" | "finally"} */
const isPromiseMethod = (name) => name === "then" || name === "catch" || name === "finally"

/**
 * Returns a function of a class, without the own properties that would hide remote members.
 * @param {Function} call @param {Function} Class
 */
export function makeCallable(call, Class) {
  Reflect.deleteProperty(call, "name")
  Reflect.deleteProperty(call, "length")
  return Object.setPrototypeOf(call, Class.prototype)
}

/** Returns a member of a stub or of a result. @param {Use} use @param {string[]} path */
export function makeProperty(use, path) {
  if (path.length > MAX_PATH) throw new TypeError("The path of an RPC member is too deep.")
  const call = (/** @type {any[]} */ ...args) => makePromise(use(path, args))
  return new Proxy(makeCallable(call, RpcProperty), {
    /** @returns {any} */
    get(own, name) {
      if (isPromiseMethod(name)) return (/** @type {any[]} */ ...f) => use(path)[name](...f)
      if (isLocalName(name)) return own[name]
      return makeProperty(use, [...path, /** @type {string} */ (name)])
    },
  })
}

/** @param {Promise<any>} result @returns {Use} */
const pipeline = (result) => (path, args) => result.then((value) => followPath(value, path, args))

/** Returns a member of a result. @param {Promise<any>} result @param {string} name */
export const findPipelined = (result, name) => makeProperty(pipeline(result), [name])

/** @param {Promise<any>} result */
export function disposeResult(result) {
  result.then((value) => value?.[dispose]?.(), ignore)
}

/** Returns a result that can be awaited, called or searched. @param {Promise<any>} result */
export function makePromise(result) {
  const call = (/** @type {any[]} */ ...args) => makePromise(pipeline(result)([], args))
  return new Proxy(makeCallable(call, RpcPromise), {
    /** @returns {any} */
    get(own, name) {
      if (isPromiseMethod(name)) return result[name].bind(result)
      if (name === dispose) return () => disposeResult(result)
      if (name === "constructor") return RpcPromise
      return isLocalName(name) ? own[name] : findPipelined(result, /** @type {string} */ (name))
    },
  })
}
