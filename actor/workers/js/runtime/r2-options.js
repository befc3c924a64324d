// The options of R2's methods, checked and converted for actor/workers/stores/r2. The errors are
// workerd's.
import { bytesOf, isBufferSource } from "./encoding.js"
import { flags } from "./flags.js"
import { Headers } from "./headers.js"
import { host, unsupported } from "./host.js"
import { badArgument, isObject, wellFormed } from "./webidl.js"

/** @typedef {Record<string, any>} Options */
/** @typedef {{offset?: number, length?: number, suffix?: number}} Range */
/** @typedef {{field: string, hash: string, hex: string}} Checksum */

/** The text fields of httpMetadata, with their headers. */
export const HTTP_FIELDS = Object.entries({
  contentType: "content-type", contentLanguage: "content-language",
  contentDisposition: "content-disposition", contentEncoding: "content-encoding",
  cacheControl: "cache-control",
})

/** @type {[field: string, hash: string, bytes: number][]} */
export const HASHES = [["md5", "MD5", 16], ["sha1", "SHA-1", 20], ["sha256", "SHA-256", 32],
  ["sha384", "SHA-384", 48], ["sha512", "SHA-512", 64]]

/** @param {string} method @param {string} text @param {number | string} code */
export const makeError = (method, text, code) => new Error(`${method}: ${text} (${code})`)

/** @param {string} owner @param {string} field @param {string} type */
const refuseField = (owner, field, type) => new TypeError(`Incorrect type for the '${field}' ` +
  `field on '${owner}': the provided value is not of type '${type}'.`)

/** @param {unknown} options @param {string} method @param {number} position @param {string} type */
export function checkOptions(options, method, position, type) {
  const given = options ?? {}
  if (!isObject(given)) throw badArgument("R2Bucket", method, position, type)
  if (given.ssecKey !== undefined) {
    throw unsupported("The option ssecKey of R2", "encrypt the body with crypto.subtle")
  }
  return given
}

/** @param {Options} options @param {string} owner @param {string} field @param {string} type */
function readObject(options, owner, field, type) {
  const value = options[field] ?? {}
  if (!isObject(value)) throw refuseField(owner, field, `${type} or Headers`)
  return value
}

/** @param {Options} options @param {string} owner @param {string} field */
function readText(options, owner, field) {
  const value = options[field]
  if (value !== undefined && typeof value !== "string") throw refuseField(owner, field, "string")
  return value && wellFormed(value)
}

/** @param {Options} options @param {string} owner @param {string} field */
function readTime(options, owner, field) {
  const value = options[field]
  if (value === undefined) return undefined
  const time = value instanceof Date || typeof value === "number" ? +new Date(value) : NaN
  if (Number.isNaN(time)) throw refuseField(owner, field, "date")
  return time
}

/** HTTP ignores an invalid date. @param {Headers} headers @param {string} name */
function parseTime(headers, name) {
  const time = Date.parse(headers.get(name) ?? "")
  return Number.isNaN(time) ? undefined : time
}

/**
 * Returns the description of a new file.
 * @param {unknown} key @param {Options} options @param {string} owner
 */
export function describeFile(key, options, owner) {
  const given = readObject(options, owner, "httpMetadata", "HttpMetadata")
  const { customMetadata = {} } = options
  if (!isObject(customMetadata)) throw refuseField(owner, "customMetadata", "object")
  const storageClass = readText(options, owner, "storageClass")
  if (storageClass && storageClass !== "Standard" && storageClass !== "InfrequentAccess") {
    throw new TypeError(`The storage class must be "Standard" or "InfrequentAccess".`)
  }
  /** @type {Record<string, string>} */
  const http = {}
  for (const [field, header] of HTTP_FIELDS) {
    const value = given instanceof Headers ? given.get(header) ?? undefined : given[field]
    if (value !== undefined) http[field] = wellFormed(value)
  }
  const expires = given instanceof Headers ? parseTime(given, "expires")
    : readTime(given, "HttpMetadata", "cacheExpiry")
  const custom = Object.entries(customMetadata).map((pair) => pair.map(wellFormed))
  return { key: wellFormed(key), http, expires, custom, storageClass }
}

/** @param {Options} options @returns {Checksum | undefined} */
export function readChecksum(options) {
  const given = HASHES.filter(([field]) => options[field] !== undefined)
  if (given.length === 0) return undefined
  if (given.length > 1) throw new TypeError("You cannot specify multiple hashing algorithms.")
  const [[field, hash, size]] = given, value = options[field]
  if (isBufferSource(value)) {
    const bytes = bytesOf(value)
    if (bytes.length !== size) throw new TypeError(`${hash} is ${size} bytes, not ${bytes.length}`)
    return { field, hash, hex: host.textFromBytes(bytes, "hex") }
  }
  if (typeof value !== "string") {
    throw refuseField("PutOptions", field, "ArrayBuffer or ArrayBufferView or string")
  }
  if (value.length !== 2 * size) {
    throw new TypeError(`${hash} is ${2 * size} hex characters, not ${value.length}`)
  }
  if (/[^\da-f]/i.test(value)) throw new TypeError(`Provided ${hash} wasn't a valid hex string`)
  return { field, hash, hex: value.toLowerCase() }
}

/** @param {Options} options @param {string} owner */
export function readCondition(options, owner) {
  const given = readObject(options, owner, "onlyIf", "Conditional")
  return given instanceof Headers ? {
    match: parseETags(given, "if-match"),
    noneMatch: parseETags(given, "if-none-match"),
    before: parseTime(given, "if-unmodified-since"),
    after: parseTime(given, "if-modified-since"),
    seconds: true,
  } : {
    match: readETag(given, "etagMatches"),
    noneMatch: readETag(given, "etagDoesNotMatch"),
    before: readTime(given, "Conditional", "uploadedBefore"),
    after: readTime(given, "Conditional", "uploadedAfter"),
    seconds: Boolean(given.secondsGranularity),
  }
}

/** @param {Options} condition @param {string} field */
function readETag(condition, field) {
  const tag = readText(condition, "Conditional", field)
  if (tag === undefined) return undefined
  if (tag.startsWith(`"`) && tag.endsWith(`"`)) {
    throw new TypeError(`Conditional ETag should not be wrapped in quotes (${tag}).`)
  }
  return [tag === "*" ? tag : `"${tag}"`]
}

/** @param {Headers} headers @param {string} name */
function parseETags(headers, name) {
  const text = headers.get(name)
  if (text === null) return undefined
  const tags = Array.from(text.matchAll(/[\s,]*(\*|(?:W\/)?"[^"]*("?))/gy), ([, tag, quote]) => {
    if (quote === "") throw new Error("Unclosed double quote for Etag")
    return tag
  })
  if (tags.length === 0) throw new Error(`Invalid ETag in ${name} header`)
  return tags
}

/** @param {unknown} value @param {string} name @param {string} [subject] */
function readCount(value, name, subject = "range") {
  if (value === undefined) return undefined
  const n = Number(value), shown = `${name} (${Number.isNaN(n) ? "nan" : n})`
  if (!(n >= 0)) {
    throw new RangeError(`Invalid ${subject}. ${shown} must be greater than or equal to 0.`)
  }
  if (n !== Math.floor(n)) {
    throw new RangeError(`Invalid range. ${shown} must be an integer, not floating point.`)
  }
  return n
}

/**
 * Returns the range, and whether it must be satisfiable. A header that is not selects everything.
 * @param {Options} options
 * @returns {[Range, boolean]}
 */
export function readRange(options) {
  const given = readObject(options, "GetOptions", "range", "Range")
  if (given instanceof Headers) {
    const header = (given.get("range") ?? "").replaceAll(" ", "")
    const [, first, last] = /^bytes=(\d*)-(\d*)$/i.exec(header) ?? []
    if (!first) return [last ? { suffix: +last } : {}, false]
    return [{ offset: +first, length: last ? +last - +first + 1 : undefined }, false]
  }
  const offset = readCount(given.offset, "Starting offset")
  const length = readCount(given.length, "Length")
  if (given.suffix !== undefined && (offset ?? length) !== undefined) {
    const other = offset === undefined ? "length" : "offset"
    throw new TypeError(`Suffix is incompatible with ${other}.`)
  }
  const suffix = readCount(given.suffix, "Suffix", "suffix")
  return [{ offset, length, suffix }, (offset ?? length ?? suffix) !== undefined]
}

/** Returns the bytes that a range selects. @param {number} size @param {[Range, boolean]} range */
export function resolveRange(size, [range, strict] = [{}, false]) {
  const offset = range.suffix === undefined ? range.offset ?? 0 : Math.max(size - range.suffix, 0)
  const length = range.length ?? size - offset
  if (offset <= size && length > 0 && (strict || offset < size)) {
    return { offset, length: Math.min(length, size - offset), suffix: undefined }
  }
  if (strict) throw makeError("get", "The requested range is not satisfiable", 10039)
  return { offset: 0, length: size, suffix: undefined }
}

/** @param {Options} options */
export function readListing(options) {
  const { limit = -1, include = [] } = options
  if (!Array.isArray(include)) throw refuseField("ListOptions", "include", "Array")
  for (const name of include) {
    if (name !== "httpMetadata" && name !== "customMetadata") {
      throw new RangeError(`Unsupported include value ${name}`)
    }
  }
  const [prefix, cursor, delimiter, startAfter] = ["prefix", "cursor", "delimiter", "startAfter"]
    .map((field) => readText(options, "ListOptions", field))
  return {
    prefix, cursor, delimiter, startAfter, limit: limit === -1 ? 1000 : limit | 0,
    http: include.includes("httpMetadata") || !flags.r2_list_honor_include,
    custom: include.includes("customMetadata") || !flags.r2_list_honor_include,
  }
}

/** @param {any} value */
export function readPartNumber(value) {
  const n = Math.trunc(value) || 0
  if (n >= 1 && n <= 10000) return n
  throw new TypeError(`Part number must be between 1 and 10000 (inclusive). Actual value was: ${n}`)
}
