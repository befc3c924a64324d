// Compression, for the streams of the web and for node:zlib. internal/compress does the work.
import { host } from "./host.js"

/** How much of the input must be in the output. The numbers are those of zlib. */
export const NO_FLUSH = 0, SYNC_FLUSH = 2, FULL_FLUSH = 3, FINISH = 4

/** The most input of one call. Go cannot be interrupted within a call. */
const PIECE = 64 << 10

/**
 * @typedef {object} Settings
 * @property {boolean} compress
 * @property {string} format "gzip", "deflate", "deflate-raw", "brotli" or "zstd". For decoding also
 *   "gunzip", which takes several members, and "unzip", which takes that or "deflate"
 * @property {number} level
 * @property {number} windowBits
 * @property {Uint8Array} [dictionary]
 * @property {boolean} [checksum]
 */

export class Codec {
  /** "idle" or "full" while it runs; then "end", "closed", or a fault of the data. */
  state = "idle"
  /** Bytes of input before the end of the compressed data. */
  used = 0
  /** Bytes of input after that end. */
  unused = 0
  #native

  /** @param {Settings} settings */
  constructor({ compress, format, level, windowBits, dictionary, checksum }) {
    /** A change takes effect after a full flush. */
    this.level = level
    this.#native = host.openCodec(compress, format, level, windowBits, dictionary, checksum)
  }

  get running() { return this.state === "idle" || this.state === "full" }

  /**
   * Yields the output for some input. Each piece is made only when it is asked for.
   * @param {Uint8Array} input @param {number} flush
   * @returns {Generator<ArrayBuffer, void>}
   */
  * run(input, flush) {
    let at = 0
    while (this.running) {
      const piece = this.state === "full" ? null : input.subarray(at, at += PIECE)
      const last = at >= input.length
      const [output, state, unused] =
        host.runCodec(this.#native, piece, last ? flush : NO_FLUSH, this.level)
      this.state = state
      this.used += piece?.length ?? 0
      if (!this.running) {
        host.closeCodec(this.#native)
        this.used -= (this.unused = unused)
      }
      if (output.byteLength > 0) yield output
      if (last && state === "idle") return
    }
    this.unused += Math.max(input.length - at, 0)
  }

  close() {
    if (this.running) this.state = "closed"
    host.closeCodec(this.#native)
  }
}
