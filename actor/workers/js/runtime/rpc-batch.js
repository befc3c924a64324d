// The chunks of a stream that share one call of a stub. Each keeps its bounds and its type.

/** A batch is full at either limit, as a pipe is: see fetch_pipe.go. */
const BATCH_BYTES = 64 << 10
export const BATCH_CHUNKS = 256

/**
 * Returns the bytes of a full batch. A long stream gets larger ones, as in package body, and one
 * that is cancelled early has made little in vain.
 * @param {number} sent by the stream so far
 */
export const batchBytes = (sent) => Math.min(Math.max(sent / 4, BATCH_BYTES), 8 * BATCH_BYTES)

/** Smaller chunks share a buffer, because packing a value costs more than copying them. */
const SMALL = 4 << 10

const EMPTY = new Uint8Array()

/**
 * A number in parts stands for that many of the bytes. Nodes exchange it: add fields, and change
 * none.
 * @typedef {[bytes: Uint8Array, parts: unknown[]]} Packed
 */

export class Batch {
  /** @type {unknown[]} */
  parts = []
  /** About the bytes of all chunks. */
  size = 0
  #bytes = EMPTY
  #used = 0

  /**
   * Adds a copy of a chunk, because its owner may fill its buffer again.
   * @param {Uint8Array | ArrayBuffer | string} chunk
   */
  add(chunk) {
    if (typeof chunk === "string") {
      this.parts.push(chunk)
      this.size += chunk.length
      return
    }

    const length = chunk.byteLength, used = this.#used
    this.size += length
    if (!ArrayBuffer.isView(chunk)) {
      this.parts.push(chunk.slice(0))
    } else if (length === 0) { // it may be detached, and then cannot be copied
      this.parts.push(0)
    } else if (length >= SMALL) {
      this.parts.push(new Uint8Array(chunk))
    } else {
      if (used + length > this.#bytes.length) this.#grow(used + length)
      this.#bytes.set(chunk, used)
      this.#used += length
      this.parts.push(length)
    }
  }

  /** @param {number} needed */
  #grow(needed) {
    const bytes = new Uint8Array(needed * (needed < BATCH_BYTES / 4 ? 4 : 2))
    bytes.set(this.#bytes)
    this.#bytes = bytes
  }

  /** @returns {Packed} */
  pack() { return [this.#bytes.subarray(0, this.#used), this.parts] }
}

/**
 * Passes on the chunks of a batch. Each has a buffer of its own, as if it had come alone.
 * @param {Packed} packed @param {(chunk: any) => void} take
 */
export function unpackBatch([bytes, parts], take) {
  let at = 0
  for (let i = 0; i < parts.length; i++) {
    const part = parts[i]
    take(typeof part === "number" ? bytes.slice(at, at += part) : part)
  }
}
