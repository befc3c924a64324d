// Text as UTF-8 and as base64.
import { DOMException } from "./exception.js"
import { host } from "./host.js"
import { load } from "./lazy.js"
import { badArgument, expose } from "./webidl.js"

/** Returns text as UTF-8. Half of a surrogate pair becomes U+FFFD. @param {string} text */
export const encode = (text) => new Uint8Array(host.encodeText(text))

/**
 * Returns the text of UTF-8, with U+FFFD for what is invalid.
 * @param {Uint8Array | ArrayBuffer} bytes
 */
export const decode = (bytes, keepBOM = false) => host.decodeText(bytes, keepBOM, false)

/**
 * @param {unknown} value
 * @returns {value is ArrayBuffer | ArrayBufferView}
 */
export const isBufferSource = (value) =>
  ArrayBuffer.isView(value) || value instanceof ArrayBuffer || value instanceof SharedArrayBuffer

/**
 * Returns the bytes of a buffer or a view, without a copy. It throws for any other value.
 * @param {unknown} source
 * @returns {Uint8Array<any>}
 */
export function bytesOf(source) {
  const view = ArrayBuffer.isView(source)
  if (!view && !isBufferSource(source)) {
    throw new TypeError("The value is not of type 'ArrayBuffer or ArrayBufferView'.")
  }
  const buffer = /** @type {any} */ (view ? source.buffer : source)
  if (buffer.detached) return new Uint8Array(0)
  return new Uint8Array(buffer, view ? source.byteOffset : 0, source.byteLength)
}

/**
 * Returns a copy of all parts, one after the other.
 * @param {Uint8Array[]} parts
 */
export function concat(parts) {
  const all = new Uint8Array(parts.reduce((size, part) => size + part.length, 0))
  let at = 0
  for (const part of parts) {
    if (part.length > 0) all.set(part, at) // set throws for a part that is detached
    at += part.length
  }
  return all
}

export class TextEncoder {
  get encoding() {
    return "utf-8"
  }

  encode(text = "") {
    return encode(typeof text === "string" ? text : `${text}`)
  }

  /**
   * @param {string} text
   * @param {Uint8Array} target
   */
  encodeInto(text, target) {
    text = `${text}`
    if (!(target instanceof Uint8Array)) {
      throw badArgument("TextEncoder", "encodeInto", 2, "Uint8Array")
    }
    const counts = host.encodeInto(text, target)
    return { read: counts[0], written: counts[1] }
  }
}

const NOTHING = new Uint8Array(0)

export class TextDecoder {
  #fatal
  #ignoreBOM
  /** The start of a character that the next chunk must complete. */
  #rest = NOTHING
  /** Whether the stream has had a character. Only the first can be a BOM. */
  #begun = false
  /** Undefined for UTF-8. @type {import("./encoding-legacy.js").LegacyDecoder | undefined} */
  #legacy

  /**
   * @param {string} [label]
   * @param {{fatal?: boolean, ignoreBOM?: boolean} | null} [options]
   */
  constructor(label = "utf-8", options = undefined) {
    const name = label === "utf-8" ? label : host.findEncoding(`${label}`)
    if (name === "") throw new RangeError(`"${label}" is not a valid encoding.`)
    if (name !== "utf-8") this.#legacy = new (load("./encoding-legacy.js").LegacyDecoder)(name)
    this.#fatal = !!options?.fatal
    this.#ignoreBOM = !!options?.ignoreBOM
  }

  get encoding() {
    return this.#legacy?.name ?? "utf-8"
  }

  get fatal() {
    return this.#fatal
  }

  get ignoreBOM() {
    return this.#ignoreBOM
  }

  /**
   * @param {ArrayBuffer | ArrayBufferView} [input]
   * @param {{stream?: boolean} | null} [options]
   * @returns {string}
   */
  decode(input = NOTHING, options = undefined) {
    const stream = !!options?.stream
    if (!(input instanceof Uint8Array || isBufferSource(input))) {
      throw badArgument("TextDecoder", "decode", 1,
        "BufferSource or ArrayBuffer or ArrayBufferView")
    }
    let bytes = input instanceof Uint8Array ? input : bytesOf(input)
    if (this.#legacy) return this.#legacy.decode(bytes, stream, this.#fatal, this.#ignoreBOM)
    if (this.#rest !== NOTHING) {
      bytes = concat([this.#rest, bytes])
      this.#rest = NOTHING
    }
    const open = stream && bytes.length > 0 ? host.openCharacter(bytes.subarray(-3)) : 0
    if (open > 0) {
      this.#rest = new Uint8Array(bytes.subarray(-open)) // slice of a Buffer would not copy
      bytes = bytes.subarray(0, -open)
    }
    const text = host.decodeText(bytes, this.#ignoreBOM || this.#begun, this.#fatal)
    this.#begun = stream && (this.#begun || bytes.length > 0)
    if (text !== null) return text
    this.#rest = NOTHING
    throw new TypeError("Failed to decode input.")
  }
}

expose(TextEncoder, TextDecoder)

/** @param {string} text */
export function btoa(text) {
  if (arguments.length < 1) throw badArgument("ServiceWorkerGlobalScope", "btoa", 1, "string")
  return host.btoa(typeof text === "string" ? text : `${text}`) ??
    invalid("btoa() can only operate on characters in the Latin1 (ISO/IEC 8859-1) range.")
}

/** @param {string} text */
export function atob(text) {
  if (arguments.length < 1) throw badArgument("ServiceWorkerGlobalScope", "atob", 1, "string")
  return host.atob(typeof text === "string" ? text : `${text}`) ??
    invalid("atob() called with invalid base64-encoded data. (Only whitespace, '+', '/', " +
      "alphanumeric ASCII, and up to two terminal '=' signs when the input data length is " +
      "divisible by 4 are allowed.)")
}

/**
 * @param {string} message
 * @returns {never}
 */
function invalid(message) {
  throw new DOMException(message, "InvalidCharacterError")
}
