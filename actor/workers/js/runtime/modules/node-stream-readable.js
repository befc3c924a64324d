// The class Readable. node-stream.js adds the methods that need other classes.
import { nextTick } from "../process.js"
import { ignore, inherit, showState, Stream } from "./node-stream-base.js"
import { aborted, checkOptions, joinErrors, streamError } from "./node-stream-errors.js"
import { addAbortSignal, finished } from "./node-stream-finished.js"
import { isFunction } from "./node-stream-kinds.js"
import { adoptMethods, construct, destroyAny, fail, lifeMethods } from "./node-stream-life.js"
import { pipeMethods } from "./node-stream-pipe.js"
import { announceSoon, fillSoon, push, read, ReadableState, resumeSoon, take, unshift }
  from "./node-stream-read.js"
import { StringDecoder } from "./node-string_decoder.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const emitter = Stream.prototype

/** Follows _construct. @param {any} stream */
export function beginReading(stream) {
  if (stream._readableState.needReadable) fillSoon(stream, stream._readableState)
}

/** A listener for "readable" stops the flow. @param {any} stream @param {ReadableState} state */
function beginListening(stream, state) {
  if (state.endEmitted || state.readableListening) return
  state.readableListening = state.needReadable = true
  state.flowing = state.emittedReadable = false
  if (state.length > 0) announceSoon(stream, state)
  else if (!state.reading) nextTick(() => stream.read(0))
}

/** Chooses the mode anew after a listener for "readable" has gone. @param {any} stream */
function reviewListeners(stream) {
  const state = stream._readableState
  state.readableListening = stream.listenerCount("readable") > 0
  if (state.resumeScheduled && state.paused === false) state.flowing = true
  else if (state.dataListening) stream.resume()
  else if (!state.readableListening) state.flowing = null
}

/** @param {any} stream @param {any} [options] */
async function* readAll(stream, options) {
  let wake = ignore
  /** Undefined while the stream lives, and null after its regular end. @type {unknown} */
  let outcome
  const onReadable = () => wake()
  stream.on("readable", onReadable)
  const stop = finished(stream, { writable: false }, (/** @type {unknown} */ error) => {
    outcome = error ? joinErrors(outcome, error) : null
    wake()
  })

  try {
    for (;;) {
      const chunk = stream.destroyed ? null : stream.read()
      if (chunk !== null) yield chunk
      else if (outcome) throw outcome
      else if (outcome === null) return
      else await new Promise((resolve) => { wake = () => resolve(undefined) })
    }
  } catch (error) {
    outcome = joinErrors(outcome, error)
    throw outcome
  } finally {
    const mayDestroy = outcome || options?.destroyOnReturn !== false
    if (mayDestroy && (outcome === undefined || stream._readableState.autoDestroy)) {
      destroyAny(stream, null)
    } else {
      stream.off("readable", onReadable)
      stop()
    }
  }
}

/** @param {any} source @param {any} [options] */
function iterate(source, options) {
  const stream = isFunction(source.read) ? source : Readable.wrap(source, { objectMode: true })
  return Object.assign(readAll(stream, options), { stream })
}

/** Returns the method for `await using`. @param {string} done a property @returns {Fn} */
export const disposer = (done) => async function () {
  /** @type {unknown} */
  let cause
  if (!this.destroyed) {
    cause = this[done] ? null : aborted()
    this.destroy(cause)
  }
  await new Promise((resolve, reject) => finished(this,
    (/** @type {unknown} */ error) => error && error !== cause ? reject(error) : resolve(null)))
}

/** @type {Record<string | symbol, Fn>} */
const methods = {
  push(chunk, encoding) { return push(this, chunk, encoding) },
  unshift(chunk, encoding) { return unshift(this, chunk, encoding) },
  read(size) { return read(this, size) },
  _read() { throw streamError("ERR_METHOD_NOT_IMPLEMENTED", "_read()") },
  setEncoding(encoding) {
    const state = this._readableState, decoder = new StringDecoder(encoding)
    const text = state.buffer.slice(state.bufferIndex)
      .map((/** @type {unknown} */ chunk) => decoder.write(chunk)).join("")
    Object.assign(state, { decoder, encoding: decoder.encoding, buffer: text ? [text] : [],
      bufferIndex: 0, length: text.length })
    return this
  },
  isPaused() {
    return this._readableState.paused === true || this._readableState.flowing === false
  },
  pause() {
    const state = this._readableState
    if (state.flowing !== false) {
      state.flowing = false
      this.emit("pause")
    }
    state.paused = true
    return this
  },
  resume() {
    const state = this._readableState
    if (!state.flowing) {
      state.flowing = !state.readableListening
      resumeSoon(this, state)
    }
    state.paused = false
    return this
  },
  on(name, listener) {
    emitter.on.call(this, name, listener)
    if (name === "readable") beginListening(this, this._readableState)
    if (name === "data") {
      const state = this._readableState
      state.dataListening = true
      state.readableListening ||= this.listenerCount("readable") > 0
      if (state.flowing !== false) this.resume()
    }
    return this
  },
  removeListener(name, listener) {
    emitter.removeListener.call(this, name, listener)
    if (name === "readable") nextTick(reviewListeners, this)
    if (name === "data" && this.listenerCount(name) === 0) this._readableState.dataListening = false
    return this
  },
  removeAllListeners(...args) {
    emitter.removeAllListeners.apply(this, args)
    if (args[0] === "readable" || args[0] === undefined) nextTick(reviewListeners, this)
    return this
  },
  wrap(old) {
    let paused = false
    old.on("data", (/** @type {unknown} */ chunk) => {
      if (this.push(chunk) || !old.pause) return
      paused = true
      old.pause()
    })
    old.on("end", () => this.push(null))
    old.on("error", (/** @type {unknown} */ error) => fail(this, error))
    old.on("close", () => this.destroy())
    old.on("destroy", () => this.destroy())
    this._read = () => {
      if (!paused || !old.resume) return
      paused = false
      old.resume()
    }

    for (const name of Object.keys(old)) {
      if (this[name] === undefined && isFunction(old[name])) this[name] = old[name].bind(old)
    }
    return this
  },
  iterator(options) {
    if (options !== undefined) checkOptions(options)
    return iterate(this, options)
  },
  [Symbol.asyncIterator]() { return iterate(this) },
  [Symbol.asyncDispose]: disposer("readableEnded"),
}

/** @type {any} */
export const Readable = inherit(Stream, function Readable(options) {
  if (!(this instanceof Readable)) return Reflect.construct(Readable, [options])
  const self = /** @type {any} */ (this)
  self._readableState = new ReadableState(options)
  adoptMethods(self, options, ["read", "destroy", "construct"])
  if (options?.signal) addAbortSignal(options.signal, self)
  construct(self, () => beginReading(self))
  return undefined
}, { ...lifeMethods, ...pipeMethods, ...methods, addListener: methods.on,
  off: methods.removeListener })

showState(Readable.prototype, "_readableState", {
  readable: (s) => s.readable !== false && !s.destroyed && !s.errorEmitted && !s.endEmitted,
  readableAborted: (s) => Boolean(s.readable !== false && (s.destroyed || s.errored) &&
    !s.endEmitted),
  readableBuffer: (s) => s.buffer,
  readableDidRead: (s) => s.dataEmitted,
  readableEncoding: (s) => s.encoding,
  readableEnded: (s) => s.endEmitted,
  readableFlowing: (s) => s.flowing,
  readableHighWaterMark: (s) => s.highWaterMark,
  readableLength: (s) => s.length,
  readableObjectMode: (s) => s.objectMode,
  closed: (s) => s.closed,
  destroyed: (s) => s.destroyed,
  errored: (s) => s.errored,
}, {
  readable(s, value) { s.readable = Boolean(value) },
  readableFlowing(s, value) { s.flowing = value },
  destroyed(s, value) { s.destroyed = value },
})

Object.assign(Readable, { ReadableState, _fromList: take })

/** @type {Fn} */
Readable.wrap = (old, options) => new Readable({
  objectMode: old.readableObjectMode ?? old.objectMode ?? true,
  ...options,
  destroy(/** @type {unknown} */ error, /** @type {Fn} */ done) {
    destroyAny(old, error)
    done(error)
  },
}).wrap(old)
