import { attempt, method, refuse } from "./streams-promise.js"
import { LOCKED, RELEASED, Sink, Writer } from "./streams-sink.js"
import { limitOf } from "./streams-strategy.js"
import { INTERNAL, badArgument, expose, internalOnly, isObject } from "./webidl.js"

/**
 * @typedef {object} Underlying
 * @property {(controller: WritableStreamDefaultController) => unknown} [start]
 * @property {(chunk: any, controller: WritableStreamDefaultController) => unknown} [write]
 * @property {() => unknown} [close]
 * @property {(reason: unknown) => unknown} [abort]
 * @property {undefined} [type]
 */

/** @type {(value: unknown) => Sink | undefined} */
export let sinkOf

/** @param {Sink} sink */
export const writableOf = (sink) =>
  new WritableStream(/** @type {any} */ (INTERNAL), /** @type {any} */ (sink))

export class WritableStream {
  /** @type {Sink} */
  #sink

  /**
   * @param {Underlying} [underlying]
   * @param {import("./streams-strategy.js").Strategy} [strategy]
   */
  constructor(underlying = {}, strategy = undefined) {
    if (/** @type {unknown} */ (underlying) === INTERNAL) {
      this.#sink = /** @type {any} */ (strategy)
      return
    }
    if (!isObject(underlying)) throw badArgument("WritableStream", "", 1, "UnderlyingSink")
    const limit = limitOf(strategy, 1)
    const abort = method(underlying, "abort"), close = method(underlying, "close")
    const start = method(underlying, "start"), write = method(underlying, "write")
    if (underlying.type !== undefined) {
      throw new RangeError("Invalid underlying sink type. Only undefined is valid.")
    }
    this.#sink = new Sink({
      write: (chunk) => attempt(write, underlying, chunk, controller),
      close: () => attempt(close, underlying),
      abort: (reason) => attempt(abort, underlying, reason),
    }, limit)
    const controller = new WritableStreamDefaultController(INTERNAL, this.#sink)
    this.#sink.start(attempt(start, underlying, controller))
  }

  get locked() { return this.#sink.writer !== undefined }

  /** @param {unknown} [reason] */
  abort(reason = undefined) {
    return this.#sink.writer ? refuse(LOCKED) : this.#sink.abort(reason)
  }

  close() {
    return this.#sink.writer ? refuse(LOCKED) : this.#sink.close()
  }

  getWriter() {
    return new WritableStreamDefaultWriter(this)
  }

  static {
    sinkOf = (value) => isObject(value) && #sink in value ? value.#sink : undefined
  }
}

export class WritableStreamDefaultWriter {
  #writer

  /** @param {WritableStream} stream */
  constructor(stream) {
    const sink = sinkOf(stream)
    if (!sink) throw badArgument("WritableStreamDefaultWriter", "", 1, "WritableStream")
    this.#writer = new Writer(sink)
  }

  /** @returns {Promise<void>} */
  get closed() { return this.#writer.closed.promise }
  /** @returns {Promise<void>} */
  get ready() { return this.#writer.ready.promise }

  get desiredSize() {
    if (!this.#writer.sink) throw new TypeError(RELEASED)
    return this.#writer.sink.desiredSize
  }

  /** @param {unknown} [chunk] */
  write(chunk = undefined) {
    return this.#writer.sink?.write(this.#writer, chunk) ?? refuse(RELEASED)
  }

  close() {
    return this.#writer.sink?.close() ?? refuse(RELEASED)
  }

  /** @param {unknown} [reason] */
  abort(reason = undefined) {
    return this.#writer.sink?.abort(reason) ?? refuse(RELEASED)
  }

  releaseLock() {
    this.#writer.release()
  }
}

export class WritableStreamDefaultController {
  #sink

  /**
   * @param {unknown} key
   * @param {Sink} sink
   */
  constructor(key, sink) {
    internalOnly(key)
    this.#sink = sink
  }

  get signal() { return this.#sink.abortController.signal }

  /** @param {unknown} [error] */
  error(error = undefined) {
    this.#sink.fail(error)
  }
}

expose(WritableStream, WritableStreamDefaultWriter, WritableStreamDefaultController)
