// CompressionStream and DecompressionStream.
import { Codec, FINISH, NO_FLUSH } from "./codec.js"
import { bytesOf, concat, encode, isBufferSource } from "./encoding.js"
import { flags } from "./flags.js"
import { defer } from "./streams-promise.js"
import { Queue } from "./streams-queue.js"
import { allowByob, ReadableStream, sourceOf } from "./streams-readable.js"
import { TransformStream } from "./streams-transform.js"
import { WritableStream } from "./streams-writable.js"
import { expose } from "./webidl.js"

/** @typedef {{ output: Generator<ArrayBuffer, void>, last: boolean }} Input */

/** How many bytes of output are made before anybody reads them. */
const READ_AHEAD = 256 << 10

/** Smaller pieces of output are joined until a read comes. */
const SMALL = 16 << 10

/** How many bytes of input a writer may be ahead of a reader that has begun. */
const WRITE_AHEAD = 16 << 20

/**
 * Moves data from a writable stream through a codec to a readable one.
 *
 * In workerd a write never waits, and programs rely on that: they write, close, and only then read.
 * So a writer's input is queued. A pipe does wait, or a large body would fill the isolate.
 */
class Pump {
  #codec
  /** @type {Queue<Input>} */
  #queue = new Queue()
  /** Output that is not enqueued yet. @type {Uint8Array | undefined} */
  #output
  /** How many bytes may be queued before a write waits. */
  #allowance = 0
  /** @type {ReturnType<typeof defer> | undefined} */
  #waiting
  /** @type {{ reason: unknown } | undefined} */
  #failure
  #advancing = false
  /** @type {any} */
  #reads
  /** @type {any} */
  #writes

  /** @param {unknown} given the format @param {boolean} compress */
  constructor(given, compress) {
    const format = `${given}`
    if (!["gzip", "deflate", "deflate-raw", "brotli"].includes(format)) {
      throw new TypeError(
        "The compression format must be either 'deflate', 'deflate-raw', 'gzip' or 'brotli'.")
    }
    const windowBits = format === "brotli" ? 20 : 15
    this.#codec = new Codec({ compress, format, level: 6, windowBits })
    const fail = (/** @type {unknown} */ reason) => this.#fail(reason)
    this.readable = new ReadableStream({
      start: (/** @type {any} */ controller) => { this.#reads = controller },
      pull: () => {
        if (this.#queue.first) this.#allowance = Math.min(this.#allowance, WRITE_AHEAD)
        this.#advance()
      },
      cancel: fail,
    }, { highWaterMark: READ_AHEAD, size: (/** @type {Uint8Array} */ chunk) => chunk.length })
    allowByob(this.readable)
    this.writable = new WritableStream({
      start: (/** @type {any} */ controller) => { this.#writes = controller },
      write: (/** @type {unknown} */ chunk) => this.#write(chunk, false),
      close: () => this.#write("", true),
      abort: fail,
    })
    Object.defineProperty(this.writable, "getWriter", { writable: true, configurable: true,
      value: () => {
        this.#allowance = Infinity
        return WritableStream.prototype.getWriter.call(this.writable)
      } })
  }

  /** @param {unknown} chunk @param {boolean} last */
  #write(chunk, last) {
    if (typeof chunk === "string" || isBufferSource(chunk)) {
      const bytes = typeof chunk === "string" ? encode(chunk) : bytesOf(chunk).slice()
      const output = this.#codec.run(bytes, last ? FINISH : NO_FLUSH)
      this.#queue.push({ output, last }, bytes.length)
      this.#advance()
    } else {
      this.#fail(new TypeError("This TransformStream is being used as a byte stream, but " +
        "received an object of non-ArrayBuffer/ArrayBufferView type on its writable side."))
    }
    if (this.#failure) throw this.#failure.reason
    const waits = this.#queue.total > (this.readable.locked ? this.#allowance :
      Math.max(this.#allowance, WRITE_AHEAD)) // a program may await a pipe, and then read
    return waits ? (this.#waiting = defer()).promise : undefined
  }

  #advance() {
    if (this.#advancing) return // enqueue calls pull
    this.#advancing = true
    try {
      this.#deliverOutput(false)
      while (this.#queue.first && this.#reads.desiredSize > 0) {
        this.#makePiece(this.#queue.first.value)
      }
      if (this.#queue.total <= this.#allowance) this.#waiting?.resolve()
    } catch (error) {
      this.#fail(error)
    }
    this.#advancing = false
  }

  /** @param {Input} input the first of the queue */
  #makePiece({ output, last }) {
    const { value } = output.next()
    this.#checkData()
    if (value) {
      const piece = new Uint8Array(value)
      this.#output = this.#output ? concat([this.#output, piece]) : piece
      return this.#deliverOutput(false)
    }
    this.#queue.shift()
    this.#deliverOutput(last)
    if (last) this.#reads.close()
  }

  /**
   * In workerd, one read after the close returns all of a small result, and not only its header.
   * @param {boolean} last
   */
  #deliverOutput(last) {
    const output = this.#output
    if (!output || !(last || output.length >= SMALL || sourceOf(this.readable)?.starved)) return
    this.#output = undefined
    this.#reads.enqueue(output)
  }

  #checkData() {
    const { running, state, unused } = this.#codec
    if (running) return
    if (state !== "end" && state !== "truncated") throw new TypeError("Decompression failed.")
    if (!flags.strict_compression_checks) return
    if (state === "truncated") {
      throw new TypeError("Called close() on a decompression stream with incomplete data")
    }
    if (unused > 0) throw new TypeError("Trailing bytes after end of compressed data")
  }

  /** @param {unknown} reason */
  #fail(reason) {
    this.#failure ??= { reason }
    this.#queue.clear()
    this.#codec.close()
    this.#reads.error(reason)
    this.#writes.error(reason)
    this.#waiting?.reject(reason)
  }
}

export class CompressionStream {
  #pump

  /** @param {string} format */
  constructor(format) {
    this.#pump = new Pump(format, true)
  }

  get readable() { return this.#pump.readable }
  get writable() { return this.#pump.writable }
}

export class DecompressionStream {
  #pump

  /** @param {string} format */
  constructor(format) {
    this.#pump = new Pump(format, false)
  }

  get readable() { return this.#pump.readable }
  get writable() { return this.#pump.writable }
}

for (const type of [CompressionStream, DecompressionStream]) {
  Object.setPrototypeOf(type.prototype, TransformStream.prototype) // as in workerd
  expose(type)
}
