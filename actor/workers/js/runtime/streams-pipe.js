import { onAbort } from "./abort.js"
import { RESOLVED, defer, ignore } from "./streams-promise.js"
import { CLOSED, LOCKED as SINK_LOCKED, Writer } from "./streams-sink.js"
import { LOCKED as SOURCE_LOCKED, Reader } from "./streams-source.js"

/**
 * @typedef {object} Options
 * @property {boolean} [preventAbort]
 * @property {boolean} [preventCancel]
 * @property {boolean} [preventClose]
 * @property {import("./abort.js").AbortSignal} [signal]
 */

/**
 * Writes the chunks of source to sink, as fast as sink takes them, and passes the end or the error
 * of each on to the other. It throws if one of them is locked.
 * @param {import("./streams-source.js").Source} source
 * @param {import("./streams-sink.js").Sink} sink
 * @param {Options} options
 * @returns {Promise<void>}
 */
export function pipe(source, sink, { preventAbort, preventCancel, preventClose, signal }) {
  if (source.reader) throw new TypeError(SOURCE_LOCKED)
  if (sink.writer) throw new TypeError(SINK_LOCKED)
  const reader = new Reader(source), writer = new Writer(sink), done = defer()
  source.disturbed = true
  let stopping = false, forgetSignal = ignore
  /** @type {Promise<unknown>} the newest write; it never rejects */
  let writing = RESOLVED
  /** @type {Promise<unknown>} resolves when the newest chunk has been given to sink */
  let handing = writing

  // As in workerd, a signal does not wait until somebody reads from an IdentityTransformStream.
  const isCut = () => sink.interruptible && signal?.aborted

  /** @type {import("./streams-source.js").Read} */
  const read = {
    // The write waits for a job, or the consumer would run within the producer's enqueue.
    chunk(chunk) {
      handing = RESOLVED.then(() => {
        if (writer.sink && !isCut()) writing = sink.write(writer, chunk).then(undefined, ignore)
        next()
      })
    },
    close: ignore,
    fail: ignore,
  }

  function next() {
    if (stopping || sink.state !== "writable") return
    if (writer.ready.pending) writer.ready.promise.then(next, ignore)
    else reader.read(read)
  }

  /** @returns {Promise<unknown>} resolves when all chunks that were read are written */
  function flush() {
    const awaited = handing
    return handing.then(() => writing).then(() => awaited === handing || flush())
  }

  /**
   * @param {(() => Promise<unknown>) | false} action tells the other end
   * @param {{error: unknown}} [failure]
   */
  function stop(action, failure) {
    if (stopping) return
    stopping = true
    const act = () => action
      ? action().then(() => finish(failure), (error) => finish({ error }))
      : finish(failure)
    if (isCut()) handing.then(act)
    else if (sink.state === "writable" && !sink.closing) flush().then(act)
    else act()
  }

  /** @param {{error: unknown}} [failure] */
  function finish(failure) {
    writer.release()
    reader.release()
    forgetSignal()
    if (failure) done.reject(failure.error)
    else done.resolve()
  }

  /** @param {unknown} error */
  const aborted = (error) => stop(() => Promise.all([
    !preventAbort && sink.state === "writable" && sink.abort(error),
    !preventCancel && source.state === "readable" && source.cancel(error),
  ]), { error })
  /** @param {unknown} error */
  const sourceFailed = (error) => stop(!preventAbort && (() => sink.abort(error)), { error })
  /** @param {unknown} error */
  const sinkFailed = (error) => stop(!preventCancel && (() => source.cancel(error)), { error })
  const sourceClosed = () => stop(!preventClose && (() => {
    if (sink.closing || sink.state === "closed") return Promise.resolve()
    return sink.state === "errored" ? Promise.reject(sink.error) : sink.close()
  }))

  // If several of these hold, the standard lets the first one count.
  if (signal?.aborted) aborted(signal.reason)
  else if (source.state === "errored") sourceFailed(source.error)
  else if (sink.state === "errored") sinkFailed(sink.error)
  else if (source.state === "closed") sourceClosed()
  else if (sink.closing || sink.state === "closed") sinkFailed(new TypeError(CLOSED))
  else {
    if (signal) forgetSignal = onAbort(signal, aborted)
    reader.closed.promise.then(sourceClosed, sourceFailed)
    writer.closed.promise.then(undefined, sinkFailed)
    handing.then(next)
  }
  return done.promise
}
