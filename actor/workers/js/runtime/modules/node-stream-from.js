// Readable.from and Duplex.from.
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { wrongType } from "./node-errors.js"
import { readableFromWeb, writableFromWeb } from "./node-stream-adapters.js"
import { Duplex } from "./node-stream-duplex.js"
import { aborted, nullChunk, wrongResult } from "./node-stream-errors.js"
import { finished } from "./node-stream-finished.js"
import * as kinds from "./node-stream-kinds.js"
import { destroyAny } from "./node-stream-life.js"
import { Readable } from "./node-stream-readable.js"
import { Writable } from "./node-stream-writable.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const isThenable = (/** @type {any} */ value) => kinds.isFunction(value?.then)

/** Tells an iterator that its reader has gone. @param {any} iterator @param {unknown} error */
async function closeIterator(iterator, error) {
  if (error != null && kinds.isFunction(iterator.throw)) {
    const { value, done } = await iterator.throw(error)
    await value
    if (done) return
  }
  if (kinds.isFunction(iterator.return)) await (await iterator.return()).value
}

/** Returns a stream that reads an iterable. @type {Fn} */
export function fromIterable(iterable, options, Type = Readable) {
  if (typeof iterable === "string" || iterable instanceof Buffer) {
    return new Type({ objectMode: true, ...options, read() {
      this.push(iterable)
      this.push(null)
    } })
  }
  if (!kinds.isIterable(iterable)) throw wrongType("iterable", "Iterable", iterable)

  const isAsync = kinds.isAsyncIterable(iterable)
  const iterator = iterable[isAsync ? Symbol.asyncIterator : Symbol.iterator]()
  const stream = new Type({ objectMode: true, highWaterMark: 1, ...options })
  let busy = false

  async function pull() {
    try {
      for (let room = true; room;) {
        const { value, done } = isAsync ? await iterator.next() : iterator.next()
        if (done) return stream.push(null)
        const chunk = !isAsync && isThenable(value) ? await value : value
        if (chunk === null) throw nullChunk()
        room = stream.push(chunk)
      }
      busy = false
    } catch (error) {
      stream.destroy(error)
    }
    return undefined
  }

  stream._read = () => {
    if (busy) return
    busy = true
    pull()
  }
  stream._destroy = (/** @type {unknown} */ error, /** @type {Fn} */ done) => {
    closeIterator(iterator, error)
      .then(() => nextTick(done, error), (late) => nextTick(done, late || error))
  }
  return stream
}

/** The two streams behind a Duplex, and the callbacks of the Duplex that wait for them. */
export class Bridge {
  /** @type {Record<string, Fn | undefined>} */
  waiting = {}
  /** A stream behind the Duplex has ended, so that _destroy need not wait for one. */
  isOver = false

  /** @param {any} duplex */
  constructor(duplex) {
    this.duplex = duplex
  }

  /** Calls a callback, if it waits. @param {string} name @param {unknown[]} args */
  wake(name, ...args) {
    const callback = this.waiting[name]
    this.waiting[name] = undefined
    callback?.(...args)
  }

  /** Notes the end of a stream behind the Duplex. @param {unknown} error */
  settle(error) {
    this.isOver = true
    if (this.waiting.close) this.wake("close", error)
    else if (error) this.duplex.destroy(error)
  }

  /** Passes writes on. @param {any} to @param {any} last its "finish" is that of the Duplex */
  writeTo(to, last = to) {
    Object.assign(this.duplex, /** @type {Record<string, Fn>} */ ({
      _write: (chunk, encoding, done) => {
        if (to.write(chunk, encoding)) done()
        else this.waiting.drain = done
      },
      _final: (done) => {
        to.end()
        this.waiting.finish = done
      },
    }))
    to.on("drain", () => this.wake("drain"))
    last?.on("finish", () => this.wake("finish"))
  }

  /** @param {any} from */
  readFrom(from) {
    const { duplex } = this
    duplex._read = () => {
      for (let chunk; (chunk = from.read()) !== null;) {
        if (!duplex.push(chunk)) return
      }
      this.waiting.read = duplex._read
    }
    from.on("readable", () => this.wake("read"))
    from.on("end", () => duplex.push(null))
  }
}

/** Returns a Duplex over one or two streams. @param {any} given @param {any} [to] */
function joinSides(given, to) {
  const from = given && !kinds.isFunction(given.read) ? Readable.wrap(given) : given
  const readable = Boolean(kinds.isReadable(from)), writable = Boolean(kinds.isWritable(to))
  const duplex = new Duplex({ readable, writable, readableObjectMode: from?.readableObjectMode,
    writableObjectMode: to?.writableObjectMode })
  const bridge = new Bridge(duplex)

  /** @type {Fn} */
  const sideDone = (error) => {
    if (error) destroyAny(from, error)
    bridge.settle(error)
  }
  if (writable) {
    finished(to, sideDone)
    bridge.writeTo(to)
  }
  if (readable) {
    finished(from, sideDone)
    bridge.readFrom(from)
  }

  duplex._destroy = (/** @type {unknown} */ error, /** @type {Fn} */ done) => {
    bridge.waiting = {}
    if (bridge.isOver) return done(error)
    bridge.waiting.close = done
    error ||= aborted()
    destroyAny(to, error)
    return destroyAny(from, error)
  }
  return duplex
}

/** Calls a function with an iterable of writes. It returns the result, and a Duplex's options. */
function feed(/** @type {Fn} */ consume) {
  const controller = new AbortController(), { signal } = controller
  /** Gives the iterable its next write. @type {Fn} */
  let offer
  const expect = () => new Promise((resolve) => { offer = resolve })
  let next = expect()

  async function* writes() {
    for (;;) {
      const { chunk, isEnd, done } = await next
      nextTick(done)
      if (isEnd) return
      if (signal.aborted) throw aborted({ cause: signal.reason })
      next = expect()
      yield chunk
    }
  }

  return [consume(writes(), { signal }), /** @type {Record<string, Fn>} */ ({
    write(chunk, _, done) { offer({ chunk, done }) },
    final(done) { offer({ isEnd: true, done }) },
    destroy(error, done) {
      controller.abort()
      done(error)
    },
  })]
}

/** @param {Fn} body @param {string} name */
function fromFunction(body, name) {
  const [result, options] = feed(body)
  if (kinds.hasBothSides(result)) return result
  if (kinds.isIterable(result)) return fromIterable(result, options, Duplex)
  if (!isThenable(result)) {
    throw wrongResult("Iterable, AsyncIterable or AsyncFunction", name, result)
  }

  const consumed = result.then((/** @type {unknown} */ value) => {
    if (value != null) throw wrongResult("nully", "body", value)
  }, (/** @type {unknown} */ error) => destroyAny(duplex, error))
  const final = (/** @type {Fn} */ done) => options.final(() =>
    consumed.then(() => nextTick(done, null), (/** @type {unknown} */ e) => nextTick(done, e)))
  const duplex = new Duplex({ objectMode: true, readable: false, ...options, final })
  return duplex
}

/** @param {Promise<unknown>} promise */
function fromPromise(promise) {
  const duplex = new Duplex({ objectMode: true, writable: false, read() {} })
  promise.then((value) => {
    if (value != null) duplex.push(value)
    duplex.push(null)
  }, (error) => destroyAny(duplex, error))
  return duplex
}

/** Returns a Duplex for anything that can be read or written. @type {Fn} */
export function toDuplex(body, name = "body") {
  if (kinds.hasBothSides(body)) return body
  if (kinds.hasReadSide(body)) return joinSides(body)
  if (kinds.hasWriteSide(body)) return joinSides(undefined, body)
  if (kinds.isNodeStream(body)) return joinSides(undefined)
  if (kinds.isWebReadable(body)) return joinSides(readableFromWeb(Readable, body))
  if (kinds.isWebWritable(body)) return joinSides(undefined, writableFromWeb(Writable, body))
  if (kinds.isFunction(body)) return fromFunction(body, name)
  if (body instanceof Blob) return fromPromise(body.arrayBuffer())
  if (kinds.isIterable(body)) return fromIterable(body, { writable: false }, Duplex)

  const { readable, writable } = body ?? {}
  if (kinds.isWebReadable(readable) && kinds.isWebWritable(writable)) return Duplex.fromWeb(body)
  if (typeof readable === "object" || typeof writable === "object") {
    return joinSides(!readable || kinds.hasReadSide(readable) ? readable : toDuplex(readable),
      !writable || kinds.hasWriteSide(writable) ? writable : toDuplex(writable))
  }
  if (isThenable(body)) return fromPromise(body)
  throw wrongType(name, "Blob, ReadableStream, WritableStream, Stream, Iterable, AsyncIterable, " +
    "Function, { readable, writable } pair, or Promise", body)
}
