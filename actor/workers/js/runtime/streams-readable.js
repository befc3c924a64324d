import { AbortSignal } from "./abort.js"
import { load } from "./lazy.js"
import {
  ReadableByteStreamController, ReadableStreamDefaultController,
} from "./streams-controller.js"
import { iteratorOf, sourceOfIterable } from "./streams-iterate.js"
import { pipe } from "./streams-pipe.js"
import { attempt, ignore, method, refuse } from "./streams-promise.js"
import { LOCKED, Reader, Source } from "./streams-source.js"
import { limitOf } from "./streams-strategy.js"
import { tee } from "./streams-tee.js"
import { sinkOf } from "./streams-writable.js"
import { INTERNAL, badArgument, expose, isObject } from "./webidl.js"

/**
 * @typedef {import("./streams-writable.js").WritableStream} WritableStream
 * @typedef {Partial<import("./streams-pipe.js").Options>} PipeOptions
 * @typedef {object} Underlying
 * @property {(controller: any) => unknown} [start]
 * @property {(controller: any) => unknown} [pull]
 * @property {(reason: unknown) => unknown} [cancel]
 * @property {string} [type]
 * @property {number} [autoAllocateChunkSize]
 */

/** @type {(value: unknown) => Source | undefined} */
export let sourceOf

/**
 * Reports whether a stream has been read or cancelled.
 * @param {unknown} stream
 */
export const isDisturbed = (stream) => !!sourceOf(stream)?.disturbed

/**
 * Reports whether a stream has been read to its end or cancelled.
 * @param {unknown} stream
 */
export const isUsedUp = (stream) => isDisturbed(stream) && sourceOf(stream)?.state === "closed"

/**
 * Lets a stream of the runtime have BYOB readers. All its chunks must be Uint8Arrays.
 * @param {ReadableStream} stream
 */
export function allowByob(stream) {
  /** @type {Source} */ (sourceOf(stream)).byob = true
}

/**
 * The bytes that unread streams will have. R2 takes only these streams, so -1 marks one whose
 * length workerd may know, although we do not.
 * @type {WeakMap<object, number>}
 */
export const lengths = new WeakMap()

/** @param {Source} source */
export const readableOf = (source) =>
  new ReadableStream(/** @type {any} */ (INTERNAL), /** @type {any} */ (source))

export class ReadableStream {
  /** @type {Source} */
  #source

  /**
   * @param {Underlying} [underlying]
   * @param {import("./streams-strategy.js").Strategy} [strategy]
   */
  constructor(underlying = {}, strategy = undefined) {
    if (/** @type {unknown} */ (underlying) === INTERNAL) {
      this.#source = /** @type {any} */ (strategy)
      return
    }
    if (!isObject(underlying)) throw badArgument("ReadableStream", "", 1, "UnderlyingSource")
    const chunkSize = Math.trunc(underlying.autoAllocateChunkSize ?? 4096)
    const cancel = method(underlying, "cancel"), pull = method(underlying, "pull")
    const start = method(underlying, "start"), type = underlying.type
    const bytes = type !== undefined
    if (bytes && `${type}` !== "bytes") {
      throw new TypeError(`"${type}" is not a valid type of ReadableStream.`)
    }
    if (!(chunkSize > 0)) throw new TypeError("The autoAllocateChunkSize option cannot be zero.")
    const limit = limitOf(strategy, bytes ? 0 : 1)
    if (bytes) limit.size = (/** @type {Uint8Array} */ chunk) => chunk.length
    const source = this.#source = new Source({
      pull: () => attempt(pull, underlying, controller),
      cancel: (reason) => attempt(cancel, underlying, reason),
    }, limit)
    source.bytes = source.byob = bytes
    source.onDemand = !!pull && strategy?.highWaterMark === 0
    if ("expectedLength" in underlying) lengths.set(this, -1)
    /** @type {object} */
    const controller = bytes
      ? new ReadableByteStreamController(INTERNAL, source, chunkSize)
      : new ReadableStreamDefaultController(INTERNAL, source)
    // As in workerd, an exception of start fails the stream, not its constructor.
    source.start(attempt(start, underlying, controller))
  }

  /** @param {Iterable<unknown> | AsyncIterable<unknown>} iterable */
  static from(iterable) {
    return readableOf(sourceOfIterable(iterable))
  }

  get locked() { return this.#source.reader !== undefined }

  /** @param {unknown} [reason] */
  cancel(reason = undefined) {
    return this.#source.reader ? refuse(LOCKED) : this.#source.cancel(reason)
  }

  /**
   * @param {{mode?: string}} [options]
   * @returns {ReadableStreamDefaultReader} or, with a mode, a BYOB reader
   */
  getReader(options = undefined) {
    if (options != null && !isObject(options)) {
      throw badArgument("ReadableStream", "getReader", 1, "GetReaderOptions")
    }
    const mode = options?.mode
    if (mode === undefined) return new ReadableStreamDefaultReader(this)
    if (`${mode}` !== "byob") {
      throw new TypeError("mode must be undefined or 'byob' in getReader().")
    }
    return new (load("./streams-byob.js").ReadableStreamBYOBReader)(this)
  }

  /**
   * @template {ReadableStream} R
   * @param {{readable: R, writable: WritableStream}} pair
   * @param {PipeOptions} [options]
   */
  pipeThrough(pair, options = undefined) {
    const source = this.#source, readable = pair.readable
    const sink = sourceOf(readable) && sinkOf(pair.writable)
    if (!sink) throw badArgument("ReadableStream", "pipeThrough", 1, "Transform")
    pipe(source, sink, pipeOptions(options)).then(undefined, ignore)
    return readable
  }

  /**
   * @param {WritableStream} destination
   * @param {PipeOptions} [options]
   * @returns {Promise<void>}
   */
  pipeTo(destination, options = undefined) {
    return attempt(() => {
      const sink = sinkOf(destination)
      if (!sink) throw badArgument("ReadableStream", "pipeTo", 1, "WritableStream")
      return pipe(this.#source, sink, pipeOptions(options))
    }, undefined)
  }

  tee() {
    const branches = tee(this.#source).map(readableOf)
    if (lengths.has(this)) for (const branch of branches) lengths.set(branch, -1)
    return branches
  }

  /** @param {{preventCancel?: boolean}} [options] */
  values(options = undefined) {
    return iteratorOf(this.#source, !!options?.preventCancel)
  }

  /** @param {{preventCancel?: boolean}} [options] */
  [Symbol.asyncIterator](options = undefined) {
    return this.values(options)
  }

  static {
    sourceOf = (value) => isObject(value) && #source in value ? value.#source : undefined
  }
}

/** @param {PipeOptions | undefined} options */
function pipeOptions(options) {
  const { preventAbort, preventCancel, preventClose, signal } = options ?? {}
  if (signal !== undefined && !(signal instanceof AbortSignal)) {
    throw badArgument("ReadableStream", "pipeTo", 2, "PipeToOptions")
  }
  return { preventAbort, preventCancel, preventClose, signal }
}

export class ReadableStreamDefaultReader {
  #reader

  /** @param {ReadableStream} stream */
  constructor(stream) {
    const source = sourceOf(stream)
    if (!source) throw badArgument("ReadableStreamDefaultReader", "", 1, "ReadableStream")
    this.#reader = new Reader(source)
  }

  /** @returns {Promise<void>} */
  get closed() { return this.#reader.closed.promise }

  /** @returns {Promise<{value: any, done: boolean}>} */
  read() {
    return new Promise((resolve, fail) => this.#reader.read({
      chunk: (value) => resolve({ value, done: false }),
      close: () => resolve({ value: undefined, done: true }),
      fail,
    }))
  }

  /** @param {unknown} [reason] */
  cancel(reason = undefined) {
    return this.#reader.cancel(reason)
  }

  releaseLock() {
    this.#reader.release()
  }
}

expose(ReadableStream, ReadableStreamDefaultReader)
