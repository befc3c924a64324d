// The base class of hashes, ciphers and zlib's streams. Most are never used as streams, so the
// class inherits from the Transform of node:stream only when a method of that one is first needed,
// and an instance gets its states at their first use.
import { load } from "../lazy.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const optionsKey = Symbol("options")

/** @param {any} on @param {PropertyKey} name @param {unknown} value */
const define = (on, name, value) =>
  Object.defineProperty(on, name, { value, writable: true, enumerable: true, configurable: true })

/** @type {any} */
export const Transform = /** @type {Fn} */ (function Transform(options) {
  if (options) Object.defineProperty(this, optionsKey, { value: options })
})

let inherits = false

/**
 * Chooses the base class. The first choice stays, because instances may have its states.
 * @param {any} Base
 */
export function inheritTransform(Base) {
  if (inherits) return
  inherits = true
  Object.setPrototypeOf(Transform.prototype, Base.prototype)
  for (const name of ["_readableState", "_writableState", "allowHalfOpen"]) {
    Object.defineProperty(Transform.prototype, name, {
      configurable: true,
      get() {
        if (Object.hasOwn(this, "constructor")) return undefined // a prototype has no state
        // To zlib, the option flush is a number, which the base class ignores.
        Base.call(this, this[optionsKey])
        return this[name]
      },
      set(value) { define(this, name, value) },
    })
  }
}

function loadBase() {
  inheritTransform(load("./modules/node-stream.js").Transform)
  return Transform.prototype
}

// This stands in for the base class until then. Promises ask every value for "then".
Object.setPrototypeOf(Transform.prototype, new Proxy({}, {
  get: (_, name, self) => name === "then" ? undefined : Reflect.get(loadBase(), name, self),
  has: (_, name) => name in loadBase(),
  getPrototypeOf: () => Object.getPrototypeOf(loadBase()),
}))
