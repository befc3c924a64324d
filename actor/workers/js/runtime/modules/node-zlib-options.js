// The constants and options of node:zlib.
import { FINISH, NO_FLUSH, SYNC_FLUSH } from "../codec.js"
import { bytesOf, isBufferSource } from "../encoding.js"
import { unsupported, warnOnce } from "../host.js"
import { checkType, nodeError, outOfRange, wrongType } from "./node-errors.js"

/** @param {string} prefix @param {number} first @param {string} names */
const enumerate = (prefix, first, names) =>
  Object.fromEntries(names.split(/\s+/).map((name, i) => [prefix + name, first + i]))

const results = enumerate("Z_", -6,
  "VERSION_ERROR BUF_ERROR MEM_ERROR DATA_ERROR STREAM_ERROR ERRNO OK STREAM_END NEED_DICT")

export const codes = Object.freeze(Object.fromEntries(
  Object.entries(results).flatMap(([name, n]) => [[name, n], [n, name]])))

/** @type {Readonly<Record<string, number>>} */
export const constants = Object.freeze({
  ...results,
  ...enumerate("", 1,
    "DEFLATE INFLATE GZIP GUNZIP DEFLATERAW INFLATERAW UNZIP BROTLI_DECODE BROTLI_ENCODE"),
  ...enumerate("Z_", 0, "NO_FLUSH PARTIAL_FLUSH SYNC_FLUSH FULL_FLUSH FINISH BLOCK"),
  ...enumerate("Z_", 0, "DEFAULT_STRATEGY FILTERED HUFFMAN_ONLY RLE FIXED"),
  Z_DEFAULT_COMPRESSION: -1, Z_NO_COMPRESSION: 0, Z_BEST_SPEED: 1, Z_BEST_COMPRESSION: 9,
  Z_MIN_LEVEL: -1, Z_MAX_LEVEL: 9, Z_DEFAULT_LEVEL: -1, ZLIB_VERNUM: 0x1310,
  Z_MIN_WINDOWBITS: 8, Z_MAX_WINDOWBITS: 15, Z_DEFAULT_WINDOWBITS: 15,
  Z_MIN_CHUNK: 64, Z_MAX_CHUNK: Infinity, Z_DEFAULT_CHUNK: 16384,
  Z_MIN_MEMLEVEL: 1, Z_MAX_MEMLEVEL: 9, Z_DEFAULT_MEMLEVEL: 8,
  ...enumerate("BROTLI_OPERATION_", 0, "PROCESS FLUSH FINISH EMIT_METADATA"),
  ...enumerate("BROTLI_MODE_", 0, "GENERIC TEXT FONT"),
  ...enumerate("BROTLI_PARAM_", 0, `MODE QUALITY LGWIN LGBLOCK DISABLE_LITERAL_CONTEXT_MODELING
    SIZE_HINT LARGE_WINDOW NPOSTFIX NDIRECT`),
  ...enumerate("BROTLI_DECODER_PARAM_", 0, "DISABLE_RING_BUFFER_REALLOCATION LARGE_WINDOW"),
  BROTLI_MIN_QUALITY: 0, BROTLI_MAX_QUALITY: 11, BROTLI_DEFAULT_QUALITY: 11, BROTLI_DEFAULT_MODE: 0,
  BROTLI_MIN_WINDOW_BITS: 10, BROTLI_MAX_WINDOW_BITS: 24, BROTLI_DEFAULT_WINDOW: 22,
  BROTLI_MIN_INPUT_BLOCK_BITS: 16, BROTLI_MAX_INPUT_BLOCK_BITS: 24,
  ...enumerate("ZSTD_e_", 0, "continue flush end"),
  ...enumerate("ZSTD_", 1, "fast dfast greedy lazy lazy2 btlazy2 btopt btultra btultra2"),
  ...enumerate("ZSTD_c_", 100,
    "compressionLevel windowLog hashLog chainLog searchLog minMatch targetLength strategy"),
  ...enumerate("ZSTD_c_", 200, "contentSizeFlag checksumFlag dictIDFlag"),
  ZSTD_d_windowLogMax: 100, ZSTD_CLEVEL_DEFAULT: 3,
})

/**
 * @param {any} options @param {string} name @param {number} min @param {number} max
 * @param {number} otherwise
 */
export function readNumber(options, name, min, max, otherwise) {
  const value = options[name]
  if (value === undefined || Number.isNaN(value)) return otherwise
  if (checkType(value, `options.${name}`, "number") >= min && value <= max) return Math.trunc(value)
  throw outOfRange(`options.${name}`, `>= ${min} and <= ${max}`, value)
}

/** @param {any} options */
export function readLevel(options) {
  const level = readNumber(options, "level", -1, 9, -1)
  if (readNumber(options, "strategy", 0, 4, 0)) warnOnce("node:zlib ignores the option strategy")
  return level < 0 ? 6 : level
}

/** @param {string} format @param {boolean} compress @param {any} options */
function readDeflate(format, compress, options) {
  const { dictionary } = options
  if (dictionary !== undefined && !isBufferSource(dictionary)) {
    throw wrongType("options.dictionary", "Buffer, TypedArray or ArrayBuffer", dictionary)
  }
  readNumber(options, "memLevel", 1, 9, 8)
  const windowBits = !compress && !options.windowBits ? 15 :
    readNumber(options, "windowBits", format === "gzip" ? 9 : 8, 15, 15)
  return { level: readLevel(options), windowBits, dictionary: dictionary && bytesOf(dictionary) }
}

/** @param {string} format "brotli" or "zstd" @param {boolean} compress @param {any} options */
function readParams(format, compress, options) {
  const brotli = format === "brotli", params = options.params ?? {}
  const [LEVEL, WINDOW, CHECKSUM] = brotli ? [1, 2, -1] : [100, 101, 201]
  const hints = [constants.BROTLI_PARAM_MODE, constants.BROTLI_PARAM_SIZE_HINT]
  if (options.dictionary) throw unsupported(`A dictionary for ${format}`)
  for (const [key, value] of Object.entries(params)) {
    if (!(brotli ? /^[0-8]$/ : /^[1-4]\d\d$/).test(key)) {
      throw nodeError(RangeError, `ERR_${format.toUpperCase()}_INVALID_PARAM`,
        `${key} is not a valid ${brotli ? "Brotli" : format} parameter`)
    }
    if (typeof value !== "boolean") checkType(value, "options.params[key]", "number")
    if (!compress || ![LEVEL, WINDOW, CHECKSUM, ...hints].includes(+key)) {
      warnOnce(`node:zlib ignores the parameter ${key} of ${format}`)
    }
  }
  return {
    level: Math.min(Math.max(params[LEVEL] ?? (brotli ? 11 : 3), 0), 11),
    windowBits: Math.max(params[WINDOW] || (brotli ? 22 : 21), 10),
    checksum: Boolean(params[CHECKSUM]),
  }
}

/** @param {string} format @param {boolean} compress @param {any} options */
export function readSettings(format, compress, options) {
  const deflates = format !== "brotli" && format !== "zstd", safe = Number.MAX_SAFE_INTEGER
  /** The flushes of Codec, by the numbers of the format. */
  const flushes = deflates ? [0, 1, 2, 3, 4, 5] : [NO_FLUSH, SYNC_FLUSH, FINISH, SYNC_FLUSH]
  const readFlush = (/** @type {string} */ name, /** @type {number} */ otherwise) =>
    flushes[readNumber(options, name, 0, flushes.length - 1, flushes.indexOf(otherwise))]
  return {
    format, compress, flushes,
    flush: readFlush("flush", NO_FLUSH), finishFlush: readFlush("finishFlush", FINISH),
    chunkSize: readNumber(options, "chunkSize", 64, safe, constants.Z_DEFAULT_CHUNK),
    maxOutputLength: readNumber(options, "maxOutputLength", 1, safe, safe),
    ...(deflates ? readDeflate : readParams)(format, compress, options),
  }
}
