// The two streams of workerd that pass bytes on.
import { bytesOf, encode, isBufferSource } from "./encoding.js"
import { defer } from "./streams-promise.js"
import { lengths } from "./streams-readable.js"
import { Sink } from "./streams-sink.js"
import { Source } from "./streams-source.js"
import { limitOf } from "./streams-strategy.js"
import { TransformStream } from "./streams-transform.js"
import { INTERNAL, expose } from "./webidl.js"

/** Hands each write to a read. It is the consumer of its sink, and the producer of its source. */
class Passage {
  /** @type {{bytes: Uint8Array, done: import("./streams-promise.js").Deferred} | undefined} */
  #waiting
  #left

  /**
   * @param {number | bigint | undefined} mark counts bytes
   * @param {number} length how many bytes must pass, or Infinity for any number
   */
  constructor(mark, length) {
    this.#left = length
    const limit = limitOf(mark === undefined ? undefined
      : { highWaterMark: Math.min(Number(mark), length || 1), size: (c) => c?.length ?? 1 }, 1)
    /** @type {Sink} */
    this.sink = new Sink(this, limit).start(Promise.resolve())
    /** @type {Source} */
    this.source = new Source(this, { highWaterMark: 0 }).start()
    this.source.byob = true
  }

  /**
   * The writer may use its buffer again at once.
   * @param {unknown} chunk
   */
  copy(chunk) {
    if (typeof chunk === "string") return encode(chunk)
    return isBufferSource(chunk) ? new Uint8Array(bytesOf(chunk)) : null
  }

  /** @param {Uint8Array | null} bytes */
  write(bytes) {
    if (bytes === null) {
      return this.#fail("This TransformStream is being used as a byte stream, but received an " +
        "object of non-ArrayBuffer/ArrayBufferView type on its writable side.")
    }
    if ((this.#left -= bytes.length) < 0) {
      return this.#fail("Attempt to write too many bytes through a FixedLengthStream.")
    }
    if (bytes.length === 0) return Promise.resolve()
    const { done } = this.#waiting = { bytes, done: defer() }
    if (this.source.wantsChunk) this.pull()
    return done.promise
  }

  async pull() {
    if (!this.#waiting) return
    const { bytes, done } = this.#waiting
    this.#waiting = undefined
    done.resolve()
    this.source.enqueue(bytes)
  }

  async close() {
    if (this.#left === 0 || this.#left === Infinity) return this.source.close()
    await this.#fail("FixedLengthStream did not see all expected bytes before close().")
  }

  /** @param {unknown} reason */
  interrupt(reason) {
    this.#waiting?.done.reject(reason)
    this.#waiting = undefined
  }

  /** @param {unknown} reason */
  async abort(reason) {
    this.source.fail(reason)
  }

  /** @param {unknown} reason */
  async cancel(reason) {
    this.sink.fail(reason)
  }

  /** @param {string} message */
  #fail(message) {
    const error = new TypeError(message)
    this.source.fail(error)
    return Promise.reject(error)
  }
}

export class IdentityTransformStream extends TransformStream {
  /**
   * @param {{highWaterMark?: number | bigint}} [strategy] counts bytes
   * @param {[unknown?, number?]} internal INTERNAL, and how many bytes must pass
   */
  constructor(strategy = undefined, ...internal) {
    const length = internal[0] === INTERNAL ? Number(internal[1]) : Infinity
    super(/** @type {any} */ (INTERNAL),
      /** @type {any} */ (new Passage(strategy?.highWaterMark, length)))
  }
}

export class FixedLengthStream extends IdentityTransformStream {
  /**
   * @param {number | bigint} length
   * @param {{highWaterMark?: number | bigint}} [strategy]
   */
  constructor(length, strategy = undefined) {
    const bytes = Math.trunc(Number(length))
    if (!(bytes >= 0 && bytes <= Number.MAX_SAFE_INTEGER)) {
      throw new TypeError("FixedLengthStream requires an integer expected length less than 2^53.")
    }
    super(strategy, INTERNAL, bytes)
    lengths.set(this.readable, bytes)
  }
}

expose(IdentityTransformStream, FixedLengthStream)
