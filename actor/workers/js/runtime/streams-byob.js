// Readers that fill the caller's buffer. This module loads at its first use.
import { flags } from "./flags.js"
import { sourceOf } from "./streams-readable.js"
import { Reader } from "./streams-source.js"
import { badArgument, expose } from "./webidl.js"

/**
 * @typedef {import("./streams-queue.js").Queue<Uint8Array>} Chunks
 * @typedef {{value: ArrayBufferView | undefined, done: boolean}} Result
 */

const NAME = "ReadableStreamBYOBReader"

const typedArrays = Object.getPrototypeOf(Uint8Array.prototype)

/**
 * Returns the built-in class of a view. A subclass, such as Buffer, may take other arguments.
 * @param {ArrayBufferView} view
 */
const classOf = (view) =>
  Reflect.get(globalThis, Reflect.get(typedArrays, Symbol.toStringTag, view) ?? "DataView")

/** A read into a view. All sizes are in bytes. */
export class Fill {
  filled = 0

  /**
   * @param {ArrayBufferView} view
   * @param {number} min elements
   * @param {(result: Result) => void} resolve
   * @param {(error: unknown) => void} fail
   */
  constructor(view, min, resolve, fail) {
    this.type = classOf(view)
    /** @type {number} */
    this.elementSize = this.type.BYTES_PER_ELEMENT ?? 1
    /** @type {any} */
    this.buffer = view.buffer
    this.bufferSize = view.buffer.byteLength
    this.offset = view.byteOffset
    this.size = view.byteLength
    this.min = min * this.elementSize
    this.resolve = resolve
    this.fail = fail
    if (this.size === 0) {
      throw new TypeError('You must call read() on a "byob" reader with a positive-sized ' +
        "TypedArray object.")
    }
    if (!(min > 0)) {
      throw new TypeError(`Requested invalid minimum number of bytes to read (${min}).`)
    }
    if (this.min > this.size) {
      throw new TypeError(`Minimum bytes to read (${this.min}) exceeds size of buffer ` +
        `(${this.size}).`)
    }
  }

  /** The part of the view that is still empty. */
  get rest() {
    return new Uint8Array(this.buffer, this.offset + this.filled, this.size - this.filled)
  }

  /** Takes a buffer from its owner, whose views are empty afterwards. */
  detach(buffer = this.buffer) {
    if (!(buffer instanceof ArrayBuffer)) {
      throw new TypeError("Unable to use non-detachable ArrayBuffer.")
    }
    this.buffer = /** @type {any} */ (buffer).transferToFixedLength()
  }

  /**
   * Takes the buffer back from a producer, and returns the bytes that it has written into rest.
   * @param {Uint8Array} written
   */
  reclaim({ buffer, byteOffset, length }) {
    if (byteOffset !== this.offset + this.filled) {
      throw new RangeError("The view has an invalid byte offset.")
    }
    if (buffer.byteLength !== this.bufferSize || length > this.size - this.filled) {
      throw new RangeError("The underlying ArrayBuffer is not the correct length.")
    }
    this.detach(buffer)
    return new Uint8Array(this.buffer, byteOffset, length)
  }

  /** @param {Uint8Array} bytes must fit */
  chunk(bytes) {
    this.rest.set(bytes)
    this.filled += bytes.length
  }

  /**
   * Removes the last bytes, and returns a copy of them.
   * @param {number} count
   */
  pop(count) {
    this.filled -= count
    return this.rest.slice(0, count)
  }

  /** Returns an error if the stream must not end here. */
  checkEnd() {
    if (this.filled % this.elementSize === 0) return
    return new TypeError("This ReadableStream was closed with a partial read pending.")
  }

  /** As in workerd, a result that has bytes is never done, even if it has fewer than min. */
  close() {
    const error = this.checkEnd()
    if (error) return this.fail(error)
    const value = this.buffer.detached ? new this.type(new ArrayBuffer(0))
      : new this.type(this.buffer, this.offset, this.filled / this.elementSize)
    this.resolve({ value, done: this.filled === 0 })
  }
}

/**
 * Moves queued bytes into the waiting reads, and returns those that are complete.
 * @param {import("./streams-queue.js").Queue<any>} reads
 * @param {Chunks} chunks
 */
function fillReads(reads, chunks) {
  const complete = []
  while (reads.first && chunks.first) {
    /** @type {Fill} */
    const fill = reads.first.value
    while (chunks.first && fill.filled < fill.size) {
      const bytes = chunks.shift(), room = fill.size - fill.filled
      if (bytes.length > room) chunks.unshift(bytes.subarray(room), bytes.length - room)
      fill.chunk(bytes.subarray(0, room))
    }
    if (fill.filled < fill.min) break
    const partial = fill.filled % fill.elementSize
    if (partial > 0) chunks.unshift(fill.pop(partial), partial)
    complete.push(reads.shift())
  }
  return complete
}

export class ReadableStreamBYOBReader {
  #reader
  /** Whether the stream is the runtime's own, such as a body. Old dates treat those differently. */
  #internal

  /** @param {import("./streams-readable.js").ReadableStream} stream */
  constructor(stream) {
    const source = sourceOf(stream)
    if (!source) throw badArgument(NAME, "", 1, "ReadableStream")
    if (!source.byob && source.state === "readable" && !source.reader) {
      throw new TypeError("This ReadableStream does not support BYOB reads.")
    }
    this.#internal = !source.bytes
    this.#reader = new Reader(source)
    this.#reader.fillReads = fillReads
  }

  /** @returns {Promise<void>} */
  get closed() { return this.#reader.closed.promise }

  /**
   * @param {ArrayBufferView} view
   * @param {{min?: number}} [options]
   */
  read(view, options = undefined) {
    return this.#read(view, options, flags.streams_byob_reader_detaches_buffer || !this.#internal)
  }

  /**
   * @param {number} min
   * @param {ArrayBufferView} view
   */
  readAtLeast(min, view) {
    return this.#read(view, { min }, true)
  }

  /**
   * @param {ArrayBufferView} view
   * @param {{min?: number} | undefined} options
   * @param {boolean} detaches
   * @returns {Promise<Result>}
   */
  #read(view, options, detaches) {
    const endsWithView = flags.internal_stream_byob_return_view || !this.#internal
    return new Promise((resolve, reject) => {
      if (!ArrayBuffer.isView(view)) throw badArgument(NAME, "read", 1, "ArrayBufferView")
      const fill = new Fill(view, Math.trunc(options?.min ?? 1), endsWithView ? resolve
        : (result) => resolve(result.done ? { value: undefined, done: true } : result), reject)
      const { source } = this.#reader
      if (detaches && source && source.state !== "errored") fill.detach()
      this.#reader.read(fill)
    })
  }

  /** @param {unknown} [reason] */
  cancel(reason = undefined) {
    const fill = this.#reader.source?.fill
    if (fill) fill.filled = 0
    return this.#reader.cancel(reason)
  }

  /** The bytes of an incomplete read stay in the stream. */
  releaseLock() {
    const { source } = this.#reader, fill = source?.fill
    this.#reader.release()
    if (fill?.filled && !fill.buffer.detached) source?.enqueue(fill.pop(fill.filled))
  }
}

expose(ReadableStreamBYOBReader)
