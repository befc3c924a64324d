// fromWeb and toWeb. The class is an argument, because old bundles have those of a package.
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { checkType, wrongType, wrongValue } from "./node-errors.js"
import { ignore } from "./node-stream-base.js"
import { aborted, checkOptions, streamError } from "./node-stream-errors.js"
import { finished } from "./node-stream-finished.js"
import * as kinds from "./node-stream-kinds.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** A Web stream may fail with any value, but to Node a falsy one is no error. @type {Fn} */
const toNodeError = (reason) => reason || aborted()

/** @type {Fn} */
const toWebError = (error) =>
  error?.code === "ERR_STREAM_PREMATURE_CLOSE" ? aborted({ cause: error }) : error

/** Calls back, and reports what the callback throws as an uncaught error. @type {Fn} */
function callBack(done, error) {
  try {
    done(error)
  } catch (thrown) {
    nextTick(() => { throw thrown })
  }
}

/** The reading side of a stream over a Web stream. */
class WebSource {
  closed = false

  /** @param {unknown} web @param {string} name of the argument */
  constructor(web, name) {
    if (!(web instanceof ReadableStream)) throw wrongType(name, "ReadableStream", web)
    this.web = web
  }

  /** @param {any} stream */
  attach(stream) {
    const reader = this.reader = this.web.getReader()
    stream._read = () => {
      reader.read().then(({ done, value }) => stream.push(done ? null : value))
        .catch((error) => stream.destroy(toNodeError(error)))
    }
    reader.closed.then(() => { this.closed = true }, (error) => {
      this.closed = true
      stream.destroy(toNodeError(error))
    })
  }

  /** @param {unknown} error */
  stop(error) { return this.reader?.cancel(error) }
}

/** The writing side of a stream over a Web stream. */
class WebSink {
  closed = false

  /** @param {unknown} web @param {string} name of the argument */
  constructor(web, name) {
    if (!(web instanceof WritableStream)) throw wrongType(name, "WritableStream", web)
    this.web = web
  }

  /** @param {any} stream */
  attach(stream) {
    const writer = this.writer = this.web.getWriter()
    /** @param {() => Promise<unknown>} write @param {Fn} done */
    const whenReady = (write, done) => {
      const failed = (/** @type {unknown} */ error) => callBack(done, toNodeError(error))
      writer.ready.then(() => write().then(() => callBack(done), failed), failed)
    }
    Object.assign(stream, /** @type {Record<string, Fn>} */ ({
      _write: (chunk, _, done) => whenReady(() => writer.write(chunk), done),
      _writev: (/** @type {any[]} */ writes, done) =>
        whenReady(() => Promise.all(writes.map(({ chunk }) => writer.write(chunk))), done),
      _final: (done) => {
        if (this.closed) return
        writer.close().then(() => callBack(done), (error) => callBack(done, toNodeError(error)))
      },
    }))

    writer.closed.then(() => {
      this.closed = true
      if (!stream.writableEnded) stream.destroy(streamError("ERR_STREAM_PREMATURE_CLOSE"))
    }, (error) => {
      this.closed = true
      stream.destroy(toNodeError(error))
    })
  }

  /** @param {unknown} error */
  stop(error) { return error ? this.writer?.abort(error) : this.writer?.close() }
}

/** @param {any} Type @param {any} options @param {(WebSource | WebSink)[]} sides */
function wrapWeb(Type, options, ...sides) {
  checkOptions(options)
  const { allowHalfOpen = false, objectMode = false, decodeStrings = true, encoding } = options
  checkType(objectMode, "options.objectMode", "boolean")
  checkType(decodeStrings, "options.decodeStrings", "boolean")
  if (encoding !== undefined && !Buffer.isEncoding(encoding)) {
    throw wrongValue("options.encoding", encoding)
  }

  /** @type {Fn} */
  const destroy = (error, done) => {
    const stops = sides.filter((side) => !side.closed).map((side) => side.stop(error))
    const stopped = () => callBack(done, error)
    if (stops.length === 0) return stopped()
    return (stops.length === 1 ? stops[0] : Promise.all(stops))?.then(stopped, stopped)
  }
  const stream = new Type({ allowHalfOpen, objectMode, decodeStrings, encoding, destroy,
    highWaterMark: options.highWaterMark, signal: options.signal })
  for (const side of sides) side.attach(stream)
  return stream
}

/** @type {Fn} */
export const readableFromWeb = (Type, web, options = {}) =>
  wrapWeb(Type, options, new WebSource(web, "readableStream"))

/** @type {Fn} */
export const writableFromWeb = (Type, web, options = {}) =>
  wrapWeb(Type, options, new WebSink(web, "writableStream"))

/** @type {Fn} */
function duplexFromWeb(Type, pair, options = {}) {
  checkOptions(pair, "pair")
  const source = new WebSource(pair.readable, "pair.readable")
  return wrapWeb(Type, options, new WebSink(pair.writable, "pair.writable"), source)
}

/** @type {Fn} */
function readableToWeb(from, options) {
  if (typeof from?._readableState !== "object") {
    throw wrongType("streamReadable", "Readable", from)
  }
  if (!kinds.isReadable(from)) return new ReadableStream({ start: (c) => c.close() })

  const objects = from.readableObjectMode
  const size = (/** @type {any} */ chunk) => objects ? 1 : chunk.length
  let cancelled = false
  return new ReadableStream({
    start(controller) {
      from.pause()
      finished(from, { writable: false }, (/** @type {unknown} */ error) => {
        if (error) controller.error(toWebError(error))
        else if (!cancelled) controller.close()
      })
      from.on("data", (/** @type {any} */ chunk) => {
        if (cancelled) return
        controller.enqueue(!objects && Buffer.isBuffer(chunk) ? new Uint8Array(chunk) : chunk)
        if (Number(controller.desiredSize) <= 0) from.pause()
      })
    },
    pull() { from.resume() },
    cancel(reason) {
      cancelled = true
      from.destroy(toNodeError(reason))
    },
  }, options?.strategy ?? { highWaterMark: from.readableHighWaterMark, size })
}

/** @type {Fn} */
function writableToWeb(to) {
  if (!kinds.hasWriteSide(to)) throw wrongType("streamWritable", "Writable", to)
  if (!kinds.isWritable(to)) {
    const closed = new WritableStream()
    closed.close()
    return closed
  }

  /** Settles the write or the close in progress. @type {{resolve: Fn, reject: Fn} | undefined} */
  let waiting
  const wait = () => new Promise((resolve, reject) => { waiting = { resolve, reject } })
  const objects = to.writableObjectMode
  let closing = false
  return new WritableStream({
    start(controller) {
      finished(to, { readable: false }, (/** @type {unknown} */ cause) => {
        if (!cause && closing) return waiting?.resolve()
        const error = cause ? toWebError(cause) : aborted()
        waiting?.reject(error)
        return controller.error(error)
      })
      to.on("drain", () => waiting?.resolve())
    },
    write(chunk) {
      if (!objects && chunk instanceof ArrayBuffer) chunk = new Uint8Array(chunk)
      return to.write(chunk) ? undefined : wait()
    },
    close() {
      if (to.writableEnded) return undefined
      closing = true
      to.end()
      return wait()
    },
    abort(reason) { to.on("error", ignore).destroy(toNodeError(reason)) },
  }, { highWaterMark: to.writableHighWaterMark, size: (c) => objects ? 1 : c?.length ?? 1 })
}

/** @type {Fn} */
function duplexToWeb(both) {
  if (!both?._writableState || !both._readableState) throw wrongType("duplex", "Duplex", both)
  const writable = writableToWeb(both)
  return { writable, readable: readableToWeb(both) }
}

/** Gives the three classes their fromWeb and toWeb. @param {any} classes */
export function addAdapters({ Readable, Writable, Duplex }) {
  Object.assign(Readable, { fromWeb: readableFromWeb.bind(null, Readable), toWeb: readableToWeb })
  Object.assign(Writable, { fromWeb: writableFromWeb.bind(null, Writable), toWeb: writableToWeb })
  Object.assign(Duplex, { fromWeb: duplexFromWeb.bind(null, Duplex), toWeb: duplexToWeb })
}
