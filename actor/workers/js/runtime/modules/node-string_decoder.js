// node:string_decoder: text from chunks that may end within a character.
import { bytesOf, concat } from "../encoding.js"
import { Buffer } from "./node-buffer.js"
import { checkEncoding, decodeAs } from "./node-buffer-text.js"
import { nodeError, wrongType } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const held = Symbol("held"), none = new Uint8Array(0)

/**
 * Returns how many of the last bytes begin a character, and how many that character needs in all.
 * @param {Uint8Array} bytes @param {string} encoding
 */
function measureTail(bytes, encoding) {
  const { length } = bytes
  if (encoding === "utf8") {
    for (let n = 1; n <= 3 && n <= length; n++) {
      const ones = Math.clz32(~(bytes[length - n] << 24))
      if (ones !== 1) return ones > n && ones <= 4 ? [n, ones] : [0, 0]
    }
  } else if (encoding === "utf16le") {
    const odd = length % 2, leadSurrogate = (bytes[length - odd - 1] & 0xfc) === 0xd8
    return leadSurrogate ? [2 + odd, 4] : [odd, 2 * odd]
  } else if (encoding.startsWith("base64") && length % 3 > 0) {
    return [length % 3, 3]
  }
  return [0, 0]
}

/** It is no class, because iconv-lite calls it on an object of its own. @type {any} */
export const StringDecoder = /** @type {Fn} */ (function StringDecoder(encoding) {
  this.encoding = checkEncoding(encoding || "utf8")
  this[held] = none
})

Object.assign(StringDecoder.prototype, /** @type {Record<string, Fn>} */ ({
  write(chunk) {
    if (typeof chunk === "string") return chunk
    if (!ArrayBuffer.isView(chunk)) throw wrongType("buf", "Buffer, TypedArray, or DataView", chunk)
    if (!this?.[held]) {
      throw nodeError(TypeError, "ERR_INVALID_THIS", 'Value of "this" must be a StringDecoder')
    }
    const bytes = this[held].length > 0 ? concat([this[held], bytesOf(chunk)]) : bytesOf(chunk)
    const end = bytes.length - measureTail(bytes, this.encoding)[0]
    this[held] = bytes.slice(end)
    return decodeAs(bytes.subarray(0, end), this.encoding)
  },
  end(chunk) {
    const text = chunk === undefined ? "" : this.write(chunk), rest = this[held]
    this[held] = none
    return text + decodeAs(rest, this.encoding)
  },
  text(chunk, offset) {
    this[held] = none
    return this.write(chunk.slice(offset))
  },
}))

Object.defineProperties(StringDecoder.prototype, {
  lastChar: { get() { return Buffer.concat([this[held]], 4) } },
  lastTotal: { get() { return measureTail(this[held], this.encoding)[1] } },
  lastNeed: { get() { return this.lastTotal - this[held].length } },
})

export default { StringDecoder }
