// The class Writable.
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { inherit, showState, Stream } from "./node-stream-base.js"
import { streamError, unknownEncoding } from "./node-stream-errors.js"
import { addAbortSignal } from "./node-stream-finished.js"
import { adoptMethods, construct, fail, lifeMethods } from "./node-stream-life.js"
import { disposer } from "./node-stream-readable.js"
import { dropQueue, finishIfDone, flush, WritableState, write } from "./node-stream-write.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** Follows _construct. @param {any} stream */
export function beginWriting(stream) {
  const state = stream._writableState
  if (!state.writing) flush(stream, state)
  finishIfDone(stream, state, false)
}

/** Ends a stream. It returns an error if that comes too late. @param {any} stream */
function end(stream) {
  const state = stream._writableState
  if (!state.ending && !state.errored) {
    state.ending = true
    finishIfDone(stream, state, true)
    state.ended = true
    return undefined
  }
  if (state.finished) return streamError("ERR_STREAM_ALREADY_FINISHED", "end")
  return state.destroyed ? streamError("ERR_STREAM_DESTROYED", "end") : undefined
}

/** The methods that a Duplex has too. @type {Record<string, Fn>} */
export const writeMethods = {
  write(chunk, encoding, callback) {
    if (typeof encoding === "function") return write(this, chunk, null, encoding) === true
    return write(this, chunk, encoding, callback) === true
  },
  end(chunk, encoding, callback) {
    if (typeof chunk === "function") [chunk, encoding, callback] = [null, null, chunk]
    else if (typeof encoding === "function") [encoding, callback] = [null, encoding]
    const state = this._writableState, written = chunk != null && write(this, chunk, encoding)

    if (state.corked) {
      state.corked = 1
      this.uncork()
    }
    const error = (written instanceof Error ? written : end(this)) ?? state.errored

    if (typeof callback !== "function") return this
    if (error || state.finished) nextTick(callback, error || null)
    else state.enders.push(callback)
    return this
  },
  cork() { this._writableState.corked++ },
  uncork() {
    const state = this._writableState
    if (!state.corked) return
    state.corked--
    if (!state.writing) flush(this, state)
  },
  setDefaultEncoding(encoding) {
    if (typeof encoding === "string") encoding = encoding.toLowerCase()
    if (!Buffer.isEncoding(encoding)) throw unknownEncoding(encoding)
    this._writableState.defaultEncoding = encoding
    return this
  },
  destroy(error, callback) {
    const state = this._writableState, waits = state.buffered.length + state.enders.length > 0
    if (waits && !state.destroyed) nextTick(dropQueue, state)
    return lifeMethods.destroy.call(this, error, callback)
  },
  _write(chunk, encoding, done) {
    if (!this._writev) throw streamError("ERR_METHOD_NOT_IMPLEMENTED", "_write()")
    this._writev([{ chunk, encoding }], done)
  },
  _writev: /** @type {any} */ (null),
}

/** Defines the properties that a Duplex has too. @param {object} prototype */
export const showWriteState = (prototype) => showState(prototype, "_writableState", {
  writable: (s) => s.writable !== false && !s.ending && !s.ended && !s.destroyed && !s.errored,
  writableBuffer: (s) => s.getBuffer(),
  writableCorked: (s) => s.corked,
  writableEnded: (s) => s.ending,
  writableFinished: (s) => s.finished,
  writableHighWaterMark: (s) => s.highWaterMark,
  writableLength: (s) => s.length,
  writableNeedDrain: (s) => s.needDrain && !s.destroyed && !s.ending,
  writableObjectMode: (s) => s.objectMode,
}, {
  writable(s, value) { s.writable = Boolean(value) },
})

/** @type {any} */
export const Writable = inherit(Stream, function Writable(options) {
  if (!(this instanceof Writable)) return Reflect.construct(Writable, [options])
  const self = /** @type {any} */ (this)
  self._writableState = new WritableState(options, self)
  adoptMethods(self, options, ["write", "writev", "final", "destroy", "construct"])
  if (options?.signal) addAbortSignal(options.signal, self)
  construct(self, () => beginWriting(self))
  return undefined
}, {
  ...lifeMethods,
  ...writeMethods,
  pipe() { fail(this, streamError("ERR_STREAM_CANNOT_PIPE")) },
  [Symbol.asyncDispose]: disposer("writableFinished"),
})

showWriteState(Writable.prototype)
showState(Writable.prototype, "_writableState", {
  closed: (s) => s.closed,
  destroyed: (s) => s.destroyed,
  errored: (s) => s.errored,
  writableAborted: (s) => Boolean(s.writable !== false && (s.destroyed || s.errored) &&
    !s.finished),
}, {
  destroyed(s, value) { s.destroyed = value },
})

Writable.WritableState = WritableState

// A Duplex inherits from Readable, and is a Writable too.
Object.defineProperty(Writable, Symbol.hasInstance, {
  value(/** @type {any} */ value) {
    return Function.prototype[Symbol.hasInstance].call(this, value) ||
      (this === Writable && value?._writableState instanceof WritableState)
  },
})
