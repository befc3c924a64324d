// The errors of Node's modules, and the checks of arguments that throw them.
import { inspect } from "../inspect.js"

/** @typedef {(this: any, ...args: any[]) => any} Fn It checks its arguments at run time. */

/** @param {ErrorConstructor} type @param {string} code @param {string} message */
export const nodeError = (type, code, message) => Object.assign(new type(message), { code })

/** @param {any} value */
function describeValue(value) {
  if (value == null) return `${value}`
  if (typeof value === "function") return `function ${value.name}`
  if (typeof value === "object") return `an instance of ${value.constructor?.name ?? "Object"}`
  const long = typeof value === "string" && value.length > 28
  return `type ${typeof value} (${inspect(long ? `${value.slice(0, 25)}...` : value)})`
}

/** @param {string} name @param {string} type @param {unknown[]} got the value, if known */
export const wrongType = (name, type, ...got) => nodeError(TypeError, "ERR_INVALID_ARG_TYPE",
  `The "${name}" ${name.includes(".") ? "property" : "argument"} must be ` +
  `${/^[A-Z]/.test(type) ? "an instance of" : "of type"} ${type}.` +
  (got.length > 0 ? ` Received ${describeValue(got[0])}` : ""))

/** @param {string} name @param {unknown} value */
export const wrongValue = (name, value, reason = "is invalid") => nodeError(TypeError,
  "ERR_INVALID_ARG_VALUE", `The argument '${name}' ${reason}. Received ${inspect(value)}`)

/** @param {string} name @param {string} range @param {unknown} value */
export const outOfRange = (name, range, value) => nodeError(RangeError, "ERR_OUT_OF_RANGE",
  `The value of "${name}" is out of range. It must be ${range}. Received ${inspect(value)}`)

/** @param {unknown} [cause] */
export const abortError = (cause) => Object.assign(
  new Error("The operation was aborted", { cause }), { name: "AbortError", code: "ABORT_ERR" })

/** Returns the value. @param {any} value @param {string} name @param {string} type of typeof */
export function checkType(value, name, type) {
  if (typeof value !== type || value === null) throw wrongType(name, type, value)
  return value
}

/** @param {unknown} n @param {string} name @param {number} min @param {number} max */
export function integer(n, name, min, max) {
  if (typeof n !== "number") throw wrongType(name, "number", n)
  if (!Number.isInteger(n)) throw outOfRange(name, "an integer", n)
  if (n < min || n > max) throw outOfRange(name, `>= ${min} && <= ${max}`, n)
  return n
}
