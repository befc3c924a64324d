// The reading side of a stream: its buffer, when it asks its source, and when it emits.
//
// Programs depend on the tick in which Node emits each event. TestStreamsAnswerAsNodeDoes compares
// that on random programs; run it after any change here.
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { outOfRange } from "./node-errors.js"
import { SideState, viewAsBuffer } from "./node-stream-base.js"
import { streamError, wrongChunk } from "./node-stream-errors.js"
import { fail } from "./node-stream-life.js"
import { StringDecoder } from "./node-string_decoder.js"

const LARGEST_MARK = 2 ** 30

export class ReadableState extends SideState {
  /** The chunks from bufferIndex on wait. Shifting would take quadratic time. @type {any[]} */
  buffer = []
  bufferIndex = 0
  /** Null until somebody decides how to read. @type {boolean | null} */
  flowing = null
  /** By pause, and not only by a listener. Null before any pause or resume. @type {any} */
  paused = null
  /** The source owes a push. */
  reading = false
  readingMore = false
  /** A reader has come away empty, and must hear of the next chunk. */
  needReadable = false
  emittedReadable = false
  readableListening = false
  dataListening = false
  resumeScheduled = false
  dataEmitted = false
  endEmitted = false
  /** @type {any[]} */
  pipes = []
  /** The destinations of pipes that are full. @type {Set<unknown> | null} */
  awaitDrainWriters = null
  multiAwaitDrain = false
  /** @type {any} */
  decoder = null
  /** @type {string | null} */
  encoding = null

  /** @param {any} options @param {unknown} [_] the stream @param {boolean} [isDuplex] */
  constructor(options, _, isDuplex) {
    super(options, isDuplex ? "readable" : undefined)
    if (!options?.encoding) return
    this.decoder = new StringDecoder(options.encoding)
    this.encoding = options.encoding
  }

  get pipesCount() { return this.pipes.length }
}

/** @param {ReadableState} state */
const hasRoom = (state) =>
  !state.ended && (state.length < state.highWaterMark || state.length === 0)

/** @param {ReadableState} state @param {any} chunk */
function store(state, chunk, inFront = false) {
  state.length += state.objectMode ? 1 : chunk.length
  if (!inFront) state.buffer.push(chunk)
  else if (state.bufferIndex > 0) state.buffer[--state.bufferIndex] = chunk
  else state.buffer.unshift(chunk)
}

/** Removes the first chunk, but leaves the length to the caller. @param {ReadableState} state */
function shift(state) {
  const { buffer } = state, chunk = buffer[state.bufferIndex]
  buffer[state.bufferIndex++] = null
  if (state.bufferIndex === buffer.length) {
    buffer.length = state.bufferIndex = 0
  } else if (state.bufferIndex > 1024 && 2 * state.bufferIndex > buffer.length) {
    buffer.splice(0, state.bufferIndex)
    state.bufferIndex = 0
  }
  return chunk
}

/** Removes one object, or so many bytes or characters. @param {number} size @param {any} state */
export function take(size, state) {
  if (state.length === 0) return null
  if (state.objectMode) return shift(state)

  const parts = [], all = !size || size >= state.length
  for (let missing = size; state.buffer.length > 0 && (all || missing > 0);) {
    const first = state.buffer[state.bufferIndex]
    if (all || first.length <= missing) {
      parts.push(shift(state))
    } else {
      parts.push(first.slice(0, missing))
      state.buffer[state.bufferIndex] = first.slice(missing)
    }
    missing -= first.length
  }

  if (parts.length === 1 && !(all && state.decoder)) return parts[0]
  return state.decoder ? parts.join("") : Buffer.concat(parts)
}

/** @param {any} stream @param {ReadableState} state @param {unknown} chunk */
function emitData(stream, state, chunk) {
  state.dataEmitted = true
  stream.emit("data", chunk)
}

/** @param {any} stream @param {ReadableState} state @param {unknown} chunk */
function accept(stream, state, chunk, inFront = false) {
  if (state.flowing && state.dataListening && !state.sync && state.length === 0) {
    state.awaitDrainWriters?.clear()
    emitData(stream, state, chunk)
  } else {
    store(state, chunk, inFront)
    if (state.needReadable) announceSoon(stream, state)
  }
  fillSoon(stream, state)
}

/** @param {any} stream @param {ReadableState} state */
function acceptEnd(stream, state) {
  state.reading = false
  if (state.ended) return false

  const rest = state.decoder?.end()
  if (rest) store(state, rest)
  state.ended = true

  if (state.sync) {
    announceSoon(stream, state)
  } else {
    state.needReadable = false
    state.emittedReadable = true
    announce(stream, state)
  }
  return false
}

/** @param {any} stream @param {Error} error */
function refuse(stream, error) {
  fail(stream, error)
  return false
}

/** @param {unknown} chunk */
const isBytesOrText = (chunk) =>
  typeof chunk === "string" || chunk === undefined || ArrayBuffer.isView(chunk)

/** @param {any} chunk @param {string} encoding */
function toBuffer(chunk, encoding) {
  if (typeof chunk === "string") return Buffer.from(chunk, encoding)
  return chunk === undefined || chunk instanceof Buffer ? chunk : viewAsBuffer(chunk)
}

/** @param {any} stream @param {any} chunk @param {any} encoding */
export function push(stream, chunk, encoding) {
  const state = stream._readableState
  if (chunk === null) return acceptEnd(stream, state)

  let decoded = Boolean(encoding)
  if (!state.objectMode) {
    if (!isBytesOrText(chunk)) return refuse(stream, wrongChunk(chunk))
    encoding ||= state.defaultEncoding
    decoded = typeof chunk === "string" && encoding === state.encoding
    if (!decoded) chunk = toBuffer(chunk, encoding)
  }

  if (state.objectMode || chunk?.length > 0) {
    if (state.ended) return refuse(stream, streamError("ERR_STREAM_PUSH_AFTER_EOF"))
    if (state.destroyed || state.errored) return false
    if (state.decoder && !decoded) chunk = state.decoder.write(chunk)
  }

  state.reading = false
  if (state.objectMode || chunk?.length > 0) accept(stream, state, chunk)
  else fillSoon(stream, state)
  return hasRoom(state)
}

/** @param {any} stream @param {any} chunk @param {any} encoding */
export function unshift(stream, chunk, encoding) {
  const state = stream._readableState
  if (chunk === null) return acceptEnd(stream, state)

  if (!state.objectMode) {
    if (!isBytesOrText(chunk)) return refuse(stream, wrongChunk(chunk))
    encoding ||= state.defaultEncoding
    if (typeof chunk !== "string" || !state.encoding) chunk = toBuffer(chunk, encoding)
    else if (encoding !== state.encoding) chunk = toBuffer(chunk, encoding).toString(state.encoding)
    if (!chunk?.length) return hasRoom(state)
  }

  if (state.endEmitted) fail(stream, streamError("ERR_STREAM_UNSHIFT_AFTER_END_EVENT"))
  else if (state.destroyed || state.errored) return false
  else accept(stream, state, chunk, true)
  return hasRoom(state)
}

/** Returns how much a read gets now. @param {ReadableState} state @param {number} wanted or NaN */
function available(state, wanted) {
  if (wanted <= 0 || (state.length === 0 && state.ended)) return 0
  if (state.objectMode) return 1
  if (Number.isNaN(wanted)) {
    return state.flowing && state.length ? state.buffer[state.bufferIndex].length : state.length
  }
  if (wanted <= state.length) return wanted
  return state.ended ? state.length : 0
}

/** Calls _read if it may, and reports whether it has pushed. @param {any} stream */
function askSource(stream) {
  const state = stream._readableState
  if (state.reading || state.ended || state.destroyed || state.errored || !state.constructed) {
    return false
  }

  state.reading = state.sync = true
  if (state.length === 0) state.needReadable = true
  try {
    stream._read(state.highWaterMark)
  } catch (error) {
    fail(stream, error)
  }
  state.sync = false
  return !state.reading
}

/** @param {any} stream @param {any} size */
export function read(stream, size) {
  const state = stream._readableState
  const wanted = size === undefined ? NaN : Number.isInteger(size) ? size : parseInt(size, 10)
  if (wanted > state.highWaterMark) { // or the buffer would never have enough
    if (wanted > LARGEST_MARK) throw outOfRange("size", "<= 1GiB", wanted)
    state.highWaterMark = 2 ** (32 - Math.clz32(wanted - 1))
  }
  if (wanted !== 0) state.emittedReadable = false

  const isFull = state.length > 0 && state.length >= state.highWaterMark
  if (wanted === 0 && state.needReadable && (isFull || state.ended)) {
    if (state.length === 0) endSoon(stream, state)
    else announceSoon(stream, state)
    return null
  }

  let count = available(state, wanted)
  if (count === 0 && state.ended) {
    if (state.length === 0) endSoon(stream, state)
    return null
  }
  const runsLow = state.length === 0 || state.length - count < state.highWaterMark
  if ((state.needReadable || runsLow) && askSource(stream)) count = available(state, wanted)

  const chunk = count > 0 ? take(count, state) : null
  if (chunk === null) {
    state.needReadable ||= state.length <= state.highWaterMark
    count = 0
  } else {
    state.length -= count
    state.awaitDrainWriters?.clear()
  }

  if (state.length === 0 && !state.ended) state.needReadable = true
  if (state.length === 0 && state.ended && count !== wanted) endSoon(stream, state)
  if (chunk !== null && !state.errorEmitted && !state.closeEmitted) emitData(stream, state, chunk)
  return chunk
}

/** Emits "readable" in the next tick, once. @param {any} stream @param {ReadableState} state */
export function announceSoon(stream, state) {
  state.needReadable = false
  if (state.emittedReadable) return
  state.emittedReadable = true
  nextTick(announce, stream, state)
}

/** @param {any} stream @param {ReadableState} state */
function announce(stream, state) {
  if (!state.destroyed && !state.errored && (state.length > 0 || state.ended)) {
    stream.emit("readable")
    state.emittedReadable = false
  }
  state.needReadable ||= !state.flowing && !state.ended && state.length <= state.highWaterMark
  flow(stream, state)
}

/** @param {any} stream @param {ReadableState} state */
function flow(stream, state) {
  while (state.flowing && stream.read() !== null);
}

/** Fills the buffer in the next tick. @param {any} stream @param {ReadableState} state */
export function fillSoon(stream, state) {
  if (state.readingMore || state.reading || !state.constructed) return
  state.readingMore = true
  nextTick(fill, stream, state)
}

/** @param {any} stream @param {ReadableState} state */
function fill(stream, state) {
  while (!state.ended && !state.reading) {
    const before = state.length
    if (before >= state.highWaterMark && !(state.flowing && before === 0)) break
    stream.read(0)
    if (state.length === before) break
  }
  state.readingMore = false
}

/** @param {any} stream @param {ReadableState} state */
export function resumeSoon(stream, state) {
  if (state.resumeScheduled) return
  state.resumeScheduled = true
  nextTick(() => {
    if (!state.reading) stream.read(0)
    state.resumeScheduled = false
    stream.emit("resume")
    flow(stream, state)
    if (state.flowing && !state.reading) stream.read(0)
  })
}

/** @param {any} stream @param {ReadableState} state */
function endSoon(stream, state) {
  if (state.endEmitted) return
  state.ended = true
  nextTick(end, stream, state)
}

/** @param {any} stream @param {ReadableState} state */
function end(stream, state) {
  // Since endSoon, a reader may have put something back.
  if (state.errored || state.closeEmitted || state.endEmitted || state.length > 0) return
  state.endEmitted = true
  stream.emit("end")

  const other = stream._writableState
  if (stream.writable && stream.allowHalfOpen === false) {
    nextTick(() => stream.writable && !stream.writableEnded && !stream.destroyed && stream.end())
  } else if (state.autoDestroy) {
    const otherDone = !other || (other.autoDestroy && (other.finished || other.writable === false))
    if (otherDone) stream.destroy()
  }
}
