import { Latch, RESOLVED, attempt, defer, method } from "./streams-promise.js"
import { readableOf } from "./streams-readable.js"
import { Sink } from "./streams-sink.js"
import { Source } from "./streams-source.js"
import { limitOf } from "./streams-strategy.js"
import { writableOf } from "./streams-writable.js"
import { INTERNAL, badArgument, expose, internalOnly, isObject } from "./webidl.js"

/**
 * @typedef {import("./streams-strategy.js").Strategy} Strategy
 * @typedef {object} Transformer
 * @property {(controller: TransformStreamDefaultController) => unknown} [start]
 * @property {(chunk: any, controller: TransformStreamDefaultController) => unknown} [transform]
 * @property {(controller: TransformStreamDefaultController) => unknown} [flush]
 * @property {(reason: unknown) => unknown} [cancel]
 * @property {undefined} [readableType]
 * @property {undefined} [writableType]
 */

/** The state of a transform stream: the consumer of its sink, and the producer of its source. */
class Link {
  /** Pending while the readable side wants no chunk. */
  #wanted = new Latch()
  /** @type {Promise<void> | undefined} the flush or the cancel; only one of them runs */
  #ending
  #transformer
  #transform
  #flush
  #cancel
  /** @type {TransformStreamDefaultController} */
  #controller = new TransformStreamDefaultController(INTERNAL, this)

  /**
   * @param {Transformer} transformer
   * @param {Strategy} [writable]
   * @param {Strategy} [readable]
   */
  constructor(transformer, writable, readable) {
    this.#transformer = transformer
    this.#cancel = method(transformer, "cancel")
    this.#flush = method(transformer, "flush")
    this.#transform = method(transformer, "transform")
    const start = method(transformer, "start"), started = defer()
    if (transformer.readableType !== undefined || transformer.writableType !== undefined) {
      throw new RangeError("A transformer must have no readableType and no writableType.")
    }
    const ready = () => new Promise((resolve) => resolve(started.promise))
    /** @type {Sink} */
    this.sink = new Sink(this, limitOf(writable, 1)).start(ready())
    /** @type {Source} */
    this.source = new Source(this, limitOf(readable, 0)).start(ready())
    try {
      started.resolve(start && Reflect.apply(start, transformer, [this.#controller]))
    } catch (error) {
      started.reject(error) // as in workerd, the streams fail, not the constructor
    }
  }

  /** @param {unknown} chunk */
  write(chunk) {
    if (!this.#wanted.pending) return this.#pass(chunk)
    return this.#wanted.promise.then(() => {
      if (this.sink.state === "erroring") throw this.sink.error
      return this.#pass(chunk)
    })
  }

  /** @param {unknown} chunk */
  #pass(chunk) {
    const passed = this.#transform
      ? attempt(this.#transform, this.#transformer, chunk, this.#controller)
      : attempt(this.enqueue, this, chunk)
    return passed.then(undefined, (error) => {
      this.fail(error)
      throw error
    })
  }

  close() {
    return this.#end(this.#flush, this.#controller, this.source, () => this.source.close())
  }

  /** @param {unknown} reason */
  abort(reason) {
    return this.#end(this.#cancel, reason, this.source, () => this.source.fail(reason))
  }

  pull() {
    this.#wanted.resolve()
    return RESOLVED
  }

  /** @param {unknown} reason */
  cancel(reason) {
    return this.#end(this.#cancel, reason, this.sink, () => this.failWrites(reason))
  }

  /**
   * Tells the transformer that one side has ended, and then ends the other.
   * @param {Function | undefined} tell
   * @param {unknown} argument
   * @param {Source | Sink} other
   * @param {() => void} endOther
   */
  #end(tell, argument, other, endOther) {
    if (this.#ending) return this.#ending
    const { promise, resolve, reject } = defer()
    this.#ending = promise
    attempt(tell, this.#transformer, argument).then(() => {
      if (other.state === "errored") return reject(other.error)
      endOther()
      resolve()
    }, (error) => {
      if (other === this.sink) this.failWrites(error)
      else other.fail(error)
      reject(error)
    })
    return promise
  }

  /** @param {unknown} chunk */
  enqueue(chunk) {
    if (!this.source.open) {
      throw new TypeError("The readable side of this TransformStream is no longer readable.")
    }
    try {
      this.source.enqueue(chunk)
    } catch (error) {
      this.failWrites(error)
      throw this.source.error
    }
    if (!this.source.wantsChunk && !this.#wanted.pending) this.#wanted = new Latch()
  }

  /** @param {unknown} error */
  fail(error) {
    this.source.fail(error)
    this.failWrites(error)
  }

  /** @param {unknown} error */
  failWrites(error) {
    this.#cancel = undefined
    this.sink.fail(error)
    this.#wanted.resolve() // a write that waits for a read must fail too
  }
}

export class TransformStream {
  #readable
  #writable

  /**
   * @param {Transformer} [transformer]
   * @param {Strategy} [writableStrategy]
   * @param {Strategy} [readableStrategy]
   */
  constructor(transformer = {}, writableStrategy = undefined, readableStrategy = undefined) {
    const internal = /** @type {unknown} */ (transformer) === INTERNAL // source and sink follow
    if (!internal && !isObject(transformer)) {
      throw badArgument("TransformStream", "", 1, "Transformer")
    }
    const link = internal ? /** @type {Link} */ (writableStrategy)
      : new Link(transformer, writableStrategy, readableStrategy)
    this.#readable = readableOf(link.source)
    this.#writable = writableOf(link.sink)
  }

  get readable() { return this.#readable }
  get writable() { return this.#writable }
}

export class TransformStreamDefaultController {
  #link

  /**
   * @param {unknown} key
   * @param {Link} link
   */
  constructor(key, link) {
    internalOnly(key)
    this.#link = link
  }

  get desiredSize() { return this.#link.source.desiredSize }

  /** @param {unknown} [chunk] */
  enqueue(chunk = undefined) {
    this.#link.enqueue(chunk)
  }

  /** @param {unknown} [error] */
  error(error = undefined) {
    this.#link.fail(error)
  }

  terminate() {
    this.#link.source.close()
    this.#link.failWrites(new TypeError("The transform stream has been terminated"))
  }
}

expose(TransformStream, TransformStreamDefaultController)
