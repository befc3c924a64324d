// The encodings of Buffer. internal/nodeapi does the work.
import { decode } from "../encoding.js"
import { host } from "../host.js"
import { nodeError } from "./node-errors.js"

const names = new Map(Object.entries({
  "utf8": "utf8", "utf-8": "utf8", "hex": "hex", "base64": "base64", "base64url": "base64url",
  "ascii": "ascii", "latin1": "latin1", "binary": "latin1",
  "utf16le": "utf16le", "utf-16le": "utf16le", "ucs2": "utf16le", "ucs-2": "utf16le",
}))

/** Returns the canonical name of an encoding. @param {any} name */
export const findEncoding = (name) => names.get(name) ?? names.get(String(name).toLowerCase())

/** Like findEncoding, but it throws for an unknown one. @param {unknown} name */
export function checkEncoding(name = "utf8") {
  const found = findEncoding(name)
  if (found) return found
  throw nodeError(TypeError, "ERR_UNKNOWN_ENCODING", `Unknown encoding: ${String(name)}`)
}

/** @param {string} text @param {string} encoding canonical @returns {ArrayBuffer} */
export function encodeAs(text, encoding) {
  if (encoding === "utf8") return host.encodeText(text)
  const buffer = new ArrayBuffer(host.measureText(text, encoding))
  const size = host.writeText(text, encoding, buffer)
  return size < buffer.byteLength ? buffer.slice(0, size) : buffer
}

/** @param {Uint8Array} bytes @param {string} encoding canonical @returns {string} */
export const decodeAs = (bytes, encoding) => host.readText(bytes, encoding) ?? decode(bytes, true)
