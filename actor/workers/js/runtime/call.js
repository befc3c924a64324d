// Calls to objects, and their results: see call.go.
import { stackText } from "./errors.js"
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { begin, expect, host, markOrigin, nextNumber, ORIGIN, origins } from "./host.js"
import { dispose } from "./language.js"
import { RpcPromise } from "./rpc-classes.js"
import { disposeNothing, pack, packArguments, unpack } from "./values.js"

/**
 * @typedef {object} Target
 * @property {string} cls empty for a service, whose binding is the key
 * @property {string} key
 * @property {boolean} plain the class is a Go class
 * @property {string} [text] of its ID, if this version may not know the class
 * @property {number} [stub] tells the stubs of one object apart: see call_series.go
 * @property {typeof import("./fetch-exchange.js").ObjectExchange} [Exchange] only for a service
 */

/**
 * Makes a call of a kind of wire.go, and returns the content of its result.
 * @param {Target} target
 * @param {string} method the name that Authorize and tail see
 * @param {string} kind
 * @param {import("./border.js").Tree} content
 */
export function call(target, method, kind, content) {
  return begin(host.call, target.cls, target.key, target.stub ?? 0, method, kind, content)
    .then((result) => resultOf(result, target))
}

/**
 * @template T
 * @param {import("./border.js").Result<T>} result
 * @param {Target} [target] of RPC; an object's own exceptions get its ID
 */
export function resultOf(result, target = undefined) {
  if (result[0]) return result[1]
  const thrown = unpack(result[1])
  let error = Object(thrown) === thrown ? thrown : new Error(`${thrown}`)
  if (ORIGIN in error) {
    if (`${error[ORIGIN]}`.startsWith(RECEIVER)) nameVersions(error)
    else markOrigin(error, error[ORIGIN])
    delete error[ORIGIN]
  } else if (!flags.enhanced_error_serialization) {
    error = reduceError(error)
  } else if (target?.cls && error === thrown && !(error instanceof DOMException)) {
    error.durableObjectId = target.text ?? host.textOfKey(target.cls, target.key)
  }
  throw Object.assign(error, { remote: true })
}

/** Begins the origin of an error of refuseMissing. The receiver's version follows. */
const RECEIVER = "receiver:"

/**
 * Returns the error for a member that this version lacks. The version travels with it, because the
 * caller's table of deployments may be older or newer than the receiver's.
 * @param {string} message
 */
export function refuseMissing(message) {
  const error = new TypeError(message)
  origins.set(error, RECEIVER + host.nameVersion())
  return error
}

/** Adds both versions to an error of refuseMissing, if they differ. @param {any} error */
function nameVersions(error) {
  const caller = host.nameVersion(), receiver = error[ORIGIN].slice(RECEIVER.length)
  if (caller === receiver) return
  const { message } = error
  error.message += ` The caller is ${caller}, and the receiver is ${receiver}.`
  error.stack = stackText(error).replace(message, () => error.message)
}

/**
 * Returns an exception as old dates deliver it: a custom name joins the message, and only the
 * properties that the runtime sets remain.
 * @param {any} thrown
 */
export function reduceError(thrown) {
  if (thrown instanceof DOMException) return thrown
  const { name, message, overloaded } = thrown, type = Object.getPrototypeOf(thrown)
  if (!(thrown instanceof Error)) return new Error(`#<${type.constructor.name}>`)
  const kept = ["stack", "durableObjectReset", overloaded ? "overloaded" : "retryable", "message"]
  for (const key of Object.getOwnPropertyNames(thrown)) {
    if (!kept.includes(key)) Reflect.deleteProperty(thrown, key)
  }
  if (name !== type.name) thrown.message = `${name}: ${message}`
  return thrown
}

export const disposer = { value: disposeNothing, writable: true, configurable: true }

/**
 * Returns the result of a method. Its disposal is that of its stubs.
 * @param {any} tree
 */
export function returned(tree) {
  const value = unpack(tree)
  if (typeof value !== "object" || value === null) return value
  const { receipt } = tree
  return Object.defineProperty(value, dispose,
    receipt ? { ...disposer, value: () => receipt.dispose() } : disposer)
}

/**
 * @typedef {object} Reply the settlers of a method's call
 * @property {typeof receive} resolve
 * @property {(reason: any) => void} reject
 * @property {(value: any) => void} fulfill the promise's own resolve
 * @property {Target} [target]
 */

/** @this {Reply} @param {import("./border.js").Result<any>} result */
function receive(result) {
  try {
    this.fulfill(returned(resultOf(result, this.target)))
  } catch (thrown) {
    this.reject(thrown)
  }
}

/** Where EXECUTOR leaves the settlers of a new promise. @type {Reply | undefined} */
let newest

/** All calls share it, because a closure costs QuickJS as much as the promise. */
const EXECUTOR = [(/** @type {Reply["fulfill"]} */ fulfill, /** @type {any} */ reject) => {
  newest = { resolve: receive, reject, fulfill }
}]

/**
 * Calls a method. The result is a real promise, which is the cheapest, but cannot be called. It
 * does without call, whose further promises would double the time.
 * @param {Target} target
 * @param {string} name
 * @param {any[]} args
 */
export function callMethod(target, name, args) {
  const promise = Reflect.construct(Promise, EXECUTOR, RpcPromise)
  const reply = newest
  if (reply === undefined) return promise // a full stack has rejected it
  newest = undefined // it would keep the result alive
  reply.target = target

  try {
    const { cls, key, stub = 0 } = target // the key of a facet may throw
    const number = nextNumber()
    if (!target.plain) {
      if (host.namesCall(name)) host.call(number, cls, key, stub, name, "m", packArguments(args))
      else host.call(number, cls, key, stub, "call", "n", packArguments([name, ...args]))
    } else if (args.length > 1) {
      throw new TypeError(`${cls} is a Go class, whose methods take one argument; ` +
        `${name} got ${args.length}`)
    } else if (args[0] === undefined) {
      host.call(number, cls, key, stub, name, "p")
    } else {
      host.call(number, cls, key, stub, name, "p", pack(args[0], true, true))
    }
    expect(number, reply)
  } catch (thrown) {
    reply.reject(thrown)
  }
  return promise
}
