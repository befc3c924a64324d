// stream.finished and stream.addAbortSignal.
import { bound } from "../host.js"
import { nextTick } from "../process.js"
import { checkType, wrongType } from "./node-errors.js"
import { addAbortListener } from "./node-events.js"
import { ignore, onlyOnce } from "./node-stream-base.js"
import { abortedBy, checkOptions, checkSignal, streamError } from "./node-stream-errors.js"
import * as kinds from "./node-stream-kinds.js"
import { breakStream, whenClosed } from "./node-stream-watch.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const notAStream = (/** @type {unknown} */ value) =>
  wrongType("stream", "ReadableStream, WritableStream, or Stream", value)

/** Returns the function that stops listening. @param {AbortSignal} signal @param {Fn} listener */
export function onAbort(signal, listener) {
  const subscription = /** @type {any} */ (addAbortListener(signal, listener))
  return /** @type {() => void} */ (subscription[Symbol.dispose])
}

/** Decides from the events of a stream when it is done, and whether it has failed. */
class Watcher {
  /** @type {[any, string, Fn][]} */
  listeners = []

  /** @param {any} stream @param {any} options @param {Fn} report */
  constructor(stream, options, report) {
    this.stream = stream
    this.report = report
    this.reads = options.readable ?? kinds.hasReadSide(stream)
    this.writes = options.writable ?? kinds.hasWriteSide(stream)
    this.readDone = kinds.hasReadFinished(stream, true)
    this.writeDone = kinds.hasWriteFinished(stream, true)
    // "close" is the better sign, but waits for a side in which the caller has no interest.
    this.awaitsClose = kinds.willEmitClose(stream) && kinds.hasReadSide(stream) === this.reads &&
      kinds.hasWriteSide(stream) === this.writes
  }

  /** @param {string} name @param {Fn} listener */
  listen(name, listener, emitter = this.stream) {
    emitter.on(name, listener)
    this.listeners.push([emitter, name, listener])
  }

  stop() {
    this.report = ignore
    for (const [emitter, name, listener] of this.listeners) emitter.removeListener(name, listener)
  }

  /** @param {boolean} otherOpen @param {boolean} otherWanted @param {boolean} otherDone */
  sideEnded(otherOpen, otherWanted, otherDone) {
    if (this.stream.destroyed) this.awaitsClose = false // a package may then omit the event
    if (this.awaitsClose && (!otherOpen || otherWanted)) return
    if (!otherWanted || otherDone) this.report()
  }

  finished() {
    this.writeDone = true
    this.sideEnded(this.stream.readable, this.reads, this.readDone)
  }

  ended() {
    this.readDone = true
    this.sideEnded(this.stream.writable, this.writes, this.writeDone)
  }

  /** @param {boolean} [mayBeEarly] whether an open side is a failure */
  closed(mayBeEarly = true) {
    const { stream } = this, error = kinds.writeError(stream) || kinds.readError(stream)
    if (error && error !== true) return this.report(error)

    const unread = this.reads && !this.readDone && kinds.hasReadSide(stream, true) &&
      !kinds.hasReadFinished(stream, true)
    const unwritten = this.writes && !this.writeDone && !kinds.hasWriteFinished(stream, true)
    if (!mayBeEarly || !(unread || unwritten)) return this.report()
    return this.report(streamError("ERR_STREAM_PREMATURE_CLOSE"))
  }

  /** @param {boolean} hearsErrors */
  start(hearsErrors) {
    const { stream } = this, finished = () => this.finished(), closed = () => this.closed()
    if (kinds.isClientRequest(stream)) {
      const follow = () => this.listen("finish", finished, stream.req)
      this.listen("complete", finished)
      if (!this.awaitsClose) this.listen("abort", closed)
      if (stream.req) follow()
      else this.listen("request", follow)
    } else if (this.writes && !stream._writableState) {
      for (const name of ["end", "close"]) this.listen(name, () => stream.writable || finished())
    }

    if (!this.awaitsClose && typeof stream.aborted === "boolean") this.listen("aborted", closed)
    this.listen("end", () => this.ended())
    this.listen("finish", finished)
    if (hearsErrors) this.listen("error", (error) => this.report(error))
    this.listen("close", closed)

    if (kinds.isClosed(stream)) nextTick(closed)
    else if (this.isOver()) nextTick(() => this.closed(false))
  }

  /** Reports whether the last event may have passed already. */
  isOver() {
    const { stream, awaitsClose } = this, { _readableState: read, _writableState: write } = stream
    if (read?.errorEmitted || write?.errorEmitted) return !awaitsClose

    if (!this.reads && (!awaitsClose || kinds.isReadable(stream)) &&
      (this.writeDone || kinds.isWritable(stream) === false) && !write?.pendingcb) return true
    if (!this.writes && (!awaitsClose || kinds.isWritable(stream)) &&
      (this.readDone || kinds.isReadable(stream) === false)) return true
    return Boolean(read && stream.req && stream.aborted)
  }
}

/** Calls back once, when a stream is done. It returns a function that stops watching. @type {Fn} */
export function finished(stream, ...rest) {
  const [given, callback] = rest.length === 1 ? [undefined, rest[0]] : rest, options = given ?? {}
  checkOptions(options)
  checkType(callback, "callback", "function")
  checkSignal(options.signal, "options.signal")

  const { signal } = options, inContext = bound(callback)
  let unlisten = ignore, stop = ignore
  const report = onlyOnce((...args) => {
    unlisten()
    inContext.apply(stream, args)
  })

  if (kinds.isWebReadable(stream) || kinds.isWebWritable(stream)) {
    /** @type {Fn} */
    const settle = (...args) => signal?.aborted || nextTick(report, ...args)
    whenClosed(stream).then(() => settle(), settle)
  } else if (kinds.isNodeStream(stream)) {
    const watcher = new Watcher(stream, options, report)
    watcher.start(options.error !== false)
    stop = () => watcher.stop()
  } else {
    throw notAStream(stream)
  }

  if (signal && !kinds.isClosed(stream)) {
    unlisten = onAbort(signal, () => {
      stop()
      report(abortedBy(signal))
    })
  }
  return stop
}

/** The function of node:stream/promises. @type {Fn} */
export function whenFinished(stream, options) {
  const cleans = options?.cleanup && checkType(options.cleanup, "cleanup", "boolean")
  return new Promise((resolve, reject) => {
    const stop = finished(stream, options, (/** @type {unknown} */ error) => {
      if (cleans) stop()
      if (error) reject(error)
      else resolve(undefined)
    })
  })
}

/** @type {Fn} */
export function addAbortSignal(signal, stream) {
  checkSignal(signal ?? null, "signal")
  if (!kinds.isNodeStream(stream) && !kinds.isWebStream(stream)) throw notAStream(stream)

  const abort = () => kinds.isNodeStream(stream) ? stream.destroy(abortedBy(signal))
    : breakStream(stream, abortedBy(signal))
  if (signal.aborted) abort()
  else finished(stream, onAbort(signal, abort))
  return stream
}
