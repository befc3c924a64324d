// The classes with two sides: Duplex, Transform and PassThrough.
import { nextTick } from "../process.js"
import { getDefaultHighWaterMark, inherit, showState } from "./node-stream-base.js"
import { streamError } from "./node-stream-errors.js"
import { addAbortSignal } from "./node-stream-finished.js"
import { isFunction } from "./node-stream-kinds.js"
import { adoptMethods, construct } from "./node-stream-life.js"
import { ReadableState } from "./node-stream-read.js"
import { beginReading, Readable } from "./node-stream-readable.js"
import { beginWriting, showWriteState, writeMethods } from "./node-stream-writable.js"
import { WritableState } from "./node-stream-write.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @type {any} */
export const Duplex = inherit(Readable, function Duplex(options) {
  if (!(this instanceof Duplex)) return Reflect.construct(Duplex, [options])
  const self = /** @type {any} */ (this)
  self._readableState = new ReadableState(options, self, true)
  self._writableState = new WritableState(options, self, true)
  self.allowHalfOpen = options?.allowHalfOpen !== false
  if (options?.readable === false) {
    Object.assign(self._readableState, { readable: false, ended: true, endEmitted: true })
  }
  if (options?.writable === false) {
    Object.assign(self._writableState,
      { writable: false, ending: true, ended: true, finished: true })
  }

  adoptMethods(self, options, ["read", "write", "writev", "final", "destroy", "construct"])
  if (options?.signal) addAbortSignal(options.signal, self)
  construct(self, () => {
    beginReading(self)
    beginWriting(self)
  })
  return undefined
}, writeMethods)

showWriteState(Duplex.prototype)
showState(Duplex.prototype, "_writableState", {
  destroyed: (s, stream) => s.destroyed && stream._readableState.destroyed,
}, {
  destroyed(s, value, stream) { s.destroyed = stream._readableState.destroyed = value },
})

/** The property with the callback of a write, while it waits for a reader. */
const heldKey = Symbol("held")

/** Calls the callback that waits for a reader. @type {Fn} */
function releaseWriter() {
  const done = this[heldKey]
  this[heldKey] = null
  done?.()
}

/** The _final of a Transform. @type {Fn} */
function endOutput(done) {
  /** @type {Fn} */
  const flushed = (error, chunk) => {
    if (error) return done ? done(error) : this.destroy(error)
    if (chunk != null) this.push(chunk)
    this.push(null)
    return done?.()
  }
  if (isFunction(this._flush) && !this.destroyed) this._flush(flushed)
  else flushed()
}

/** A Transform that may hold no output holds no input either, unless it is told to. @type {Fn} */
function shareZeroMark(options) {
  const mark = options?.highWaterMark ?? options?.readableHighWaterMark ??
    getDefaultHighWaterMark(options?.objectMode)
  if (!options || mark !== 0) return options
  return { ...options, highWaterMark: null, readableHighWaterMark: 0,
    writableHighWaterMark: options.writableHighWaterMark || 0 }
}

/** @type {any} */
export const Transform = inherit(Duplex, function Transform(options) {
  if (!(this instanceof Transform)) return Reflect.construct(Transform, [options])
  const self = /** @type {any} */ (this)
  Duplex.call(self, shareZeroMark(options))
  self._readableState.sync = false
  self[heldKey] = null
  if (isFunction(options?.transform)) self._transform = options.transform
  if (isFunction(options?.flush)) self._flush = options.flush

  // The output also ends if a subclass has its own _final.
  self.on("prefinish", () => self._final === endOutput || endOutput.call(self))
  return undefined
}, {
  _final: endOutput,
  _read: releaseWriter,
  _transform() { throw streamError("ERR_METHOD_NOT_IMPLEMENTED", "_transform()") },
  _write(chunk, encoding, done) {
    const output = this._readableState, before = output.length
    this._transform(chunk, encoding, (/** @type {any} */ error, /** @type {any} */ result) => {
      if (error) return done(error)
      if (result != null) this.push(result)

      if (output.ended) return nextTick(done) // readers see the end before the next input
      const hasRoom = output.length === before || output.length < output.highWaterMark
      if (hasRoom || this._writableState.ended) return done()
      this[heldKey] = done
      return undefined
    })
  },
})

/** @type {any} */
export const PassThrough = inherit(Transform, function PassThrough(options) {
  if (!(this instanceof PassThrough)) return Reflect.construct(PassThrough, [options])
  Transform.call(this, options)
  return undefined
}, {
  _transform(chunk, _, done) { done(null, chunk) },
})

/** Returns two streams, of which each reads what the other writes. @type {Fn} */
export function makePair(Type, options) {
  const pair = [new Type(options), new Type(options)]
  pair.forEach((side, i) => {
    const other = pair[1 - i]
    Object.assign(side, /** @type {Record<string, Fn>} */ ({
      _read: releaseWriter,
      _write(chunk, _, done) {
        if (chunk.length === 0) return nextTick(done)
        other.push(chunk)
        other[heldKey] = done
        return undefined
      },
      _final(done) { other.on("end", done).push(null) },
    }))
  })
  return pair
}

/** @type {Fn} */
export const duplexPair = (options) => makePair(Duplex, options)
