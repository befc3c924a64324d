// node:assert. A generated message shows both values, without Node's diff.
import { isDeepEqual } from "./node-equal.js"
import { checkType, nodeError, wrongType, wrongValue } from "./node-errors.js"
import { inspect } from "./node-inspect.js"
import { refusedFunction } from "./refused.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @param {unknown} value */
const show = (value) => inspect(value, { depth: 20, sorted: true })

/** @type {Record<string, [claim: string, sign: string]>} */
const wordings = {
  strictEqual: ["to be strictly equal", "!=="],
  notStrictEqual: ["to be strictly unequal", "==="],
  deepStrictEqual: ["to be strictly deep-equal", "!=="],
  notDeepStrictEqual: ["not to be strictly deep-equal", "==="],
  deepEqual: ["to be loosely deep-equal", "!="],
  notDeepEqual: ["not to be loosely deep-equal", "=="],
  partialDeepStrictEqual: ["to be partially and strictly deep-equal", "does not contain"],
}

/** @param {any} options */
function describeFailure({ actual, expected, operator }) {
  const [claim, sign = operator] = wordings[operator] ?? []
  const values = `${show(actual)} ${sign} ${show(expected)}`
  return claim ? `Expected values ${claim}:\n\n${values}\n` : values
}

export class AssertionError extends Error {
  /** @param {any} options */
  constructor(options) {
    super(String(checkType(options, "options", "object").message ?? describeFailure(options)))
    this.generatedMessage = options.message == null
    this.code = "ERR_ASSERTION"
    this.actual = options.actual
    this.expected = options.expected
    this.operator = options.operator
  }

  toString() { return `${this.name} [${this.code}]: ${this.message}` }
}
Object.defineProperty(AssertionError.prototype, "name",
  { value: "AssertionError", writable: true, configurable: true })

/**
 * @param {string} operator @param {unknown} actual @param {unknown} expected
 * @param {unknown} message the caller's @param {string} [generated]
 */
function makeFailure(operator, actual, expected, message, generated) {
  if (message instanceof Error) return message
  const error = new AssertionError({ operator, actual, expected, message: message ?? generated })
  return Object.assign(error, { generatedMessage: message == null })
}

/** @param {string} operator @param {Fn} holds @returns {Fn} */
const comparing = (operator, holds) => (...args) => {
  if (args.length < 2) {
    throw nodeError(TypeError, "ERR_MISSING_ARGS",
      'The "actual" and "expected" arguments must be specified')
  }
  if (!holds(args[0], args[1])) throw makeFailure(operator, args[0], args[1], args[2])
}

/** @param {string} operator @param {import("./node-equal.js").Mode} mode */
const comparingDeeply = (operator, mode) =>
  comparing(operator, (a, b) => isDeepEqual(a, b, mode) !== operator.startsWith("not"))

/** @type {Fn} */
const isLooselyEqual = (a, b) => a == b || Object.is(a, b) // eslint-disable-line eqeqeq

export const equal = comparing("==", isLooselyEqual)
export const notEqual = comparing("!=", (a, b) => !isLooselyEqual(a, b))
export const strictEqual = comparing("strictEqual", Object.is)
export const notStrictEqual = comparing("notStrictEqual", (a, b) => !Object.is(a, b))
export const deepEqual = comparingDeeply("deepEqual", "loose")
export const notDeepEqual = comparingDeeply("notDeepEqual", "loose")
export const deepStrictEqual = comparingDeeply("deepStrictEqual", "strict")
export const notDeepStrictEqual = comparingDeeply("notDeepStrictEqual", "strict")
export const partialDeepStrictEqual = comparingDeeply("partialDeepStrictEqual", "partial")

/** @param {unknown} value @param {unknown} [message] */
export function ok(value, message) {
  if (!value) throw makeFailure("==", value, true, message)
}

/** @param {any[]} args a message, or the deprecated actual, expected, message and operator */
export function fail(...args) {
  throw args.length > 1 ? makeFailure(args[3] ?? "!=", args[0], args[1], args[2])
    : makeFailure("fail", undefined, undefined, args[0], "Failed")
}

/** @param {any} value */
export function ifError(value) {
  if (value == null) return
  throw makeFailure("ifError", value, null,
    `ifError got unwanted exception: ${value.message || show(value)}`)
}

/** @param {string} operator @param {boolean} wanted @returns {Fn} */
const matching = (operator, wanted) => (text, pattern, message) => {
  if (!(pattern instanceof RegExp)) throw wrongType("regexp", "RegExp", pattern)
  if (typeof text === "string" && pattern.test(text) === wanted) return
  throw makeFailure(operator, text, pattern, message,
    `The input ${wanted ? "did not" : "was expected to not"} match the regular expression ` +
    `${pattern}. Input:\n\n${show(text)}\n`)
}

export const match = matching("match", true), doesNotMatch = matching("doesNotMatch", false)

/** @param {any} error @param {any} expected a pattern, a class, a function or properties */
function isExpected(error, expected) {
  if (expected instanceof RegExp) return expected.test(String(error))
  if (typeof expected === "function") {
    if (expected.prototype && error instanceof expected) return true
    const isClass = expected === Error || expected.prototype instanceof Error
    return !isClass && expected.call({}, error) === true
  }
  const keys = Object.keys(checkType(expected, "error", "object"))
  if (expected instanceof Error) keys.push("name", "message")
  if (keys.length === 0) throw wrongValue("error", expected, "may not be an empty object")
  return Object(error) === error && keys.every((key) =>
    typeof error[key] === "string" && expected[key] instanceof RegExp
      ? expected[key].test(error[key])
      : key in error && isDeepEqual(error[key], expected[key], "strict"))
}

/** Returns the exception in an array, which is empty without one. @param {Function} fn */
function catchException(fn) {
  checkType(fn, "fn", "function")
  try {
    fn()
    return []
  } catch (error) {
    return [error]
  }
}

/** Like catchException. @param {any} source a promise, or a function that returns one */
function catchRejection(source) {
  const promise = typeof source === "function" ? source() : source
  if (typeof promise?.then !== "function") {
    throw promise === source ? wrongType("promiseFn", "function or an instance of Promise", source)
      : nodeError(TypeError, "ERR_INVALID_RETURN_VALUE", '"promiseFn" must return a Promise')
  }
  return Promise.resolve(promise).then(() => [], (error) => [error])
}

/** @param {string} operator @param {any[]} caught @param {any[]} args */
function checkCaught(operator, caught, args) {
  const [expected, message] = typeof args[0] === "string" ? [undefined, args[0]] : args
  const [error] = caught, noun = /throw/i.test(operator) ? "exception" : "rejection"
  const end = message ? `: ${message}` : "."
  if (operator.startsWith("doesNot")) {
    if (caught.length === 0) return
    if (expected && !isExpected(error, expected)) throw error
    throw makeFailure(operator, error, expected,
      `Got unwanted ${noun}${end}\nActual message: "${error?.message}"`)
  }
  if (caught.length === 0) {
    throw makeFailure(operator, undefined, expected,
      `Missing expected ${noun}${expected?.name ? ` (${expected.name})` : ""}${end}`)
  }
  if (expected == null || isExpected(error, expected)) return
  throw makeFailure(operator, error, expected, message,
    `Expected the ${noun} to match ${show(expected)}. Received:\n\n${show(error)}\n`)
}

/** @type {Fn} */
export const throws = (fn, ...args) => checkCaught("throws", catchException(fn), args)
/** @type {Fn} */
export const doesNotThrow = (fn, ...args) => checkCaught("doesNotThrow", catchException(fn), args)
/** @type {(...args: any[]) => Promise<void>} */
export const rejects = async (fn, ...args) => checkCaught("rejects", await catchRejection(fn), args)
/** @type {(...args: any[]) => Promise<void>} */
export const doesNotReject = async (fn, ...args) =>
  checkCaught("doesNotReject", await catchRejection(fn), args)

export const CallTracker = refusedFunction("assert.CallTracker")

/** @type {any} */
export const strict = ok.bind(null)

export default Object.assign(ok, { AssertionError, CallTracker, deepEqual, deepStrictEqual,
  doesNotMatch, doesNotReject, doesNotThrow, equal, fail, ifError, match, notDeepEqual,
  notDeepStrictEqual, notEqual, notStrictEqual, ok, partialDeepStrictEqual, rejects, strict,
  strictEqual, throws })

Object.assign(strict, ok, { equal: strictEqual, notEqual: notStrictEqual,
  deepEqual: deepStrictEqual, notDeepEqual: notDeepStrictEqual })
