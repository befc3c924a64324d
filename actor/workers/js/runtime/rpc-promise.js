// The results and members of stubs, which can be used before they are awaited.
//
// Pipelining is local: each use waits for its result, and then leaves. So the uses keep their
// order, and go before any later await of that result resumes.
import { disposer } from "./call.js"
import { dispose } from "./language.js"
import { isPromiseMethod, RpcPromise, RpcProperty, RpcStub } from "./rpc-classes.js"
import { copyData } from "./rpc-copy.js"
import { followPath } from "./rpc-path.js"

/**
 * Reads the member at a path, or calls it with args.
 * @typedef {(path: string[], args?: any[]) => Promise<any>} Use
 */

const MAX_PATH = 64

const ignore = () => {}

/**
 * Reports whether a name is no remote member. Logging or cloning a value must call nothing, and
 * libraries such as React keep their own notes on a promise.
 * @param {object} own @param {string | symbol} name
 */
export const isLocal = (own, name) => typeof name === "symbol" || name in Object.prototype ||
  name === "toJSON" || Object.hasOwn(own, name)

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
      if (isPromiseMethod(name)) {
        return (/** @type {any[]} */ ...handlers) =>
          Reflect.apply(Promise.prototype[name], use(path), handlers)
      }
      return isLocal(own, name) ? own[name] : makeProperty(use, [...path, String(name)])
    },
    has: (own, name) => isPromiseMethod(name) || name in own,
  })
}

/** @param {Promise<any>} result @returns {Use} */
const pipeline = (result) => (path, args) => {
  try {
    args = copyData(args)
  } catch (error) {
    return Promise.reject(error)
  }
  return result.then((value) => {
    const found = followPath(value, path, args)
    return args === undefined ? makeDisposable(found) : found
  })
}

/**
 * Gives a part of a result a disposal of its own. A stub then outlives the result.
 * @param {any} part
 */
function makeDisposable(part) {
  if (part instanceof RpcStub) return /** @type {any} */ (part).dup()
  if (typeof part === "object" && part !== null && !(dispose in part)) {
    Reflect.defineProperty(part, dispose, disposer)
  }
  return part
}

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
      if (name === "constructor") return RpcPromise // it is no real promise
      return isLocal(own, name) ? own[name] : findPipelined(result, String(name))
    },
  })
}
