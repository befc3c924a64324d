import { bytesOf, concat, decode, encode, isBufferSource } from "./encoding.js"
import { ReadableStream, lengths } from "./streams-readable.js"
import { badArgument, expose, isObject, wellFormed } from "./webidl.js"

/**
 * Returns the bytes of a Blob, without a copy. Nobody may change them, or give them to a user.
 * @type {(blob: Blob) => Uint8Array<ArrayBuffer>}
 */
export let blobBytes

/** A stream copies one piece at a time. */
const PIECE = 64 << 10

/** @param {unknown} type */
function mediaType(type = "") {
  const text = `${type}`
  return /[^ -~]/.test(text) ? "" : text.toLowerCase()
}

export class Blob {
  #bytes
  #type

  /**
   * @param {Iterable<unknown>} [parts]
   * @param {{type?: string} | null} [options]
   */
  constructor(parts = [], options = undefined) {
    if (!isObject(parts) || !(Symbol.iterator in parts)) throw badArgument("Blob", "", 1, "Array")
    // A part's toString may resize an earlier buffer, so the views are made last.
    const pieces = Array.from(parts, (part) => {
      if (part instanceof Blob) return part.#bytes
      return isBufferSource(part) ? part : encode(`${part}`)
    })
    this.#bytes = concat(pieces.map((piece) => bytesOf(piece)))
    this.#type = mediaType(options?.type)
  }

  get size() { return this.#bytes.length }
  get type() { return this.#type }

  /**
   * @param {number} [start]
   * @param {number} [end]
   * @param {string} [type]
   */
  slice(start = undefined, end = undefined, type = undefined) {
    const part = new Blob([], { type })
    part.#bytes = this.#bytes.subarray(start, end)
    return part
  }

  async arrayBuffer() { return this.#bytes.slice().buffer }
  async bytes() { return this.#bytes.slice() }
  // Unlike the standard and a body's text, workerd keeps a BOM here.
  async text() { return decode(this.#bytes, true) }

  stream() {
    const bytes = this.#bytes
    let at = 0
    const stream = new ReadableStream({
      type: "bytes",
      pull(controller) {
        if (at < bytes.length) controller.enqueue(bytes.slice(at, at += PIECE))
        else controller.close()
      },
    })
    lengths.set(stream, bytes.length)
    return stream
  }

  static {
    blobBytes = (blob) => blob.#bytes
  }
}

export class File extends Blob {
  #name
  #lastModified

  /**
   * @param {Iterable<unknown>} parts
   * @param {string} name
   * @param {{type?: string, lastModified?: number} | null} [options]
   */
  constructor(parts, name, options = undefined) {
    if (arguments.length < 2) throw badArgument("File", "", 2, "string")
    super(parts, options)
    this.#name = wellFormed(name)
    this.#lastModified = Math.trunc(+(options?.lastModified ?? Date.now())) || 0
  }

  get name() { return this.#name }
  get lastModified() { return this.#lastModified }
}

expose(Blob, File)
