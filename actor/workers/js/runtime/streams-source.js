// The state of a readable stream and of its reader. Users never see these objects.
import { Latch, ignore, refuse } from "./streams-promise.js"
import { Queue } from "./streams-queue.js"

export const LOCKED = "This ReadableStream is currently locked to a reader."
export const RELEASED = "This ReadableStream reader has been released."

/**
 * @typedef {object} Read a read that waits; one of its functions is called, once
 * @property {(chunk: any) => void} chunk
 * @property {() => void} close
 * @property {(error: unknown) => void} fail
 * @property {Source} [branch] the branch of a tee that has asked for the chunk
 *
 * @typedef {object} Producer
 * @property {() => Promise<unknown>} pull
 * @property {(reason: unknown) => Promise<unknown>} cancel
 */

export class Source {
  /** @type {"readable" | "closed" | "errored"} */
  state = "readable"
  /** @type {unknown} */
  error
  /** @type {Reader | undefined} */
  reader
  /** Settles with the stream, if node:stream watches it. @type {Latch | undefined} */
  outcome
  disturbed = false
  /** Whether the stream has the type "bytes". */
  bytes = false
  /** Whether it takes BYOB readers. All its chunks are Uint8Arrays then. */
  byob = false
  /** Whether a read has found the queue empty, and no chunk has come since. */
  starved = false
  /** Whether its owner has asked that nothing is pulled before somebody wants it. */
  onDemand = false

  /** @type {Queue<unknown>} */
  #queue = new Queue()
  #limit
  /** @type {Producer | undefined} dropped at the end, so that what it holds can be freed */
  #producer
  #started = false
  #closing = false
  #pulling = false
  #pullAgain = false

  /**
   * @param {Producer} producer
   * @param {import("./streams-strategy.js").Limit} limit
   */
  constructor(producer, limit) {
    this.#producer = producer
    this.#limit = limit
  }

  /** @param {Promise<unknown>} [ready] nothing is pulled before */
  start(ready = Promise.resolve()) {
    ready.then(() => {
      this.#started = true
      this.#pull()
    }, (error) => this.fail(error))
    return this
  }

  /** Whether the producer may still enqueue or close. */
  get open() {
    return !this.#closing && this.state === "readable"
  }

  get desiredSize() {
    if (this.state === "readable") return this.#limit.highWaterMark - this.#queue.total
    return this.state === "closed" ? 0 : null
  }

  get wantsChunk() {
    return this.#started && this.open &&
      (!!this.reader?.reads.first || this.#limit.highWaterMark > this.#queue.total)
  }

  #pull() {
    if (!this.wantsChunk) return
    if (this.#pulling) {
      this.#pullAgain = true
      return
    }
    this.#pulling = true
    this.#producer?.pull().then(() => {
      this.#pulling = false
      if (!this.#pullAgain) return
      this.#pullAgain = false
      this.#pull()
    }, (error) => this.fail(error))
  }

  /** @param {unknown} chunk */
  enqueue(chunk) {
    if (!this.open) return
    const reads = this.reader?.reads
    if (this.reader?.fillReads) {
      this.#queue.push(chunk, /** @type {Uint8Array} */ (chunk).length)
      return this.#fillReads()
    }
    if (reads?.first) {
      const read = reads.shift()
      this.starved = !!reads.first
      read.chunk(chunk)
    } else {
      this.starved = false
      try {
        const size = this.#limit.size
        this.#queue.push(chunk, size ? +size(chunk) : 1)
      } catch (error) {
        this.fail(error)
        throw error
      }
    }
    this.#pull()
  }

  /**
   * The oldest read of a BYOB reader.
   * @returns {import("./streams-byob.js").Fill | undefined}
   */
  get fill() {
    return this.reader?.fillReads && /** @type {any} */ (this.reader.reads.first?.value)
  }

  /**
   * The BYOB read for which the next chunk is meant, here or behind a tee.
   * @returns {import("./streams-byob.js").Fill | undefined}
   */
  get demand() {
    return this.fill ?? this.reader?.reads.first?.value.branch?.demand
  }

  #fillReads() {
    const { reads, fillReads } = /** @type {Reader} */ (this.reader)
    const complete = fillReads?.(reads, this.#queue) ?? []
    this.starved = !!reads.first
    for (const read of complete) read.close()
    if (this.#closing && !this.#queue.first && this.state === "readable") this.#end()
    else this.#pull()
  }

  /** Closes the stream once its queue has been read. */
  close() {
    if (!this.open) return
    this.#closing = true
    if (!this.#queue.first) this.#end()
  }

  #end() {
    this.state = "closed"
    this.outcome?.resolve()
    this.#producer = undefined
    this.reader?.closed.resolve()
    for (const reads = this.reader?.reads; reads?.first;) reads.shift().close()
  }

  /** @param {unknown} error */
  fail(error) {
    if (this.state !== "readable") return
    this.state = "errored"
    this.outcome?.reject(error)
    this.error = error
    this.starved = false
    this.#queue.clear()
    this.#producer = undefined
    this.reader?.fail(error)
  }

  /**
   * @param {unknown} reason
   * @returns {Promise<void>}
   */
  cancel(reason) {
    this.disturbed = true
    if (this.state === "closed") return Promise.resolve()
    if (this.state === "errored") return Promise.reject(this.error)
    const producer = /** @type {Producer} */ (this.#producer)
    this.starved = false
    this.#queue.clear()
    this.#end()
    return producer.cancel(reason).then(ignore)
  }

  /** @param {Read} read of the stream's reader */
  read(read) {
    this.disturbed = true
    if (this.state === "closed") return read.close()
    if (this.state === "errored") return read.fail(this.error)
    if (this.reader?.fillReads) {
      this.reader.reads.push(read)
      return this.#fillReads()
    }
    if (!this.#queue.first) {
      this.reader?.reads.push(read)
      this.starved = true
      return this.#pull()
    }
    const chunk = this.#queue.shift()
    if (this.#closing && !this.#queue.first) this.#end()
    else this.#pull()
    read.chunk(chunk)
  }
}

/** A reader locks its stream until it is released. */
export class Reader {
  /** @type {Source | undefined} undefined once released */
  source
  /** @type {Queue<Read>} */
  reads = new Queue()
  closed = new Latch()
  /**
   * Set for a BYOB reader: see streams-byob.js.
   * @type {((reads: Queue<Read>, chunks: Queue<any>) => Read[]) | undefined}
   */
  fillReads

  /** @param {Source} source */
  constructor(source) {
    if (source.reader) throw new TypeError(LOCKED)
    source.reader = this
    this.source = source
    if (source.state === "closed") this.closed.resolve()
    else if (source.state === "errored") this.closed.reject(source.error)
  }

  /** @param {Read} read */
  read(read) {
    if (this.source) this.source.read(read)
    else read.fail(new TypeError(RELEASED))
  }

  /** @param {unknown} reason */
  cancel(reason) {
    return this.source ? this.source.cancel(reason) : refuse(RELEASED)
  }

  release() {
    if (!this.source) return
    this.source = this.source.reader = undefined
    this.fail(new TypeError(RELEASED))
  }

  /** @param {unknown} error */
  fail(error) {
    this.closed.reject(error)
    while (this.reads.first) this.reads.shift().fail(error)
  }
}
