// node:util.
import { env, nextTick, process } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { isDeepEqual } from "./node-equal.js"
import { checkType, nodeError, wrongType, wrongValue } from "./node-errors.js"
import { format } from "./node-inspect.js"
import { colors, paint, stripColors } from "./node-inspect-layout.js"
import timers from "./node-timers-promises.js"
import * as own from "./node-util.js"
import { refusedFunction } from "./refused.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export { format, formatWithOptions, inspect } from "./node-inspect.js"
export { MIMEParams, MIMEType } from "./node-mime.js"
export { default as types, isDate, isRegExp } from "./node-util-types.js"
export const { TextDecoder, TextEncoder } = globalThis

const { defineProperties, defineProperty, getOwnPropertyDescriptors, setPrototypeOf } = Object

/** @param {any} original */
export function promisify(original) {
  checkType(original, "original", "function")
  if (original === setTimeout) return timers.setTimeout
  if (original === globalThis.setImmediate) return timers.setImmediate
  /** @type {Fn} */
  let made = function (...args) {
    return new Promise((resolve, reject) => original.call(this, ...args,
      /** @type {Fn} */ ((error, value) => error ? reject(error) : resolve(value))))
  }
  const given = original[promisify.custom]
  if (given) {
    made = checkType(given, "util.promisify.custom", "function")
  } else {
    setPrototypeOf(made, Object.getPrototypeOf(original))
    defineProperties(made, getOwnPropertyDescriptors(original))
  }
  return defineProperty(made, promisify.custom, { value: made, configurable: true })
}
promisify.custom = Symbol.for("nodejs.util.promisify.custom")

/** @param {(...args: unknown[]) => Promise<unknown>} original */
export function callbackify(original) {
  checkType(original, "original", "function")
  /** @type {Fn} */
  const made = function (...args) {
    const callback = checkType(args.pop(), "last argument", "function").bind(this)
    original.apply(this, args).then((value) => nextTick(callback, null, value), (reason) =>
      nextTick(callback, reason || Object.assign(nodeError(Error, "ERR_FALSY_VALUE_REJECTION",
        "Promise was rejected with falsy value"), { reason })))
  }
  return defineProperties(made, { ...getOwnPropertyDescriptors(original),
    name: { value: `${original.name}Callbackified` }, length: { value: original.length + 1 } })
}

/** @param {Function} Type @param {Function} Base */
export function inherits(Type, Base) {
  if (Type == null) throw wrongType("ctor", "function", Type)
  if (Base == null) throw wrongType("superCtor", "function", Base)
  if (Base.prototype === undefined) throw wrongType("superCtor.prototype", "object", undefined)
  defineProperty(Type, "super_", { value: Base, writable: true, configurable: true })
  setPrototypeOf(Type.prototype, Base.prototype)
}

/** @param {Function} fn @param {string} message */
export function deprecate(fn, message) {
  let warned = false
  /** @type {Fn} */
  const deprecated = function (...args) {
    if (!warned && !process.noDeprecation) process.emitWarning(message)
    warned = true
    return new.target ? Reflect.construct(fn, args, new.target) : fn.apply(this, args)
  }
  if (fn.prototype) deprecated.prototype = fn.prototype
  return setPrototypeOf(deprecated, fn)
}

/** Returns a function that logs if NODE_DEBUG names the section. @param {string} section */
export function debuglog(section) {
  const name = `${section}`.toUpperCase()
  const enabled = `${env.NODE_DEBUG ?? ""}`.toUpperCase().split(",").some((pattern) =>
    pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern)
  return Object.assign((/** @type {unknown[]} */ ...args) => {
    if (enabled) console.log(`${name}: ${format(...args)}\n`)
  }, { enabled })
}

/** @param {string | string[]} styles @param {string} text */
export function styleText(styles, text) {
  return [styles].flat().reduceRight((inner, style) => {
    if (style !== "none" && !colors[style]) throw wrongValue("format", style, "must be a style")
    return paint(inner, colors[style])
  }, checkType(text, "text", "string"))
}

/** @param {AbortSignal} signal @param {object} resource */
export async function aborted(signal, resource) {
  if (!(signal instanceof AbortSignal)) throw wrongType("signal", "AbortSignal", signal)
  if (Object(resource) !== resource) throw wrongType("resource", "object", resource)
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve))
}

const assignment = /^[ \t]*(?:export +)?([^\s#=]+)[ \t]*=[ \t]*(?:(["'`])([^]*?)\2|([^#\n]*))/gm

/** @param {string} content of a .env file */
export function parseEnv(content) {
  checkType(content, "content", "string")
  const found = content.replaceAll("\r", "").matchAll(assignment)
  return Object.fromEntries(Array.from(found, ([, name, mark, quoted, bare]) =>
    [name, mark === '"' ? quoted.replaceAll("\\n", "\n") : quoted ?? bare.trim()]))
}

export const {
  _extend, debug, isArray, isBoolean, isBuffer, isDeepStrictEqual, isError, isFunction, isNull,
  isNullOrUndefined, isNumber, isObject, isPrimitive, isString, isSymbol, isUndefined, log,
  stripVTControlCharacters, toUSVString,
} = /** @type {Record<string, Fn>} */ ({
  _extend: (to, from) => typeof from === "object" ? Object.assign(to, from) : to,
  debug: debuglog,
  isArray: Array.isArray,
  isBoolean: (value) => typeof value === "boolean",
  isBuffer: Buffer.isBuffer,
  isDeepStrictEqual: (a, b) => isDeepEqual(a, b, "strict"),
  isError: (value) => value instanceof Error,
  isFunction: (value) => typeof value === "function",
  isNull: (value) => value === null,
  isNullOrUndefined: (value) => value == null,
  isNumber: (value) => typeof value === "number",
  isObject: (value) => typeof value === "object" && value !== null,
  isPrimitive: (value) => Object(value) !== value,
  isString: (value) => typeof value === "string",
  isSymbol: (value) => typeof value === "symbol",
  isUndefined: (value) => value === undefined,
  log(...args) {
    const [, day, month, , time] = new Date().toUTCString().split(" ")
    console.log("%s - %s", `${Number(day)} ${month} ${time}`, format(...args))
  },
  stripVTControlCharacters: (text) => stripColors(checkType(text, "str", "string")),
  toUSVString: (text) => /** @type {any} */ (`${text}`).toWellFormed(),
})

/** @type {Record<string, any>} */
const refused = {}

export const {
  _errnoException, _exceptionWithHostPort, diff, getCallSite, getCallSites, getSystemErrorMap,
  getSystemErrorMessage, getSystemErrorName, parseArgs, transferableAbortController,
  transferableAbortSignal,
} = new Proxy(refused, { get: (_, name) => refusedFunction(`util.${String(name)}`) })

/** @type {Record<string, unknown>} */
const whole = {}
export default whole
Object.assign(whole, own)
delete whole.default
