// The beginning and the end of a stream: _construct, errors and _destroy. A Duplex has two states,
// and each of these facts stands in both.
import { nextTick } from "../process.js"
import { captureRejectionSymbol } from "./node-events.js"
import { onlyOnce, Stream } from "./node-stream-base.js"
import { aborted, joinErrors, streamError } from "./node-stream-errors.js"
import { isClientRequest, isDestroyed, isFunction, isSpent } from "./node-stream-kinds.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** The destruction of each stream that must first be constructed. @type {WeakMap<object, Fn>} */
const postponed = new WeakMap()

/** @param {any} stream @param {string} fact */
function note(stream, fact, value = true) {
  if (stream._writableState) stream._writableState[fact] = value
  if (stream._readableState) stream._readableState[fact] = value
}

/** @param {any} stream @param {string} fact */
const holds = (stream, fact) => stream._writableState?.[fact] || stream._readableState?.[fact]

/** Keeps the first error. @param {any} stream @param {unknown} error */
export function noteError(stream, error) {
  if (!error) return
  if (stream._writableState) stream._writableState.errored ||= error
  if (stream._readableState) stream._readableState.errored ||= error
}

/** @param {any} stream @param {unknown} error */
function emitError(stream, error) {
  if (holds(stream, "errorEmitted")) return
  note(stream, "errorEmitted")
  stream.emit("error", error)
}

/** @param {any} stream @param {unknown} error */
function emitLastEvents(stream, error) {
  if (error) emitError(stream, error)
  note(stream, "closeEmitted")
  if (holds(stream, "emitClose")) stream.emit("close")
}

/** @param {any} stream @param {unknown} cause @param {Fn} [callback] */
function release(stream, cause, callback) {
  const done = onlyOnce((error) => {
    noteError(stream, error)
    note(stream, "closed")
    if (typeof callback === "function") callback(error)
    nextTick(emitLastEvents, stream, error)
  })
  try {
    stream._destroy(cause || null, done)
  } catch (error) {
    done(error)
  }
}

/** Destroys a stream, or only reports the error if it has no autoDestroy. @type {Fn} */
export function fail(stream, error, later = false) {
  if (holds(stream, "destroyed")) return
  if (holds(stream, "autoDestroy")) {
    stream.destroy(error)
  } else if (error) {
    noteError(stream, error)
    if (later) nextTick(emitError, stream, error)
    else emitError(stream, error)
  }
}

/** Calls _construct in the next tick. @param {any} stream @param {Fn} begin follows its success */
export function construct(stream, begin) {
  if (!isFunction(stream._construct)) return
  note(stream, "constructed", false)

  let answered = false
  const settle = (/** @type {unknown} */ error) => {
    if (answered) return fail(stream, error ?? streamError("ERR_MULTIPLE_CALLBACK"))
    answered = true
    note(stream, "constructed")
    if (holds(stream, "destroyed")) return postponed.get(stream)?.(error)
    return error ? fail(stream, error, true) : begin()
  }

  nextTick(() => {
    try {
      stream._construct((/** @type {unknown} */ error) => nextTick(settle, error))
    } catch (error) {
      nextTick(settle, error)
    }
  })
}

/** The methods of both Readable and Writable. @type {Record<string | symbol, Fn>} */
export const lifeMethods = {
  destroy(error, callback) {
    if (holds(this, "destroyed")) {
      if (isFunction(callback)) callback()
      return this
    }

    noteError(this, error)
    note(this, "destroyed")
    if ((this._writableState || this._readableState).constructed) release(this, error, callback)
    else postponed.set(this, (late) => release(this, joinErrors(late, error), callback))
    return this
  },
  _destroy(error, done) { done(error) },
  _undestroy() {
    const { _readableState: read, _writableState: write } = this
    const fresh = { constructed: true, closed: false, closeEmitted: false, destroyed: false,
      errored: null, errorEmitted: false }
    if (read) {
      const ended = read.readable === false
      Object.assign(read, fresh, { reading: false, ended, endEmitted: ended })
    }
    if (write) {
      const ended = write.writable === false
      Object.assign(write, fresh,
        { finalCalled: false, prefinished: false, ended, ending: ended, finished: ended })
    }
  },
  [captureRejectionSymbol](error) { this.destroy(error) },
}

/** Streams without destroy that destroyAny has ended. */
const dropped = new WeakSet()

/** Ends any kind of Node's streams. One that is not done gets an AbortError. @type {Fn} */
export function destroyAny(stream, error) {
  if (!stream || isDestroyed(stream) || dropped.has(stream)) return
  if (!error && !isSpent(stream)) error = aborted()

  if (isClientRequest(stream)) stream.abort()
  else if (isClientRequest(stream.req)) stream.req.abort()
  else if (isFunction(stream.destroy)) stream.destroy(error)
  else if (isFunction(stream.close)) stream.close()
  else nextTick(emitOldEnd, stream, error)

  if (!stream.destroyed) dropped.add(stream)
}

/** @param {any} stream @param {unknown} error */
function emitOldEnd(stream, error) {
  if (!error) return stream.emit("close")
  stream.emit("error", error)
  return nextTick(() => stream.emit("close"))
}

/** Takes the options that replace methods, such as read for _read. @type {Fn} */
export function adoptMethods(stream, options, names) {
  for (const name of options ? names : []) {
    if (isFunction(options[name])) stream[`_${name}`] = options[name]
  }
  Stream.call(stream, options)
}
