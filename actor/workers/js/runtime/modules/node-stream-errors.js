// The errors of node:stream, with Node's codes and texts.
import { inspect } from "../inspect.js"
import { nodeError, wrongType } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const texts = {
  ERR_METHOD_NOT_IMPLEMENTED: "The %s method is not implemented",
  ERR_MULTIPLE_CALLBACK: "Callback called multiple times",
  ERR_STREAM_ALREADY_FINISHED: "Cannot call %s after a stream was finished",
  ERR_STREAM_CANNOT_PIPE: "Cannot pipe, not readable",
  ERR_STREAM_DESTROYED: "Cannot call %s after a stream was destroyed",
  ERR_STREAM_PREMATURE_CLOSE: "Premature close",
  ERR_STREAM_PUSH_AFTER_EOF: "stream.push() after EOF",
  ERR_STREAM_UNSHIFT_AFTER_END_EVENT: "stream.unshift() after end event",
  ERR_STREAM_WRITE_AFTER_END: "write after end",
}

/** @param {keyof typeof texts} code */
export const streamError = (code, method = "") =>
  nodeError(Error, code, texts[code].replace("%s", method))

export const nullChunk = () =>
  nodeError(TypeError, "ERR_STREAM_NULL_VALUES", "May not write null values to stream")

/** @param {unknown} name */
export const unknownEncoding = (name) => nodeError(TypeError, "ERR_UNKNOWN_ENCODING",
  `Unknown encoding: ${typeof name === "string" ? name : inspect(name)}`)

/** @param {string} name */
export const missingArgument = (name) =>
  nodeError(TypeError, "ERR_MISSING_ARGS", `The "${name}" argument must be specified`)

/** @param {unknown} chunk */
export const wrongChunk = (chunk) =>
  wrongType("chunk", "string or an instance of Buffer, TypedArray, or DataView", chunk)

/** @param {string} name @param {unknown} value */
export const wrongOption = (name, value) => nodeError(TypeError, "ERR_INVALID_ARG_VALUE",
  `The property '${name}' is invalid. Received ${inspect(value)}`)

/** @param {string} wanted @param {string} name of a function @param {unknown} value */
export const wrongResult = (wanted, name, value) => nodeError(TypeError, "ERR_INVALID_RETURN_VALUE",
  `Expected ${wanted} to be returned from the "${name}" function but got ` +
  `${wrongType(name, "", value).message.split(" Received ")[1]}.`)

/** @param {any} [options] with the cause, if there is one */
export const aborted = (options) => Object.assign(
  new Error("The operation was aborted", options), { code: "ABORT_ERR", name: "AbortError" })

/** @param {AbortSignal} signal */
export const abortedBy = (signal) => aborted({ cause: signal.reason })

/** Returns one error for a failure and an earlier one. Either may be missing. @type {Fn} */
export function joinErrors(later, earlier) {
  if (!later || !earlier || later === earlier) return later || earlier
  if (!Array.isArray(earlier.errors)) {
    const both = new AggregateError([earlier, later], earlier.message)
    return Object.assign(both, { code: earlier.code })
  }
  earlier.errors.push(later)
  return earlier
}

/** @param {any} signal @param {string} name */
export function checkSignal(signal, name) {
  if (signal === undefined || (signal && typeof signal === "object" && "aborted" in signal)) return
  throw wrongType(name, "AbortSignal", signal)
}

/** @param {unknown} options */
export function checkOptions(options, name = "options") {
  if (options && typeof options === "object" && !Array.isArray(options)) return
  throw wrongType(name, "object", options)
}
