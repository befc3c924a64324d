// Calls to objects, and their results: see call.go.
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { begin, expect, host, nextNumber, ORIGIN, origins, unsupported } from "./host.js"
import { dispose } from "./language.js"
import { pack, packArguments, unpack } from "./values.js"

/** @typedef {{ cls: string, key: string, plain: boolean }} Target plain: the class is a Go class */

/**
 * Makes a call of a kind of wire.go, and returns the content of its result.
 * @param {Target} target
 * @param {string} method the name that Authorize and tail see
 * @param {string} kind
 * @param {import("./border.js").Tree} content
 */
export function call(target, method, kind, content) {
  return begin(host.call, target.cls, target.key, method, kind, content).then(resultOf)
}

/** @template T @param {import("./border.js").Result<T>} result */
export function resultOf(result) {
  if (result[0]) return result[1]
  const thrown = unpack(result[1])
  let error = Object(thrown) === thrown ? thrown : new Error(`${thrown}`)
  if (ORIGIN in error) {
    origins.set(error, error[ORIGIN])
    delete error[ORIGIN]
  } else if (!flags.enhanced_error_serialization) {
    error = reduceError(error)
  }
  throw Object.assign(error, { remote: true })
}

/**
 * Returns an exception as old dates deliver it: a custom name joins the message, and only the
 * properties that the runtime sets remain.
 * @param {any} thrown
 */
function reduceError(thrown) {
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

const disposer = { value() {}, writable: true, configurable: true }

/**
 * Returns the result of a method. It holds no stubs, but programs declare it with `using`.
 * @param {any} tree
 */
export function returned(tree) {
  const value = unpack(tree)
  return Object(value) === value ? Object.defineProperty(value, dispose, disposer) : value
}

/** What a result has before it is awaited. To call or await any part of it throws. @type {any} */
const pipelined = new Proxy(() => {
  throw unsupported("Using the result of a call before it is awaited (pipelining)")
}, { get: (fn, name) => typeof name === "symbol" ? Reflect.get(fn, name) : pipelined })

/** The promise of a call. Its constructor is Promise, or await would take a slower path. */
function Pending() {}
Pending.prototype = Object.create(new Proxy(Object.create(Promise.prototype), {
  get: (plain, name) =>
    typeof name === "symbol" || name === "toJSON" || name in plain ? plain[name] : pipelined,
}), { constructor: { value: Promise, writable: true } })

/**
 * Calls a method. It does without call, whose further promises would double the time.
 * @param {Target} target
 * @param {string} name
 * @param {any[]} args
 */
export function callMethod({ cls, key, plain }, name, args) {
  /** @type {ConstructorParameters<PromiseConstructor>[0]} */
  const start = (resolve, reject) => {
    const number = nextNumber()
    if (!plain) {
      if (host.namesCall(name)) host.call(number, cls, key, name, "m", packArguments(args))
      else host.call(number, cls, key, "call", "n", packArguments([name, ...args]))
    } else if (args.length > 1) {
      throw new TypeError(`${cls} is a Go class, whose methods take one argument; ` +
        `${name} got ${args.length}`)
    } else if (args[0] === undefined) {
      host.call(number, cls, key, name, "p")
    } else {
      host.call(number, cls, key, name, "p", pack(args[0], true, true))
    }
    expect(number, { reject, resolve(result) {
      try {
        resolve(returned(resultOf(result)))
      } catch (thrown) {
        reject(thrown)
      }
    } })
  }
  return Reflect.construct(Promise, [start], Pending)
}
