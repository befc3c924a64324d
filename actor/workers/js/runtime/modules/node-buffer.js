// node:buffer. Each Buffer has an ArrayBuffer of its own: there is no pool.
import { Blob, File } from "../blob.js"
import { atob, btoa, bytesOf, isBufferSource } from "../encoding.js"
import { host } from "../host.js"
import { numberMethods, outOfBounds } from "./node-buffer-numbers.js"
import { checkEncoding, decodeAs, encodeAs, findEncoding } from "./node-buffer-text.js"
import { checkType, integer, nodeError, outOfRange, wrongType, wrongValue } from "./node-errors.js"
import { refusedFunction } from "./refused.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export { atob, Blob, btoa, File }
export const kMaxLength = 2 ** 31 - 1, kStringMaxLength = 2 ** 29 - 24, INSPECT_MAX_BYTES = 50
export const constants = { MAX_LENGTH: kMaxLength, MAX_STRING_LENGTH: kStringMaxLength }

/** Makes Buffers with the arguments of Uint8Array. @type {any} */
const Bytes = class extends Uint8Array {}
const { copyWithin, fill, set } = Uint8Array.prototype

/** Old code calls it without new. @type {any} */
export const Buffer = /** @type {Fn} */ (function Buffer(value, encodingOrOffset, length) {
  if (typeof value === "number" && typeof encodingOrOffset === "string") {
    throw wrongType("string", "string", value)
  }
  const made = typeof value === "number" ? allocate(value)
    : statics.from(value, encodingOrOffset, length)
  return new.target ? Object.setPrototypeOf(made, new.target.prototype) : made
})

/** @param {number} size */
function allocate(size) {
  if (checkType(size, "size", "number") >= 0 && size <= kMaxLength) return new Bytes(size)
  throw outOfRange("size", `>= 0 && <= ${kMaxLength}`, size)
}

/** @param {unknown} value @param {string} name */
function checkBytes(value, name) {
  if (value instanceof Uint8Array) return value
  throw wrongType(name, "Buffer or Uint8Array", value)
}

/** Returns a part without a copy. @param {Uint8Array} b @param {number} from @param {number} to */
function cut(b, from, to) {
  if (from === 0 && to >= b.length) return b
  const size = Math.min(to, b.length) - from
  return size > 0 ? new Uint8Array(b.buffer, b.byteOffset + from, size) : new Uint8Array(0)
}

/** @param {any} n @param {number} max */
const clamp = (n, max) => n > max ? max : n > 0 ? Math.trunc(n) : 0

/** A negative index counts from the end. @param {any} i @param {number} length */
const resolveIndex = (i, length) => clamp(i <= -1 ? Math.trunc(i) + length : i, length)

/** @param {ArrayBufferLike} buffer @param {any} offset @param {any} length */
function wrapBuffer(buffer, offset, length) {
  offset = +offset || 0
  if (offset > buffer.byteLength) throw outOfBounds("offset")
  if (length > buffer.byteLength - offset) throw outOfBounds("length")
  return new Bytes(buffer, offset, length === undefined ? length : clamp(length, kMaxLength))
}

/** @type {Record<string, Fn>} */
const statics = {
  from(value, how, length) {
    if (typeof value === "string") {
      const encoding = typeof how === "string" && how ? checkEncoding(how) : "utf8"
      return new Bytes(encodeAs(value, encoding))
    }
    if (typeof value === "object" && value !== null) {
      if (host.classOf(value).endsWith("ArrayBuffer")) return wrapBuffer(value, how, length)
      const inner = value.valueOf?.()
      if (inner !== value && (typeof inner === "string" || (inner && typeof inner === "object"))) {
        return statics.from(inner, how, length)
      }
      if (value.length !== undefined || isBufferSource(value.buffer)) {
        if (typeof value.length !== "number" || !(value.length > 0)) return new Bytes(0)
        const copy = new Bytes(value.length)
        copy.set(value)
        return copy
      }
      if (value.type === "Buffer" && Array.isArray(value.data)) return statics.from(value.data)
      const text = value[Symbol.toPrimitive]?.("string")
      if (typeof text === "string") return statics.from(text, how)
    }
    throw wrongType("value",
      "string or an instance of Buffer, ArrayBuffer, or Array or an Array-like Object", value)
  },
  of: (...bytes) => new Bytes(bytes),
  copyBytesFrom(view, offset = 0, length = view?.length) {
    if (!view?.BYTES_PER_ELEMENT) throw wrongType("view", "TypedArray", view)
    const end = integer(offset, "offset", 0, 2 ** 53) + integer(length, "length", 0, 2 ** 53)
    return new Bytes(bytesOf(view.subarray(offset, end)))
  },
  alloc(size, value, encoding) {
    const made = allocate(size)
    return value === undefined || size < 1 ? made : made.fill(value, 0, made.length, encoding)
  },
  allocUnsafe: allocate,
  allocUnsafeSlow: allocate,
  isBuffer: (value) => value instanceof Buffer,
  isEncoding: (name) => typeof name === "string" && findEncoding(name) !== undefined,
  compare: (a, b) => host.compareBytes(checkBytes(a, "buf1"), checkBytes(b, "buf2")),
  byteLength(value, encoding = "utf8") {
    if (typeof value === "string") return host.measureText(value, findEncoding(encoding) ?? "utf8")
    if (isBufferSource(value)) return value.byteLength
    throw wrongType("string", "string or an instance of Buffer or ArrayBuffer", value)
  },
  concat(list, length) {
    if (!Array.isArray(list)) throw wrongType("list", "Array", list)
    if (list.length === 0) return new Bytes(0)
    let size = 0, at = 0
    for (let i = 0; i < list.length; i++) size += checkBytes(list[i], `list[${i}]`).length
    if (length !== undefined) size = integer(length, "length", 0, kMaxLength)
    const all = allocate(size)
    for (const part of list) {
      if (at < size && part.length > 0) all.set(cut(part, 0, size - at), at)
      at += part.length
    }
    return all
  },
}

/** @param {Uint8Array} b @param {any} value @param {any} at @param {any} encoding */
function findValue(b, value, at, encoding, backward = false) {
  checkBytes(b, "buffer")
  if (typeof at === "string") [at, encoding] = [undefined, at]
  at = Math.trunc(+at)
  if (Number.isNaN(at)) at = backward ? b.length : 0
  if (at < 0) at += b.length
  const wide = encoding && typeof value !== "number" && findEncoding(encoding) === "utf16le"
  if (typeof value === "number") value = Uint8Array.of(value)
  else if (typeof value === "string") value = encodeAs(value, checkEncoding(encoding))
  else if (!(value instanceof Uint8Array)) {
    throw wrongType("value", "number or string or an instance of Buffer or Uint8Array", value)
  }
  if (value.byteLength === 0) return clamp(at, b.length)
  if ((backward && at < 0) || (wide && value.byteLength < 2)) return -1
  at = clamp(at, b.length)
  if (!wide) return host.findBytes(b, value, at, backward)
  value = cut(bytesOf(value), 0, value.byteLength & ~1)
  for (at &= ~1; ; at += backward ? -1 : 1) { // a match must begin at a whole code unit
    at = host.findBytes(b, value, at, backward)
    if (at % 2 !== 1) return at
  }
}

/** @param {any} n @param {string} name */
function toOffset(n, name) {
  n = Math.floor(n) || 0
  if (n < 0) throw outOfRange(name, ">= 0", n)
  return n
}

/** @type {Record<string, Fn>} */
const methods = {
  /** @this {any} @param {unknown} [encoding] @param {unknown} [start] */
  toString(encoding, start, end = Infinity) {
    const part = cut(this, clamp(start, this.length), clamp(end, this.length))
    return part.length > 0 ? decodeAs(part, checkEncoding(encoding)) : ""
  },
  write(text, offset, length, encoding) {
    if (typeof offset === "string" && length === undefined) [offset, encoding] = [0, offset]
    if (typeof length === "string") [length, encoding] = [undefined, length]
    offset = offset === undefined ? 0 : integer(offset, "offset", 0, this.length)
    length = length === undefined ? this.length : integer(length, "length", 0, this.length)
    return host.writeText(checkType(text, "string", "string"), checkEncoding(encoding || "utf8"),
      cut(this, offset, offset + length))
  },
  toJSON() { return { type: "Buffer", data: Array.from(this) } },
  equals(other) { return host.compareBytes(this, checkBytes(other, "otherBuffer")) === 0 },
  compare(target, targetStart = 0, targetEnd = target?.length, start = 0, end) {
    if (end === undefined) end = this.length
    const other = cut(checkBytes(target, "target"), integer(targetStart, "targetStart", 0, 2 ** 32),
      integer(targetEnd, "targetEnd", 0, target.length))
    return host.compareBytes(cut(this, integer(start, "sourceStart", 0, 2 ** 32),
      integer(end, "sourceEnd", 0, this.length)), other)
  },
  copy(target, at, start, end) {
    checkBytes(this, "source")
    if (!(target instanceof Uint8Array)) {
      target = ArrayBuffer.isView(target) ? bytesOf(target) : checkBytes(target, "target")
    }
    at = toOffset(at, "targetStart")
    start = toOffset(start, "sourceStart")
    end = end === undefined ? this.length : toOffset(end, "sourceEnd")
    if (start !== end) integer(start, "sourceStart", 0, this.length)
    const part = cut(this, start, Math.min(end, start + target.length - at))
    if (part.length > 0) set.call(target, part, at)
    return part.length
  },
  indexOf(value, at, encoding) { return findValue(this, value, at, encoding) },
  lastIndexOf(value, at, encoding) { return findValue(this, value, at, encoding, true) },
  includes(value, at, encoding) { return findValue(this, value, at, encoding) >= 0 },
  subarray(start, end = Infinity) {
    start = resolveIndex(start, this.length)
    return new Bytes(this.buffer, this.byteOffset + start,
      Math.max(resolveIndex(end, this.length) - start, 0))
  },
  fill(value, start = 0, end, encoding) {
    if (end === undefined) end = this.length
    let pattern = ArrayBuffer.isView(value) ? bytesOf(value) : null
    if (typeof value === "string") {
      if (typeof start === "string") [start, end, encoding] = [0, this.length, start]
      if (typeof end === "string") [end, encoding] = [this.length, end]
      encoding = checkEncoding(checkType(encoding ?? "", "encoding", "string") || "utf8")
      if (value) pattern = new Uint8Array(encodeAs(value, encoding))
    }
    const size = -integer(start, "offset", 0, kMaxLength) + integer(end, "end", 0, this.length)
    if (size <= 0) return this
    if (end > this.byteLength) throw outOfBounds()
    if (!pattern) return fill.call(this, value, start, end)
    if (pattern.length === 0) throw wrongValue("value", value)
    set.call(this, cut(pattern, 0, size), start)
    for (let done = pattern.length; done < size; done *= 2) {
      copyWithin.call(this, start + done, start, start + Math.min(done, size - done))
    }
    return this
  },
  inspect(_, options, inspect) {
    const most = whole.INSPECT_MAX_BYTES, more = this.length - most
    const parts = [decodeAs(cut(this, 0, most), "hex").replace(/..(?!$)/g, "$& ") +
      (more > 0 ? ` ... ${more} more byte${more > 1 ? "s" : ""}` : "")]
    for (const key of inspect ? host.namedKeys(this) : []) {
      parts.push(`${String(key)}: ${inspect(this[key], { ...options, customInspect: false })}`)
    }
    return `<${this.constructor.name} ${parts.filter(Boolean).join(", ")}>`
  },
}

for (const size of [2, 4, 8]) {
  methods[`swap${8 * size}`] = function () {
    if (this.length % size !== 0) {
      throw nodeError(RangeError, "ERR_INVALID_BUFFER_SIZE",
        `Buffer size must be a multiple of ${8 * size}-bits`)
    }
    host.swapBytes(this, size)
    return this
  }
}

// Node does not document these, but libraries call them.
for (const name of ["ascii", "base64", "base64url", "hex", "latin1", "ucs2", "utf8"]) {
  const encoding = checkEncoding(name)
  methods[`${name}Slice`] = function (start = 0, end) {
    return decodeAs(cut(this, integer(start, "start", 0, this.length),
      integer(end ?? this.length, "end", 0, this.length)), encoding)
  }
  methods[`${name}Write`] = function (text, at = 0, length = Infinity) {
    if (at < 0 || at > this.length) throw outOfBounds("offset")
    if (length < 0) throw outOfBounds("length")
    return host.writeText(checkType(text, "string", "string"), encoding, cut(this, at, at + length))
  }
}

// The members are enumerable, because safe-buffer and others copy them with for-in.
Object.setPrototypeOf(Object.assign(Buffer, statics, { poolSize: 8192 }), Uint8Array)
Object.defineProperty(Buffer, Symbol.species, { value: Bytes, configurable: true })
Buffer.prototype = Object.assign(Bytes.prototype, methods, numberMethods, {
  constructor: Buffer, slice: methods.subarray, toLocaleString: methods.toString,
  [Symbol.for("nodejs.util.inspect.custom")]: methods.inspect,
})
for (const [old, name] of [["parent", "buffer"], ["offset", "byteOffset"]]) {
  Object.defineProperty(Buffer.prototype, old,
    { get() { return this instanceof Buffer ? this[name] : undefined } })
}

/** @param {number} size */
export function SlowBuffer(size) { return allocate(size) }
Object.setPrototypeOf(SlowBuffer.prototype, Uint8Array.prototype)

/** @param {string} encoding @returns {Fn} */
const makeValidator = (encoding) => (input) => {
  if (!isBufferSource(input)) throw wrongType("input", "ArrayBuffer, Buffer, or TypedArray", input)
  return host.isEncoded(bytesOf(input), encoding)
}

export const isAscii = makeValidator("ascii"), isUtf8 = makeValidator("utf8")

/** @param {Uint8Array} source @param {string} from @param {string} to */
export function transcode(source, from, to) {
  checkBytes(source, "source");
  [from, to] = [from, to].map((name) => {
    const found = findEncoding(name)
    if (found && !/hex|base/.test(found)) return found
    throw nodeError(Error, "U_ILLEGAL_ARGUMENT_ERROR", "Unable to transcode buffer")
  })
  if (from === to) return new Bytes(source)
  const text = decodeAs(source, from), lost = { ascii: /[^\0-\x7f]/gu, latin1: /[^\0-\xff]/gu }[to]
  return new Bytes(encodeAs(lost ? text.replace(lost, "?") : text, to))
}

export const resolveObjectURL = refusedFunction("buffer.resolveObjectURL")

const whole = { atob, Blob, btoa, Buffer, constants, File, INSPECT_MAX_BYTES, isAscii, isUtf8,
  kMaxLength, kStringMaxLength, resolveObjectURL, SlowBuffer, transcode }
export default whole
