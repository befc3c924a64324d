// The arguments and results of Node's functions that work on bytes.
import { bytesOf, isBufferSource } from "../encoding.js"
import { Buffer } from "./node-buffer.js"
import { wrongType } from "./node-errors.js"

export { integer, nodeError, wrongType } from "./node-errors.js"

/**
 * Returns the bytes of text, or those of a buffer without a copy.
 * @param {unknown} data @param {string} name of the argument @param {unknown} [encoding]
 * @returns {Uint8Array}
 */
export function toBytes(data, name, encoding) {
  if (typeof data === "string") data = Buffer.from(data, encoding === "buffer" ? "utf8" : encoding)
  if (isBufferSource(data)) return bytesOf(data)
  throw wrongType(name, "string or an instance of Buffer, TypedArray, or DataView", data)
}

/**
 * Returns text if there is an encoding, and else a Buffer.
 * @param {ArrayBuffer} buffer @param {unknown} [encoding]
 * @returns {any}
 */
export function result(buffer, encoding) {
  if (encoding != null && encoding !== "buffer") return Buffer.from(buffer).toString(encoding)
  // A stored bundle may have unenv's Buffer, whose methods refuse ours, or a getter that throws.
  return (Object.getOwnPropertyDescriptor(globalThis, "Buffer")?.value ?? Buffer).from(buffer)
}
