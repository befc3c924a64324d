// What the classes of the Web APIs have in common.

/** Passed to the constructors that users must not call. */
export const INTERNAL = Symbol("internal")

/** @param {unknown} key the first argument of such a constructor */
export function internalOnly(key) {
  if (key !== INTERNAL) throw new TypeError("Illegal constructor")
}

/**
 * Gives classes the looks of built-in ones: a tag for toString, and members that for-in lists.
 * @param {...Function} classes
 */
export function expose(...classes) {
  for (const { name, prototype } of classes) {
    for (const key of Object.getOwnPropertyNames(prototype)) {
      if (key !== "constructor") Object.defineProperty(prototype, key, { enumerable: true })
    }
    Object.defineProperty(prototype, Symbol.toStringTag, { value: name, configurable: true })
  }
}

/**
 * Defines constants on a class and on its instances.
 * @param {Function} type
 * @param {Record<string, number>} values
 */
export function constants(type, values) {
  for (const name in values) {
    const property = { value: values[name], enumerable: true }
    Object.defineProperty(type, name, property)
    Object.defineProperty(type.prototype, name, property)
  }
}

/**
 * Returns the error for an argument that is missing or of the wrong type.
 * @param {string} owner the class
 * @param {string} method "" for the constructor
 * @param {number} position from 1
 * @param {string} type
 */
export function badArgument(owner, method, position, type) {
  const what = method
    ? `execute '${method}' on '${owner}':`
    : `construct '${owner}': constructor`
  return new TypeError(`Failed to ${what} parameter ${position} is not of type '${type}'.`)
}

/**
 * Converts to a string without halves of surrogate pairs.
 * @param {unknown} value
 * @returns {string}
 */
export const wellFormed = (value) =>
  /** @type {any} */ (typeof value === "string" ? value : `${value}`).toWellFormed()

/**
 * @param {unknown} value
 * @returns {value is Record<PropertyKey, any>}
 */
export const isObject = (value) =>
  typeof value === "object" ? value !== null : typeof value === "function"
