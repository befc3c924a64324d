// Copies the arguments of a call that leaves later. Otherwise a loop that reuses one object would
// send its last state each time.
import { Headers } from "./headers.js"
import { isTarget, structuredClone } from "./values.js"

/**
 * Returns a copy of all data in a value. What crosses by reference or is refused stays as it is.
 * @param {any} value @param {Map<object, any>} seen
 * @returns {any}
 */
export function copyData(value, seen = new Map()) {
  if (typeof value !== "object" || value === null || isTarget(value)) return value
  if (seen.has(value)) return seen.get(value)

  const copy = beginCopy(value)
  seen.set(value, copy)
  if (value instanceof Map) {
    for (const [key, item] of value) copy.set(copyData(key, seen), copyData(item, seen))
  } else if (value instanceof Set) {
    for (const item of value) copy.add(copyData(item, seen))
  } else if (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) {
    for (const name of Object.keys(value)) {
      Object.defineProperty(copy, name, { value: copyData(value[name], seen), enumerable: true })
    }
  }
  return copy
}

/** Returns the copy of a value, without its items. @param {any} value @returns {any} */
function beginCopy(value) {
  if (Array.isArray(value)) return new Array(value.length)
  if (Object.getPrototypeOf(value) === Object.prototype) return {}
  if (value instanceof Map) return new Map()
  if (value instanceof Set) return new Set()
  if (value instanceof Headers) return new Headers(value)
  const isMutable = ArrayBuffer.isView(value) || value instanceof ArrayBuffer ||
    value instanceof Date
  return isMutable ? structuredClone(value) : value
}
