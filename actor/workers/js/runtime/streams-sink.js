// The state of a writable stream and of its writer. Users never see these objects.
import { AbortController } from "./abort.js"
import { Latch, defer, refuse } from "./streams-promise.js"
import { Queue } from "./streams-queue.js"

export const LOCKED = "This WritableStream is currently locked to a writer."
export const RELEASED = "This WritableStream writer has been released."
export const CLOSED = "This WritableStream has been closed."

/**
 * @typedef {import("./streams-promise.js").Deferred} Deferred
 * @typedef {object} Consumer its functions run one at a time
 * @property {(chunk: any) => Promise<unknown>} write
 * @property {() => Promise<unknown>} close
 * @property {(reason: unknown) => Promise<unknown>} abort
 * @property {(chunk: unknown) => unknown} [copy] runs before a chunk is queued
 * @property {(reason: unknown) => void} [interrupt] ends the running write after an error
 */

export class Sink {
  /**
   * A stream is "erroring" from its error until the consumer's running call has ended.
   * @type {"writable" | "erroring" | "errored" | "closed"}
   */
  state = "writable"
  /** @type {unknown} */
  error
  /** @type {Writer | undefined} */
  writer
  /** Settles with the stream, if node:stream watches it. @type {Latch | undefined} */
  outcome
  /** Whether the queue has reached the high-water mark. */
  full
  /** @type {Deferred | undefined} a close that waits or runs */
  closing

  /** @type {Queue<{chunk: unknown, done: Deferred}>} the write that runs is the first */
  #queue = new Queue()
  #limit
  #consumer
  /** Whether the consumer starts, writes or closes. */
  #busy = true
  /** @type {{done: Deferred, tell: boolean} | undefined} tell is false if an error came first */
  #aborting
  /** @type {AbortController | undefined} */
  #abortController

  /**
   * @param {Consumer} consumer
   * @param {import("./streams-strategy.js").Limit} limit
   */
  constructor(consumer, limit) {
    this.#consumer = consumer
    this.#limit = limit
    this.full = limit.highWaterMark <= 0
  }

  /** @param {Promise<unknown>} ready nothing is written before */
  start(ready) {
    ready.then(() => {
      this.#busy = false
      this.#advance()
    }, (error) => this.#consumerFailed(error))
    return this
  }

  get abortController() {
    return this.#abortController ??= new AbortController()
  }

  /** Whether an abort takes effect without waiting for the running write. */
  get interruptible() {
    return !!this.#consumer.interrupt
  }

  get ended() {
    return this.state === "closed" || this.state === "errored"
  }

  get desiredSize() {
    if (this.state === "writable") return this.#limit.highWaterMark - this.#queue.total
    return this.state === "closed" ? 0 : null
  }

  /**
   * @param {Writer} writer
   * @param {unknown} chunk
   * @returns {Promise<void>}
   */
  write(writer, chunk) {
    let size = 1
    try {
      if (this.#consumer.copy) chunk = this.#consumer.copy(chunk)
      const measure = this.#limit.size
      if (measure && this.state === "writable" && !this.closing) size = +measure(chunk)
    } catch (error) {
      this.fail(error)
    }
    if (writer !== this.writer) return refuse(RELEASED) // by the function size
    if (this.state === "errored") return Promise.reject(this.error)
    if (this.closing || this.state === "closed") return refuse(CLOSED)
    if (this.state === "erroring") return Promise.reject(this.error)
    const done = defer()
    try {
      this.#queue.push({ chunk, done }, size)
    } catch (error) {
      this.fail(error)
      return Promise.reject(error)
    }
    this.#updateFull()
    this.#advance()
    return done.promise
  }

  /** @returns {Promise<void>} */
  close() {
    if (this.ended || this.closing) return refuse(CLOSED)
    const closing = this.closing = defer()
    if (this.state === "writable") this.writer?.ready.resolve()
    this.#advance()
    return closing.promise
  }

  /**
   * @param {unknown} reason
   * @returns {Promise<void>}
   */
  abort(reason) {
    if (this.ended) return Promise.resolve()
    try {
      this.abortController.abort(reason)
    } catch (error) {
      Promise.reject(error) // a listener has thrown: that is logged, and the stream still ends
    }
    if (this.ended) return Promise.resolve() // by a listener
    const { done } = this.#aborting ??= { done: defer(), tell: this.state === "writable" }
    this.fail(reason)
    return done.promise
  }

  /** @param {unknown} error */
  fail(error) {
    if (this.state !== "writable") return
    this.state = "erroring"
    this.error = error
    this.writer?.ready.reject(error)
    this.#consumer.interrupt?.(error)
    this.#advance()
  }

  #updateFull() {
    if (this.closing || this.state !== "writable") return
    const full = this.#queue.total >= this.#limit.highWaterMark
    if (full === this.full) return
    this.full = full
    if (!full) this.writer?.ready.resolve()
    else if (this.writer) this.writer.ready = new Latch()
  }

  #advance() {
    if (this.#busy || this.ended) return
    if (this.state === "erroring") this.#finishErroring()
    else if (this.#queue.first) this.#write(this.#queue.first.value)
    else if (this.closing) this.#close(this.closing)
  }

  /** @param {{chunk: unknown, done: Deferred}} write */
  #write({ chunk, done }) {
    this.#busy = true
    this.#consumer.write(chunk).then(() => {
      done.resolve()
      this.#busy = false
      this.#queue.shift()
      this.#updateFull()
      this.#advance()
    }, (error) => {
      done.reject(error)
      this.#consumerFailed(error)
    })
  }

  /** @param {Deferred} closing */
  #close(closing) {
    this.#busy = true
    this.#consumer.close().then(() => {
      // A close that succeeds wins over an abort or an error that came meanwhile.
      closing.resolve()
      this.#aborting?.done.resolve()
      this.closing = this.#aborting = this.error = undefined
      this.state = "closed"
      this.outcome?.resolve()
      this.writer?.closed.resolve()
    }, (error) => {
      closing.reject(error)
      this.#aborting?.done.reject(error)
      this.closing = this.#aborting = undefined
      this.#consumerFailed(error)
    })
  }

  /** @param {unknown} error */
  #consumerFailed(error) {
    this.#busy = false
    this.fail(error)
    this.#advance()
  }

  #finishErroring() {
    this.state = "errored"
    this.outcome?.reject(this.error)
    while (this.#queue.first) this.#queue.shift().done.reject(this.error)
    const aborting = this.#aborting
    this.#aborting = undefined
    const finish = () => {
      this.closing?.reject(this.error)
      this.closing = undefined
      this.writer?.closed.reject(this.error)
    }
    if (!aborting?.tell) {
      aborting?.done.reject(this.error)
      return finish()
    }
    this.#consumer.abort(this.error).then(() => {
      aborting.done.resolve()
      finish()
    }, (error) => {
      aborting.done.reject(error)
      finish()
    })
  }
}

/** A writer locks its stream until it is released. */
export class Writer {
  /** @type {Sink | undefined} undefined once released */
  sink
  ready = new Latch()
  closed = new Latch()

  /** @param {Sink} sink */
  constructor(sink) {
    if (sink.writer) throw new TypeError(LOCKED)
    sink.writer = this
    this.sink = sink
    if (sink.state === "erroring" || sink.state === "errored") this.ready.reject(sink.error)
    else if (!sink.full || sink.closing || sink.state === "closed") this.ready.resolve()
    if (sink.state === "closed") this.closed.resolve()
    else if (sink.state === "errored") this.closed.reject(sink.error)
  }

  release() {
    if (!this.sink) return
    this.sink = this.sink.writer = undefined
    const error = new TypeError(RELEASED)
    this.ready.reject(error)
    this.closed.reject(error)
  }
}
