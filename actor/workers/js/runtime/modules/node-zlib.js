// node:zlib.
import { Codec, FULL_FLUSH } from "../codec.js"
import { concat } from "../encoding.js"
import { host, unsupported } from "../host.js"
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { toBytes } from "./node-bytes.js"
import { makeCallable } from "./node-callable.js"
import { checkType, integer, nodeError } from "./node-errors.js"
import { Transform } from "./node-stream-lazy.js"
import { codes, constants, readLevel, readSettings } from "./node-zlib-options.js"
import * as own from "./node-zlib.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export { codes, constants }
export const {
  Z_NO_FLUSH, Z_PARTIAL_FLUSH, Z_SYNC_FLUSH, Z_FULL_FLUSH, Z_FINISH, Z_BLOCK, Z_OK, Z_STREAM_END,
  Z_NEED_DICT, Z_ERRNO, Z_STREAM_ERROR, Z_DATA_ERROR, Z_MEM_ERROR, Z_BUF_ERROR, Z_VERSION_ERROR,
  Z_NO_COMPRESSION, Z_BEST_SPEED, Z_BEST_COMPRESSION, Z_DEFAULT_COMPRESSION, Z_FILTERED,
  Z_HUFFMAN_ONLY, Z_RLE, Z_FIXED, Z_DEFAULT_STRATEGY, DEFLATE, DEFLATERAW, GUNZIP, GZIP, INFLATE,
  INFLATERAW, UNZIP, ZLIB_VERNUM, Z_DEFAULT_CHUNK, Z_DEFAULT_LEVEL, Z_DEFAULT_MEMLEVEL,
  Z_DEFAULT_WINDOWBITS, Z_MAX_CHUNK, Z_MAX_LEVEL, Z_MAX_MEMLEVEL, Z_MAX_WINDOWBITS, Z_MIN_CHUNK,
  Z_MIN_LEVEL, Z_MIN_MEMLEVEL, Z_MIN_WINDOWBITS,
} = constants

/** @param {unknown} data */
export const crc32 = (data, value = 0) =>
  host.crc32(toBytes(data, "data"), integer(value, "value", 0, 2 ** 32 - 1))

/** The errors for the states of a Codec. @type {Record<string, [string, string]>} */
const faults = {
  truncated: ["Z_BUF_ERROR", "unexpected end of file"],
  header: ["Z_DATA_ERROR", "incorrect header check"],
  checksum: ["Z_DATA_ERROR", "incorrect data check"],
  method: ["Z_DATA_ERROR", "unknown compression method"],
  corrupt: ["Z_DATA_ERROR", "invalid compressed data"],
  dictionary: ["Z_NEED_DICT", "Missing dictionary"],
  options: ["Z_STREAM_ERROR", "Initialization failed"],
}

/** Empty chunks that ask for a flush. @type {WeakMap<object, {flush: number, level?: number}>} */
const markers = new WeakMap()

class ZlibBase extends Transform {
  #settings
  #codec
  /** Continues a chunk whose output has filled the stream. @type {(() => void) | undefined} */
  #resume

  /** @param {string} format @param {boolean} compress @param {any} options */
  constructor(format, compress, options) {
    super({ ...options, encoding: null, objectMode: false, writableObjectMode: false })
    this.#settings = readSettings(format, compress, options ?? {})
    this.#codec = new Codec(this.#settings)
  }

  get bytesWritten() { return this.#codec.used }
  get _closed() { return !this.#codec.running }
  get _handle() { return this._closed ? null : { close: () => this.#codec.close() } }

  #throwFault() {
    const { state } = this.#codec
    if (state === "window") throw unsupported("A zstd window of more than 8 MiB")
    if (!faults[state]) return
    const [code, text] = faults[state]
    const wrong = state === "dictionary" && /** @type {any} */ (this.#settings).dictionary
    throw Object.assign(new Error(wrong ? "Bad dictionary" : text), { code, errno: codes[code] })
  }

  /** @param {Uint8Array} input @param {number} flush @param {boolean} last */
  * #run(input, flush, last) {
    // A decoder holds output back until it knows that no input follows.
    const lenient = last && flush !== Z_FINISH && !this.#settings.compress
    yield* this.#codec.run(input, lenient ? Z_FINISH : flush)
    if (!lenient || this.#codec.state !== "truncated") this.#throwFault()
  }

  /** Returns all output. Libraries call it too. @param {any} chunk @param {number} [kind] */
  _processChunk(chunk, kind) {
    const { flushes, finishFlush, maxOutputLength } = this.#settings, last = kind === undefined
    const parts = []
    let size = 0
    for (const part of this.#run(chunk, last ? finishFlush : flushes[kind], last)) {
      // Without room for the joined copy, a small upload could end the isolate.
      if ((size += part.byteLength) > maxOutputLength || !host.hasRoom(size)) {
        throw nodeError(RangeError, "ERR_BUFFER_TOO_LARGE", "Memory limit exceeded")
      }
      parts.push(new Uint8Array(part))
    }
    return Buffer.from(concat(parts).buffer)
  }

  /** @param {Generator<ArrayBuffer, void>} output @param {Fn} done */
  #pushAll(output, done) {
    const { chunkSize } = this.#settings
    for (let room = true; !this.destroyed;) {
      let part
      try {
        part = output.next().value
      } catch (error) {
        return done(error)
      }
      if (!part) break
      for (let at = 0; at < part.byteLength && !this.destroyed; at += chunkSize) {
        room = this.push(Buffer.from(part, at, Math.min(chunkSize, part.byteLength - at)))
      }
      if (!room && this.#codec.state === "full") {
        this.#resume = () => this.#pushAll(output, done)
        return
      }
    }
    if (this.#codec.unused > 0) this.push(null)
    done()
  }

  /** @param {number} size */
  _read(size) {
    if (this.#resume) nextTick(this.#resume)
    this.#resume = undefined
    super._read(size)
  }

  /** @param {Uint8Array} chunk @param {unknown} _ @param {Fn} done */
  _transform(chunk, _, done) {
    const marker = markers.get(chunk), flush = marker?.flush ?? this.#settings.flush
    this.#codec.level = marker?.level ?? this.#codec.level
    nextTick(() => this.#pushAll(this.#run(chunk, flush, false), done))
  }

  /** @param {Fn} done */
  _flush(done) {
    if (!this.#settings.compress && this.bytesWritten === 0) done() // as in Node
    else this.#pushAll(this.#run(new Uint8Array(0), this.#settings.finishFlush, true), done)
  }

  /** @param {unknown} error @param {Fn} done */
  _destroy(error, done) {
    this.#codec.close()
    done(error)
  }

  /** @param {{flush: number, level?: number}} marker @param {Fn} [callback] */
  #writeMarker(marker, callback) {
    const chunk = Buffer.alloc(0)
    markers.set(chunk, marker)
    if (!this.writableEnded) this.write(chunk, callback)
    else if (callback && this.writableFinished) nextTick(callback)
    else if (callback) this.once("finish", callback)
  }

  /** @param {any} [kind] @param {Fn} [callback] */
  flush(kind, callback) {
    if (typeof kind === "function") [kind, callback] = [undefined, kind]
    this.#writeMarker({ flush: this.#settings.flushes[kind] ?? FULL_FLUSH }, callback)
  }

  /** @param {number} level @param {number} strategy @param {Fn} [callback] */
  params(level, strategy, callback) {
    this.#writeMarker({ flush: FULL_FLUSH, level: readLevel({ level, strategy }) }, callback)
  }

  reset() {
    this.#codec.close()
    this.#codec = new Codec(this.#settings)
  }

  /** @param {Fn} [callback] */
  close(callback) {
    if (callback && this.closed) nextTick(callback)
    else if (callback) this.once("close", callback)
    this.destroy()
  }
}

/**
 * Returns a class, its create function, and the functions for a whole buffer.
 * @param {string} name @param {string} format
 * @returns {any[]}
 */
function defineFormat(name, format, compress = false) {
  const Stream = Object.defineProperty(class extends ZlibBase {
    /** @param {unknown} options */
    constructor(options) {
      super(format, compress, options)
    }
  }, "name", { value: name })
  /** @type {Fn} */
  const convert = (data, options) => {
    const input = toBytes(data, "buffer"), engine = new Stream(options)
    try {
      const buffer = engine._processChunk(input)
      return options?.info ? { buffer, engine } : buffer
    } finally {
      engine._handle?.close()
    }
  }
  /** @type {Fn} */
  const convertLater = (data, options, callback) => {
    if (typeof options === "function") [options, callback] = [undefined, options]
    checkType(callback, "callback", "function")
    const input = toBytes(data, "buffer")
    try {
      nextTick(callback, null, convert(input, options))
    } catch (error) {
      nextTick(callback, error)
    }
  }
  return [makeCallable(Stream), (/** @type {unknown} */ o) => new Stream(o), convertLater, convert]
}

const [Gzip, createGzip, gzip, gzipSync] = defineFormat("Gzip", "gzip", true)
const [Gunzip, createGunzip, gunzip, gunzipSync] = defineFormat("Gunzip", "gunzip")
const [Unzip, createUnzip, unzip, unzipSync] = defineFormat("Unzip", "unzip")
const [Deflate, createDeflate, deflate, deflateSync] =
  defineFormat("Deflate", "deflate", true)
const [Inflate, createInflate, inflate, inflateSync] = defineFormat("Inflate", "deflate")
const [DeflateRaw, createDeflateRaw, deflateRaw, deflateRawSync] =
  defineFormat("DeflateRaw", "deflate-raw", true)
const [InflateRaw, createInflateRaw, inflateRaw, inflateRawSync] =
  defineFormat("InflateRaw", "deflate-raw")
const [BrotliCompress, createBrotliCompress, brotliCompress, brotliCompressSync] =
  defineFormat("BrotliCompress", "brotli", true)
const [BrotliDecompress, createBrotliDecompress, brotliDecompress, brotliDecompressSync] =
  defineFormat("BrotliDecompress", "brotli")
const [ZstdCompress, createZstdCompress, zstdCompress, zstdCompressSync] =
  defineFormat("ZstdCompress", "zstd", true)
const [ZstdDecompress, createZstdDecompress, zstdDecompress, zstdDecompressSync] =
  defineFormat("ZstdDecompress", "zstd")

// The engine does not export the names of an array pattern.
export {
  Gzip, createGzip, gzip, gzipSync, Gunzip, createGunzip, gunzip, gunzipSync, Unzip, createUnzip,
  unzip, unzipSync, Deflate, createDeflate, deflate, deflateSync, Inflate, createInflate, inflate,
  inflateSync, DeflateRaw, createDeflateRaw, deflateRaw, deflateRawSync, InflateRaw,
  createInflateRaw, inflateRaw, inflateRawSync, BrotliCompress, createBrotliCompress,
  brotliCompress, brotliCompressSync, BrotliDecompress, createBrotliDecompress, brotliDecompress,
  brotliDecompressSync, ZstdCompress, createZstdCompress, zstdCompress, zstdCompressSync,
  ZstdDecompress, createZstdDecompress, zstdDecompress, zstdDecompressSync,
}

/** @type {Record<string, unknown>} */
const whole = { ...constants }
export default whole
Object.assign(whole, own)
delete whole.default
