// The two streams of workerd that pass bytes on.
import { bytesOf, encode, isBufferSource } from "./encoding.js"
import { lengths } from "./streams-readable.js"
import { TransformStream } from "./streams-transform.js"
import { INTERNAL, expose } from "./webidl.js"

export class IdentityTransformStream extends TransformStream {
  /**
   * @param {{highWaterMark?: number | bigint}} [strategy] counts bytes
   * @param {[unknown?, number?]} internal INTERNAL, and how many bytes must pass
   */
  constructor(strategy = undefined, ...internal) {
    let left = internal[0] === INTERNAL ? internal[1] : undefined
    const mark = strategy?.highWaterMark
    super({
      transform(chunk, controller) {
        const bytes = copyOf(chunk)
        if (left !== undefined && (left -= bytes.length) < 0) {
          throw new TypeError("Attempt to write too many bytes through a FixedLengthStream.")
        }
        if (bytes.length > 0) controller.enqueue(bytes)
      },
      flush() {
        if (!left) return
        throw new TypeError("FixedLengthStream did not see all expected bytes before close().")
      },
    }, mark === undefined ? undefined : { highWaterMark: Number(mark), size: sizeOf })
  }
}

/** @param {any} chunk */
const sizeOf = (chunk) => typeof chunk === "string" ? chunk.length : chunk?.byteLength ?? 1

/**
 * The writer may use its buffer again once the write has ended.
 * @param {unknown} chunk
 */
function copyOf(chunk) {
  if (typeof chunk === "string") return encode(chunk)
  if (isBufferSource(chunk)) return new Uint8Array(bytesOf(chunk))
  throw new TypeError("This TransformStream is being used as a byte stream, but received an " +
    "object of non-ArrayBuffer/ArrayBufferView type on its writable side.")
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
