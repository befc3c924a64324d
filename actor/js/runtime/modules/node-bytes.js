// Bytes, text and errors, as the modules of Node have them.
import { bytesOf, decode, encode, isBufferSource } from "../encoding.js"
import { host } from "../host.js"

/** @param {ErrorConstructor} type @param {string} code @param {string} message */
export const nodeError = (type, code, message) => Object.assign(new type(message), { code })

/** @param {string} name @param {string} type */
export const wrongType = (name, type) =>
  nodeError(TypeError, "ERR_INVALID_ARG_TYPE", `The "${name}" argument must be of type ${type}.`)

/** @param {unknown} n @param {string} name @param {number} min @param {number} max */
export function integer(n, name, min, max) {
  if (typeof n !== "number") throw wrongType(name, "number")
  if (Number.isInteger(n) && n >= min && n <= max) return n
  throw nodeError(RangeError, "ERR_OUT_OF_RANGE", `The value of "${name}" is out of range. ` +
    `It must be an integer >= ${min} && <= ${max}. Received ${n}`)
}

/** @param {unknown} encoding */
function canonical(encoding) {
  const name = `${encoding ?? "utf8"}`.toLowerCase()
  if (name === "hex" || name === "base64" || name === "base64url") return name
  if (name === "utf8" || name === "utf-8" || name === "buffer") return "utf8"
  if (/^(latin1|binary|ascii)$/.test(name)) return "latin1"
  if (/^(utf-?16le|ucs-?2)$/.test(name)) return "utf16le"
  throw nodeError(TypeError, "ERR_UNKNOWN_ENCODING", `Unknown encoding: ${encoding}`)
}

/**
 * Returns the bytes of text, or those of a buffer without a copy.
 * @param {unknown} data @param {string} name of the argument @param {unknown} [encoding]
 * @returns {Uint8Array}
 */
export function toBytes(data, name, encoding) {
  if (typeof data !== "string") {
    if (isBufferSource(data)) return bytesOf(data)
    throw wrongType(name, "string or an instance of Buffer, TypedArray, or DataView")
  }
  const from = canonical(encoding)
  if (from === "utf8") return encode(data)
  if (from !== "latin1" && from !== "utf16le") return new Uint8Array(host.bytesFromText(data, from))
  const units = new (from === "latin1" ? Uint8Array : Uint16Array)(data.length)
  for (let i = 0; i < data.length; i++) units[i] = data.charCodeAt(i)
  return bytesOf(units)
}

/** @param {Uint8Array} bytes @param {unknown} encoding @returns {string} */
function toText(bytes, encoding) {
  const to = canonical(encoding)
  if (to === "utf8") return decode(bytes, true)
  if (to !== "latin1" && to !== "utf16le") return host.textFromBytes(bytes, to)
  const units = to === "latin1" ? bytes :
    new Uint16Array(bytes.slice().buffer, 0, bytes.length >> 1)
  return Array.from(units, (unit) => String.fromCharCode(unit)).join("")
}

/** Stands in for Buffer in a project that has not installed it. */
class Bytes extends Uint8Array {
  /** @param {string} [encoding] @param {number} [start] @param {number} [end] */
  toString(encoding, start, end) {
    return toText(this.subarray(start, end), encoding)
  }
}

/**
 * Returns text if there is an encoding, and else a Buffer.
 * @param {ArrayBuffer} buffer @param {unknown} [encoding]
 * @returns {any}
 */
export function result(buffer, encoding) {
  if (encoding != null && encoding !== "buffer") return toText(new Uint8Array(buffer), encoding)
  // The global may be a getter that says how to install Buffer.
  const { value } = Object.getOwnPropertyDescriptor(globalThis, "Buffer") ?? {}
  return value ? value.from(buffer) : new Bytes(buffer)
}
