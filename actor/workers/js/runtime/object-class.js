// The classes that ctx.facets takes. They come from ctx.exports and from a loaded Worker.
import { host } from "./host.js"
import { packProps } from "./values.js"

/**
 * @typedef {object} ClassSpec
 * @property {string} name of the export
 * @property {ArrayBuffer | null} props encoded, so that later changes do not reach the facet
 * @property {any} worker the handle of a loaded Worker, or null for the version itself
 */

/** @type {WeakMap<object, ClassSpec>} */
const specs = new WeakMap()

export class DurableObjectClass {
  constructor() {
    throw new TypeError("Illegal constructor")
  }

  get [Symbol.toStringTag]() {
    return "DurableObjectClass"
  }
}

/**
 * Returns a DurableObjectClass.
 * @param {string} name
 * @param {object} [props]
 * @param {unknown} [worker]
 */
export const makeClass = (name, props, worker = null) =>
  markClass(Object.create(DurableObjectClass.prototype), name, props, worker)

/**
 * Lets another value stand for a class, as the bindings of ctx.exports do.
 * @template {object} T
 * @param {T} value
 * @param {string} name
 * @param {object} [props]
 * @param {unknown} [worker]
 */
export function markClass(value, name, props, worker = null) {
  const encoded = props === undefined ? null : host.encodeMessage(packProps(props))
  specs.set(value, { name, props: encoded, worker })
  return value
}

/** Returns what a value stands for, or undefined if it is no class. @param {any} value */
export const describeClass = (value) => specs.get(value)
