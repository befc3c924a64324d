// Moves the bodies of R2 files to and from their blobs, piece by piece: see
// actor/workers/stores/r2.
import { Blob, blobBytes } from "./blob.js"
import { chunkBytes, lengthOf, takeForStore, takeInlet } from "./body.js"
import { bytesOf, encode, isBufferSource } from "./encoding.js"
import { host } from "./host.js"
import { makeError } from "./r2-options.js"
import { Store, Turn } from "./store.js"
import { lengths } from "./streams-readable.js"
import { ReadableStream } from "./streams.js"
import { badArgument } from "./webidl.js"

/** @typedef {{id: string, size: number}} Extent */

const MAX_INLINE = 64 << 10, PIECE = 1 << 20, MAX_BLOB = 32 << 20, MAX_FILE = 1 << 30

/** A larger buffer is read in place, because the isolate may have no room for a copy. */
const MAX_COPY = 16 << 20

/** Such buffers, whose owners could change them during the upload. */
const borrowed = new WeakSet()

const ignore = () => {}

/** @param {Store} bucket @param {string} id */
const openBlob = (bucket, id) => new Store("RingfenceBlob", `${bucket.key}/${id}`)

/** Gives the refusal of a call R2's form. @param {string} method @param {Promise<any>} call */
export const nameErrors = (method, call) => call.catch((error) => {
  throw typeof error.code === "string" ? makeError(method, error.message, error.code) : error
})

/**
 * @param {unknown} value @param {string} owner @param {string} method
 * @returns {Uint8Array | ReadableStream}
 */
export function checkBody(value, owner, method) {
  if (typeof value === "string") return encode(value)
  if (value instanceof Blob) return blobBytes(value)
  if (isBufferSource(value)) {
    const bytes = bytesOf(value)
    if (bytes.length <= MAX_COPY) return new Uint8Array(bytes)
    borrowed.add(bytes)
    return bytes
  }
  if (!(value instanceof ReadableStream)) {
    throw badArgument(owner, method, 2,
      "JsReadableStream or ArrayBuffer or ArrayBufferView or string or Blob")
  }
  if (lengths.has(value)) return value
  throw new TypeError("Provided readable stream must have a known length (request/response body " +
    "or readable half of FixedLengthStream)")
}

/** @param {Uint8Array} bytes */
function sumMD5(bytes) {
  let state = null
  for (let at = 0; at < bytes.length; at += PIECE) {
    state = host.hashUpdate("MD5", state, bytes.subarray(at, at + PIECE))
  }
  return host.textFromBytes(host.hashSum("MD5", state), "hex")
}

/** Stores one body. It fills the next piece while the last one is on its way. */
export class BodyWriter {
  /** @type {Extent[]} */
  blobs = []
  /** The body, if it stays in the bucket. @type {Uint8Array | undefined} */
  inline
  #bucket
  #method
  #note
  /** The states of the hashes. @type {Map<string, ArrayBuffer | null>} */
  #hashes
  #buffer = new Uint8Array()
  #filled = 0
  #sent = 0
  #sending = Promise.resolve()
  /** That of the piece in the buffer. @type {Turn | undefined} */
  #turn
  /** Cancels the call that abandons the blobs when the request or object ends. */
  #cancelCleanup = ignore

  /**
   * @param {Store} bucket
   * @param {string} method for errors
   * @param {{file: object, upload?: string}} note
   * @param {string} [hash] to compute besides MD5
   */
  constructor(bucket, method, note, hash = "MD5") {
    this.#bucket = bucket
    this.#method = method
    this.#note = note
    this.#hashes = new Map([["MD5", null], [hash, null]])
  }

  /**
   * Writes the body, and calls commit once all of it is durable.
   * @param {Uint8Array | ReadableStream} body @param {() => Promise<any>} commit
   */
  async store(body, commit) {
    try {
      const sum = borrowed.has(body) && sumMD5(/** @type {Uint8Array} */ (body))
      await (body instanceof ReadableStream ? this.#addStream(body) : this.#addBytes(body))
      if (this.#sent + this.#filled <= MAX_INLINE && this.#note.upload === undefined) {
        this.inline = this.#takePiece()
      } else if (this.#filled > 0) {
        await this.#sendPiece()
      }
      await this.#sending
      if (sum && sum !== this.sumHash("MD5")) {
        throw new TypeError(`cannot store the buffer: it changed during ${this.#method}(); await ` +
          "the upload before you reuse a buffer above 16 MiB")
      }
      const committed = commit()
      this.#cancelCleanup() // the commit goes on without its request
      return await nameErrors(this.#method, committed)
    } catch (error) {
      if (this.blobs.length > 0) this.#abandonBlobs().catch(ignore)
      throw error
    } finally {
      this.#turn?.end()
    }
  }

  async #abandonBlobs() {
    this.#planCleanup()
    await this.#sending.catch(ignore) // a piece that arrived after the clean-up would stay forever
    this.#cancelCleanup()
    await this.#bucket.read("Abandon", this.blobs)
  }

  #planCleanup() {
    this.#cancelCleanup()
    this.#cancelCleanup = this.#bucket.readAtEnd("Abandon", this.blobs)
  }

  /** @param {string} hash */
  sumHash(hash) {
    return host.textFromBytes(host.hashSum(hash, this.#hashes.get(hash) ?? null), "hex")
  }

  /** @param {ReadableStream} stream */
  async #addStream(stream) {
    const inlet = takeInlet(stream)
    if (inlet) return this.#addInlet(inlet)
    const reader = takeForStore(stream).getReader()
    try {
      this.#checkSize(lengthOf(stream))
      for (let next; !(next = await reader.read()).done;) {
        await this.#addBytes(chunkBytes(next.value))
      }
    } catch (error) {
      reader.cancel(error).catch(ignore)
      throw error
    }
  }

  /** @param {import("./inlet.js").Inlet} inlet */
  async #addInlet(inlet) {
    try {
      this.#checkSize(inlet.length)
      for (let last = false; !last;) {
        [this.#buffer, last] = await inlet.read(false, this.#turn = new Turn(this.#bucket, PIECE))
        this.#filled = this.#buffer.length
        this.#checkSize(this.#sent + this.#filled)
        if (this.#filled === PIECE) await this.#sendPiece()
      }
    } finally {
      inlet.close()
    }
  }

  /** @param {Uint8Array} bytes */
  async #addBytes(bytes) {
    const { length } = bytes
    this.#checkSize(this.#sent + this.#filled + length)
    for (let at = 0; at < length;) {
      if (bytes.length !== length) throw new TypeError("The buffer was detached during the upload.")
      const some = bytes.subarray(at, at += PIECE - this.#filled), end = this.#filled + some.length
      if (end > this.#buffer.length) {
        const old = this.#buffer
        this.#buffer = new Uint8Array(Math.min(Math.max(end, 2 * old.length), PIECE))
        this.#buffer.set(old)
      }
      this.#buffer.set(some, this.#filled)
      this.#filled = end
      if (end === PIECE) await this.#sendPiece()
    }
  }

  /** @param {number} size */
  #checkSize(size) {
    if (size <= MAX_FILE) return
    throw makeError(this.#method,
      "Your proposed upload exceeds the maximum allowed object size. The limit is 1 GiB.", 100100)
  }

  #takePiece() {
    const piece = this.#buffer.subarray(0, this.#filled)
    for (const [hash, state] of this.#hashes) {
      this.#hashes.set(hash, host.hashUpdate(hash, state, piece))
    }
    this.#buffer = new Uint8Array() // a retry needs the old one
    this.#filled = 0
    return piece
  }

  async #sendPiece() {
    const data = this.#takePiece(), offset = this.#sent % MAX_BLOB
    await this.#sending
    if (offset === 0) {
      const id = await nameErrors(this.#method, this.#bucket.write("Note", this.#note))
      this.blobs.push({ id, size: 0 })
      this.#planCleanup()
    }
    const blob = this.blobs[this.blobs.length - 1]
    blob.size += data.length
    this.#sent += data.length
    this.#sending =
      nameErrors(this.#method, openBlob(this.#bucket, blob.id).read("Append", { offset, data }))
    const turn = this.#turn
    this.#turn = undefined
    this.#sending.catch(ignore).then(() => turn?.end()) // its error is awaited later
  }
}

/**
 * Yields a range of a file. Each piece is fetched only when it is asked for.
 * @param {Store} bucket @param {Extent[]} blobs @param {{offset: number, length: number}} range
 * @returns {AsyncGenerator<Uint8Array, void>}
 */
export async function* readPieces(bucket, blobs, { offset, length }) {
  for (const { id, size } of blobs) {
    while (offset < size && length > 0) {
      const piece = await nameErrors("get", openBlob(bucket, id).read("Read", { offset, length }))
      offset += piece.length
      length -= piece.length
      yield piece
    }
    offset -= size
  }
}
