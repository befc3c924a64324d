// The runtime's share of node:stream. The bundler's shim for that module calls one of the exports.
import { unsupported } from "../host.js"
import { Buffer } from "./node-buffer.js"
import { abortError, checkType, wrongType } from "./node-errors.js"
import { EventEmitter } from "./node-events.js"
import { inheritTransform, SmallStream } from "./node-transform.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** Returns the options of a stream that reads a Web stream. @param {ReadableStream} web */
function readFromWeb(web) {
  if (!(web instanceof ReadableStream)) throw wrongType("readableStream", "ReadableStream", web)
  const reader = web.getReader()
  return /** @type {Record<string, Fn>} */ ({
    read() {
      reader.read().then(({ done, value }) => this.push(done ? null : value))
        .catch((error) => this.destroy(error ?? abortError()))
    },
    destroy(error, done) { reader.cancel(error).then(() => done(error), () => done(error)) },
    watch() { reader.closed.catch((error) => this.destroy(error ?? abortError())) },
  })
}

/** Returns the options of a stream that writes to a Web stream. @param {WritableStream} web */
function writeToWeb(web) {
  if (!(web instanceof WritableStream)) throw wrongType("writableStream", "WritableStream", web)
  const writer = web.getWriter()
  /** @param {Promise<void>} promise @param {Fn} done */
  const report = (promise, done) => promise.then(() => done(), (e) => done(e ?? abortError()))
  return /** @type {Record<string, Fn>} */ ({
    write(chunk, _, done) { report(writer.write(chunk), done) },
    final(done) { report(writer.close(), done) },
    destroy(error, done) {
      report(error ? writer.abort(error) : writer.close(), () => done(error))
    },
    watch() { writer.closed.catch((error) => this.destroy(error ?? abortError())) },
  })
}

/** @param {any} Type @param {object} options @param {Record<string, Fn>[]} sides one or two */
function wrapWeb(Type, options = {}, ...sides) {
  const [first, second] = sides
  /** @type {Fn} */
  const destroy = (error, done) =>
    first.destroy(error, () => second ? second.destroy(error, done) : done(error))
  checkType(options, "options", "object")
  const stream = new Type({ ...options, ...first, ...second, destroy })
  for (const side of sides) side.watch.call(stream)
  return stream
}

/** @param {any} error */
const toWebError = (error) =>
  error.code === "ERR_STREAM_PREMATURE_CLOSE" ? abortError(error) : error

/** @param {any} Stream @param {any} from @param {any} [options] */
function readableToWeb(Stream, from, options) {
  if (!from?._readableState) throw wrongType("streamReadable", "Readable", from)
  const objects = from.readableObjectMode
  let open = true
  return new ReadableStream({
    start(controller) {
      from.pause().on("data", (/** @type {any} */ chunk) => {
        if (!open) return
        controller.enqueue(!objects && Buffer.isBuffer(chunk) ? new Uint8Array(chunk) : chunk)
        if (Number(controller.desiredSize) <= 0) from.pause()
      })
      Stream.finished(from, { writable: false }, (/** @type {unknown} */ error) => {
        if (error) controller.error(toWebError(error))
        else if (open) controller.close()
        open = false
      })
    },
    pull() { from.resume() },
    cancel(reason) {
      open = false
      from.destroy(reason ?? abortError())
    },
  }, options?.strategy ?? { highWaterMark: from.readableHighWaterMark,
    size: (/** @type {any} */ chunk) => objects ? 1 : chunk.length })
}

/** @param {any} Stream @param {any} to */
function writableToWeb(Stream, to) {
  if (!to?._writableState) throw wrongType("streamWritable", "Writable", to)
  /** @type {Promise<void>} */
  const finished = Stream.promises.finished(to, { readable: false })
  /** Settles the write that waits for room. @type {Fn | undefined} */
  let resume
  to.on("drain", () => resume?.())
  return new WritableStream({
    start(controller) {
      finished.catch((error) => controller.error(toWebError(error))).then(() => resume?.(finished))
    },
    write: (chunk) => to.write(chunk) ? undefined
      : to.writable ? new Promise((resolve) => { resume = resolve }) : finished,
    close() {
      to.end()
      return finished
    },
    abort(reason) { to.destroy(reason ?? abortError()) },
  })
}

/** @param {any} Duplex @param {object} [options] */
function makePair(Duplex, options) {
  /** The callback of each side's write, until the other side reads. @type {Fn[][]} */
  const waiting = [[], []]
  /** @type {any[]} */
  const pair = [0, 1].map((i) => new Duplex({ ...options, .../** @type {Record<string, Fn>} */ ({
    read() { waiting[1 - i].pop()?.() },
    write(chunk, _, done) {
      if (pair[1 - i].push(chunk)) done()
      else waiting[i].push(done)
    },
    final(done) { pair[1 - i].once("end", done).push(null) },
  }) }))
  return pair
}

/** Adds the functions that the package readable-stream lacks. @param {any} Stream */
export function completeStream(Stream) {
  const { Duplex, Readable, Writable } = Stream
  /** @type {(to: object, functions: Record<string, Fn>) => void} */
  const add = Object.assign
  add(Readable, {
    fromWeb: (web, options) => wrapWeb(Readable, options, readFromWeb(web)),
    toWeb: (from, options) => readableToWeb(Stream, from, options),
  })
  add(Writable, {
    fromWeb: (web, options) => wrapWeb(Writable, options, writeToWeb(web)),
    toWeb: (to) => writableToWeb(Stream, to),
  })
  add(Duplex, {
    fromWeb: (pair, options) => wrapWeb(Duplex, { allowHalfOpen: false, ...options },
      readFromWeb(pair?.readable), writeToWeb(pair?.writable)),
    toWeb: (both) => ({ readable: Readable.toWeb(both), writable: Writable.toWeb(both) }),
  })
  // The package is Node 18's code. Since then, destroying a Duplex calls back its queued writes,
  // and the callback of end gets null for success.
  const { destroy, end } = Writable.prototype
  for (const { prototype } of [Duplex, Writable]) {
    add(prototype, {
      destroy,
      end(...args) {
        return end.apply(this, args.map((arg) =>
          typeof arg === "function" ? (error = null) => arg(error) : arg))
      },
    })
  }
  add(Stream, { _isArrayBufferView: ArrayBuffer.isView, duplexPair: (o) => makePair(Duplex, o) })
  Stream.setDefaultHighWaterMark?.(false, 64 * 1024) // as since Node 22
  inheritTransform(Stream.Transform)
  return Stream
}

/** @param {string} names separated by spaces @returns {Record<string, Fn>} */
const refuseAll = (names) => Object.fromEntries(names.split(" ").map((name) => [name, () => {
  throw unsupported(`stream.${name} without the package readable-stream`,
    "run `npm install readable-stream@4`")
}]))

/** @param {any} Base @param {Fn} Type @param {Record<string | symbol, Fn>} [methods] */
function inherit(Base, Type, methods) {
  Object.setPrototypeOf(Object.assign(Type.prototype, methods), Base.prototype)
  return Object.setPrototypeOf(Type, Base)
}

/**
 * Returns node:stream for a project without the package. Libraries extend and construct streams
 * while they load, so only reading throws. A plain Writable works, as it did with 0.2.0.
 */
export function makeStreamStandIn() {
  const Stream = inherit(EventEmitter, function Stream() {}, refuseAll("pipe"))
  const Readable = inherit(Stream, function Readable() {}, {
    ...refuseAll("read resume wrap iterator toArray map filter flatMap forEach reduce some every " +
      "find drop take compose"),
    on(name, listener) {
      if (name === "data" || name === "readable") this.read()
      return Stream.prototype.on.call(this, name, listener)
    },
    addListener(name, listener) { return this.on(name, listener) },
    [Symbol.asyncIterator]() { this.read() },
    push: () => false,
    pause() { return this },
    setEncoding() { return this },
    destroy() { return this },
  })
  const Writable = inherit(SmallStream, function Writable(options) {
    SmallStream.call(this, options)
    for (const name of ["write", "final", "destroy"]) {
      if (options?.[name]) this[`_${name}`] = options[name]
    }
  }, refuseAll("_write"))
  const Duplex = inherit(Readable, function Duplex() {}, refuseAll("write end"))
  const Transform = inherit(Duplex, function Transform() {})
  const PassThrough = inherit(Transform, function PassThrough() {})
  Object.assign(Readable, refuseAll("fromWeb toWeb"), { from: () => new Readable() })
  Object.assign(Writable, refuseAll("fromWeb toWeb"))
  return Object.assign(Stream, { Duplex, PassThrough, Readable, Stream, Transform, Writable,
    promises: refuseAll("finished pipeline") },
  refuseAll("addAbortSignal compose destroy duplexPair finished getDefaultHighWaterMark " +
    "isDestroyed isDisturbed isErrored isReadable isWritable pipeline setDefaultHighWaterMark"))
}
