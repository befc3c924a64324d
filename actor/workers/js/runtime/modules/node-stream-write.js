// The writing side of a stream: its queue, the calls of _write and _final, and the callbacks.
//
// Programs depend on the tick in which Node emits each event. TestStreamsAnswerAsNodeDoes compares
// that on random programs; run it after any change here.
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { ignore, SideState, viewAsBuffer } from "./node-stream-base.js"
import { nullChunk, streamError, unknownEncoding, wrongChunk } from "./node-stream-errors.js"
import { fail, noteError } from "./node-stream-life.js"

/** @typedef {import("./node-errors.js").Fn} Fn */
/** @typedef {{chunk: any, encoding: unknown, callback: Fn}} Write */

export class WritableState extends SideState {
  /** The writes from bufferedIndex on wait. @type {Write[]} */
  buffered = []
  bufferedIndex = 0
  bufferProcessing = false
  corked = 0
  writing = false
  /** The callback and the size of the write in progress. @type {Fn | null} */
  writecb = null
  writelen = 0
  /** How many callbacks, and other steps, must come before "finish". */
  pendingcb = 0
  /** Writes in a row that have one callback, and share a tick. @type {any} */
  batch = null
  reportScheduled = false
  needDrain = false
  ending = false
  finalCalled = false
  prefinished = false
  finished = false
  /** The callbacks of end. @type {Fn[]} */
  enders = []

  /** @param {any} options @param {unknown} stream @param {boolean} [isDuplex] */
  constructor(options, stream, isDuplex) {
    super(options, isDuplex ? "writable" : undefined)
    this.decodeStrings = options?.decodeStrings !== false
    this.onwrite = (/** @type {unknown} */ error) => completeWrite(stream, this, error)
  }

  getBuffer() { return this.buffered.slice(this.bufferedIndex) }

  get bufferedRequestCount() { return this.buffered.length - this.bufferedIndex }
}

/** @param {WritableState} state @param {any} chunk */
const sizeOf = (state, chunk) => state.objectMode ? 1 : chunk.length

/** @param {WritableState} state */
function takeQueue(state) {
  const writes = state.getBuffer()
  state.buffered = []
  state.bufferedIndex = 0
  return writes
}

/** Removes the writes that wait, for a caller who will answer them. @param {WritableState} state */
export function withdraw(state) {
  const writes = takeQueue(state)
  for (const { chunk } of writes) state.length -= sizeOf(state, chunk)
  state.pendingcb -= writes.length
  return writes
}

/**
 * Returns the error if the stream takes no more, and otherwise whether it has room.
 * @param {any} stream @param {any} chunk @param {any} encoding @param {any} [callback]
 * @returns {Error | boolean}
 */
export function write(stream, chunk, encoding, callback) {
  const state = stream._writableState
  if (typeof callback !== "function") callback = ignore
  if (chunk === null) throw nullChunk()

  if (!state.objectMode) {
    if (!encoding) encoding = state.defaultEncoding
    else if (encoding !== "buffer" && !Buffer.isEncoding(encoding)) throw unknownEncoding(encoding)

    if (typeof chunk === "string") {
      if (state.decodeStrings) chunk = Buffer.from(chunk, encoding)
    } else if (!(chunk instanceof Buffer)) {
      if (!ArrayBuffer.isView(chunk)) throw wrongChunk(chunk)
      chunk = viewAsBuffer(chunk)
    }
    if (typeof chunk !== "string") encoding = "buffer"
  }

  if (state.ending || state.destroyed) {
    const code = state.ending ? "ERR_STREAM_WRITE_AFTER_END" : "ERR_STREAM_DESTROYED"
    const error = streamError(code, "write")
    nextTick(callback, error)
    fail(stream, error, true)
    return error
  }

  const size = sizeOf(state, chunk)
  state.pendingcb++
  state.length += size
  if (state.writing || state.corked || state.errored || !state.constructed) {
    state.buffered.push({ chunk, encoding, callback })
  } else {
    beginWrite(state, size, callback)
    stream._write(chunk, encoding, state.onwrite)
    state.sync = false
  }

  const hasRoom = state.length < state.highWaterMark || state.length === 0
  if (!hasRoom) state.needDrain = true
  return hasRoom && !state.destroyed && !state.errored
}

/** @param {WritableState} state @param {number} size @param {Fn} callback */
function beginWrite(state, size, callback) {
  state.writelen = size
  state.writecb = callback
  state.writing = state.sync = true
}

/** Passes the queue on, as far as the stream takes it. @param {any} stream @param {any} state */
export function flush(stream, state) {
  if (state.destroyed || state.bufferProcessing || state.corked || !state.constructed) return
  if (state.bufferedRequestCount === 0) return

  state.bufferProcessing = true
  if (state.bufferedRequestCount > 1 && stream._writev) flushTogether(stream, state)
  else flushSingly(stream, state)
  state.bufferProcessing = false
}

/** @param {any} stream @param {WritableState} state */
function flushTogether(stream, state) {
  const writes = takeQueue(state), callbacks = writes.map((entry) => entry.callback)
  const callAll = (/** @type {unknown} */ error) => callbacks.forEach((f) => f(error))
  const allBuffers = writes.every((entry) => entry.encoding === "buffer")

  state.pendingcb -= writes.length - 1
  beginWrite(state, state.length, callbacks.every((f) => f === ignore) ? ignore : callAll)
  stream._writev(Object.assign(writes, { allBuffers }), state.onwrite)
  state.sync = false
}

/** @param {any} stream @param {WritableState} state */
function flushSingly(stream, state) {
  do {
    const { chunk, encoding, callback } = state.buffered[state.bufferedIndex]
    state.buffered[state.bufferedIndex++].chunk = null
    beginWrite(state, sizeOf(state, chunk), callback)
    if (state.destroyed) state.onwrite(streamError("ERR_STREAM_DESTROYED", "write"))
    else stream._write(chunk, encoding, state.onwrite)
    state.sync = false
  } while (state.bufferedRequestCount > 0 && !state.writing)

  if (2 * state.bufferedIndex > state.buffered.length) state.buffered = takeQueue(state)
}

/** The callback of _write. @param {any} stream @param {WritableState} state @param {any} error */
function completeWrite(stream, state, error) {
  const { sync, writecb: callback } = state
  if (!callback) return fail(stream, streamError("ERR_MULTIPLE_CALLBACK"))
  state.writing = false
  state.writecb = null
  state.length -= state.writelen
  state.writelen = 0

  if (error) {
    noteError(stream, error)
    if (sync) return nextTick(reportFailure, stream, state, error, callback)
    return reportFailure(stream, state, error, callback)
  }

  flush(stream, state)
  return sync ? reportSoon(stream, state, callback) : report(stream, state, callback, 1)
}

/** A callback never runs within its write. @param {any} stream @param {any} state @param {Fn} f */
function reportSoon(stream, state, f) {
  if (f !== ignore && state.batch?.callback === f) {
    state.batch.count++
    return
  }

  // Node spends a tick on objects even if nobody is waiting, and "finish" shows that.
  const needsTick = state.objectMode || (state.needDrain && state.length === 0)
  if (f === ignore && (state.reportScheduled || !needsTick)) {
    state.pendingcb--
    finishIfDone(stream, state, true)
    return
  }

  const batch = { callback: f, count: 1 }
  if (f !== ignore) state.batch = batch
  state.reportScheduled = true
  nextTick(() => {
    if (f !== ignore) state.batch = null
    report(stream, state, f, batch.count)
  })
}

/** @param {any} stream @param {WritableState} state @param {Fn} callback @param {number} count */
function report(stream, state, callback, count) {
  state.reportScheduled = false
  if (state.needDrain && state.length === 0 && !state.ending && !state.destroyed) {
    state.needDrain = false
    stream.emit("drain")
  }

  for (let i = 0; i < count; i++) {
    state.pendingcb--
    callback(null)
  }
  if (state.destroyed) dropQueue(state)
  finishIfDone(stream, state, true)
}

/** @param {any} stream @param {WritableState} state @param {unknown} error @param {Fn} callback */
function reportFailure(stream, state, error, callback) {
  state.pendingcb--
  callback(error)
  dropQueue(state)
  fail(stream, error)
}

/** Tells all who wait that their turn will not come. @param {WritableState} state */
export function dropQueue(state) {
  if (state.writing) return
  const cause = (/** @type {string} */ method) =>
    state.errored ?? streamError("ERR_STREAM_DESTROYED", method)

  for (const { chunk, callback } of takeQueue(state)) {
    state.length -= sizeOf(state, chunk)
    callback(cause("write"))
  }
  for (const callback of state.enders.splice(0)) callback(cause("end"))
}

/** @param {WritableState} state */
const isDrained = (state) => state.ending && state.constructed && state.length === 0 &&
  !state.writing && state.buffered.length === 0 && !state.bufferProcessing && !state.finished &&
  !state.destroyed && !state.errored && !state.errorEmitted && !state.closeEmitted

/** @param {any} stream @param {WritableState} state @param {boolean} later "finish" waits a tick */
export function finishIfDone(stream, state, later) {
  if (!isDrained(state)) return
  if (!state.prefinished && !state.finalCalled) callFinal(stream, state)
  if (state.pendingcb !== 0 || (!later && !isDrained(state))) return

  state.pendingcb++
  if (!later) finish(stream, state)
  else nextTick(() => isDrained(state) ? finish(stream, state) : state.pendingcb--)
}

/** @param {any} stream @param {WritableState} state */
function callFinal(stream, state) {
  const prefinish = () => {
    state.prefinished = true
    stream.emit("prefinish")
  }
  state.finalCalled = true
  if (typeof stream._final !== "function") return prefinish()

  let answered = false
  const done = (/** @type {unknown} */ error) => {
    if (answered) return fail(stream, error ?? streamError("ERR_MULTIPLE_CALLBACK"))
    answered = true
    state.pendingcb--
    if (error) {
      for (const callback of state.enders.splice(0)) callback(error)
      fail(stream, error, state.sync)
    } else if (isDrained(state)) {
      prefinish()
      state.pendingcb++
      nextTick(finish, stream, state)
    }
    return undefined
  }

  state.sync = true
  state.pendingcb++
  try {
    stream._final(done)
  } catch (error) {
    done(error)
  }
  state.sync = false
  return undefined
}

/** @param {any} stream @param {WritableState} state */
function finish(stream, state) {
  state.pendingcb--
  state.finished = true
  for (const callback of state.enders.splice(0)) callback(null)
  stream.emit("finish")

  const other = stream._readableState
  const otherDone = !other || (other.autoDestroy && (other.endEmitted || other.readable === false))
  if (state.autoDestroy && otherDone) stream.destroy()
}
