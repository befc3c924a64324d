// What the producer of a readable stream gets.
import { bytesOf, isBufferSource } from "./encoding.js"
import { INTERNAL, badArgument, expose, internalOnly } from "./webidl.js"

/** @typedef {import("./streams-source.js").Source} Source */

const CLOSED = "This ReadableStream is closed."

export class ReadableStreamDefaultController {
  #source

  /**
   * @param {unknown} key
   * @param {Source} source
   */
  constructor(key, source) {
    internalOnly(key)
    this.#source = source
  }

  get desiredSize() { return this.#source.desiredSize }

  /** @param {unknown} [chunk] */
  enqueue(chunk = undefined) {
    if (!this.#source.open) throw new TypeError("Unable to enqueue")
    this.#source.enqueue(chunk)
  }

  close() {
    if (!this.#source.open) throw new TypeError(CLOSED)
    this.#source.close()
  }

  /** @param {unknown} [error] */
  error(error = undefined) {
    this.#source.fail(error)
  }
}

/**
 * Takes the memory of a view from its owner, whose buffer is empty afterwards.
 * @param {Uint8Array<any>} view
 * @param {number} [length]
 */
function take(view, length = view.length) {
  const offset = view.byteOffset
  return new Uint8Array(view.buffer.transferToFixedLength(), offset, length)
}

export class ReadableByteStreamController {
  #source
  #chunkSize
  /** @type {ReadableStreamBYOBRequest | null} */
  #request = null

  /**
   * @param {unknown} key
   * @param {Source} source
   * @param {number} chunkSize
   */
  constructor(key, source, chunkSize) {
    internalOnly(key)
    this.#source = source
    this.#chunkSize = chunkSize
  }

  get desiredSize() { return this.#source.desiredSize }

  /** As in workerd, each read that waits offers a buffer, also without autoAllocateChunkSize. */
  get byobRequest() {
    const source = this.#source
    if (!source.starved) return null
    if (this.#request) return this.#request
    const { fill, demand } = source
    const view = fill?.rest ?? demand?.rest.slice() ?? new Uint8Array(this.#chunkSize)
    const atLeast = demand ? demand.min - demand.filled : 1
    return this.#request = new ReadableStreamBYOBRequest(INTERNAL, view, atLeast, (chunk) => {
      const cancelled = !source.open && !source.starved
      if (cancelled || source.open !== chunk.length > 0) {
        throw new TypeError(source.open ? "The response must not be empty." : CLOSED)
      }
      if (source.open) chunk = fill && fill === source.fill ? fill.reclaim(chunk) : take(chunk)
      this.#forgetRequest()
      if (source.open) source.enqueue(chunk)
      else source.starved = false
    })
  }

  /** @param {ArrayBuffer | ArrayBufferView} chunk */
  enqueue(chunk) {
    if (!isBufferSource(chunk)) {
      throw badArgument("ReadableByteStreamController", "enqueue", 1, "BufferSource")
    }
    const bytes = bytesOf(chunk)
    if (bytes.length === 0) throw new TypeError("Cannot enqueue a zero-length ArrayBuffer.")
    if (!this.#source.open) throw new TypeError(CLOSED)
    const fill = this.#request && this.#source.fill
    const taken = bytes.buffer === fill?.buffer ? new Uint8Array(bytes) : take(bytes)
    fill?.detach()
    this.#forgetRequest()
    this.#source.enqueue(taken)
  }

  close() {
    if (!this.#source.open) throw new TypeError(CLOSED)
    const error = this.#source.fill?.checkEnd()
    if (error) {
      this.error(error)
      throw error
    }
    this.#source.close()
  }

  /** @param {unknown} [error] */
  error(error = undefined) {
    this.#forgetRequest()
    this.#source.fail(error)
  }

  #forgetRequest() {
    if (this.#request) invalidate(this.#request)
    this.#request = null
  }
}

/** @type {(request: ReadableStreamBYOBRequest) => void} */
let invalidate

export class ReadableStreamBYOBRequest {
  /** @type {Uint8Array | null} */
  #view
  #atLeast
  #respond

  /**
   * @param {unknown} key
   * @param {Uint8Array} view
   * @param {number} atLeast the bytes that the read still needs
   * @param {(chunk: Uint8Array) => void} respond
   */
  constructor(key, view, atLeast, respond) {
    internalOnly(key)
    this.#view = view
    this.#atLeast = atLeast
    this.#respond = respond
  }

  get view() { return this.#view }
  get atLeast() { return this.#view && this.#atLeast }

  /** @param {number} written */
  respond(written) {
    const view = this.#valid()
    if (view.length === 0) throw new TypeError("Cannot respond with a zero-length or detached view")
    if (!(written >= 0 && written <= view.length)) {
      throw new RangeError("The number of bytes written does not fit the view.")
    }
    this.#respond(view.subarray(0, written))
  }

  /** @param {ArrayBufferView} view */
  respondWithNewView(view) {
    this.#valid()
    const buffer = /** @type {any} */ (view?.buffer ?? view)
    if (buffer?.detached !== false) throw new TypeError("Unable to use non-detachable ArrayBuffer.")
    this.#respond(bytesOf(view))
  }

  #valid() {
    if (!this.#view) throw new TypeError("This ReadableStreamBYOBRequest has been invalidated.")
    return this.#view
  }

  static {
    invalidate = (request) => {
      request.#view = null
    }
  }
}

expose(ReadableStreamDefaultController, ReadableByteStreamController, ReadableStreamBYOBRequest)
