// What a value is, and how far a stream has come. These functions also get the streams of packages
// and of node:http, so they go by shape. They return null if a stream does not tell.
import { describeStream } from "./node-stream-watch.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @param {unknown} value */
export const isFunction = (value) => typeof value === "function"

/** @type {Fn} */
export const hasReadSide = (s, strict = false) =>
  Boolean(s) && isFunction(s.pipe) && isFunction(s.on) &&
  (!strict || (isFunction(s.pause) && isFunction(s.resume))) &&
  (!s._writableState || (Boolean(s._readableState) && s._readableState.readable !== false))

/** @type {Fn} */
export const hasWriteSide = (s) => Boolean(s) && isFunction(s.write) && isFunction(s.on) &&
  (!s._readableState || s._writableState?.writable !== false)

/** @type {Fn} */
export const hasBothSides = (s) => Boolean(s) && isFunction(s.pipe) && Boolean(s._readableState) &&
  isFunction(s.on) && isFunction(s.write)

/** @type {Fn} */
export const isNodeStream = (s) => Boolean(s && (s._readableState || s._writableState ||
  (isFunction(s.on) && (isFunction(s.write) || isFunction(s.pipe)))))

/** @type {Fn} */
export const isWebReadable = (s) => Boolean(s) && !isNodeStream(s) && isFunction(s.pipeThrough) &&
  isFunction(s.getReader) && isFunction(s.cancel)

/** @type {Fn} */
export const isWebWritable = (s) =>
  Boolean(s) && !isNodeStream(s) && isFunction(s.getWriter) && isFunction(s.abort)

/** @type {Fn} */
export const isWebPair = (s) => Boolean(s) && !isNodeStream(s) &&
  typeof s.readable === "object" && typeof s.writable === "object"

/** @type {Fn} */
export const isWebStream = (s) => isWebReadable(s) || isWebWritable(s) || isWebPair(s)

/** @type {Fn} */
export const isAsyncIterable = (value) => isFunction(value?.[Symbol.asyncIterator])

/** @type {Fn} */
export const isIterable = (value) => isAsyncIterable(value) || isFunction(value?.[Symbol.iterator])

/** Reports whether a stream is a request of an HTTP client. @type {Fn} */
export const isClientRequest = (s) => Boolean(s?.setHeader) && isFunction(s.abort)

/** @type {Fn} */
export const isDestroyed = (s) => isNodeStream(s)
  ? Boolean(s.destroyed || (s._writableState || s._readableState)?.destroyed) : null

/** @type {Fn} */
export function hasWriteEnded(s) {
  if (!hasWriteSide(s)) return null
  if (s.writableEnded === true) return true
  return s._writableState?.errored ? false : s._writableState?.ended ?? null
}

/** With `almost`, it is enough that only the event is missing. @type {Fn} */
export function hasWriteFinished(s, almost = false) {
  if (!hasWriteSide(s)) return null
  if (s.writableFinished === true) return true
  const state = s._writableState
  if (state?.errored) return false
  if (typeof state?.finished !== "boolean") return null
  return state.finished || (almost && state.ended === true && state.length === 0)
}

/** With `almost`, it is enough that only the event is missing. @type {Fn} */
export function hasReadFinished(s, almost = false) {
  if (!hasReadSide(s)) return null
  const state = s._readableState
  if (state?.errored) return false
  if (typeof state?.endEmitted !== "boolean") return null
  return state.endEmitted || (almost && state.ended === true && state.length === 0)
}

/** @type {Fn} */
export function isReadable(s) {
  if (isWebReadable(s)) return describeStream(s).open
  if (typeof s?.readable !== "boolean") return null
  return !isDestroyed(s) && hasReadSide(s) && s.readable && !hasReadFinished(s)
}

/** @type {Fn} */
export function isWritable(s) {
  if (isWebWritable(s)) return describeStream(s).open
  if (typeof s?.writable !== "boolean") return null
  return !isDestroyed(s) && hasWriteSide(s) && s.writable && !hasWriteEnded(s)
}

/** Reports whether nothing more can pass in either direction. @type {Fn} */
export const isSpent = (s) => isDestroyed(s) || !(isReadable(s) || isWritable(s))

/** @type {Fn} */
export function isClosed(s) {
  if (typeof s.closed === "boolean") return s.closed
  return Boolean(s._writableState?.closed || s._readableState?.closed)
}

/** @type {Fn} */
export const readError = (s) => s.readableErrored || (s._readableState?.errored ?? null)

/** @type {Fn} */
export const writeError = (s) => s.writableErrored || (s._writableState?.errored ?? null)

/** @type {Fn} */
export function isErrored(s) {
  if (isWebReadable(s) || isWebWritable(s)) return describeStream(s).errored
  return Boolean(s && (s.readableErrored ?? s.writableErrored ?? s._readableState?.errorEmitted ??
    s._writableState?.errorEmitted ?? s._readableState?.errored ?? s._writableState?.errored))
}

/** @type {Fn} */
export const isDisturbed = (s) => isWebReadable(s) ? describeStream(s).disturbed
  : Boolean(s && (s.readableDidRead || s.readableAborted))

/** @type {Fn} */
export function willEmitClose(s) {
  const state = s._writableState || s._readableState
  return Boolean(state?.autoDestroy && state.emitClose && state.closed === false)
}
