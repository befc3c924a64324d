// stream.pipeline.
import { nextTick, process } from "../process.js"
import { checkType, wrongType } from "./node-errors.js"
import { ignore, onlyOnce } from "./node-stream-base.js"
import { PassThrough } from "./node-stream-duplex.js"
import { abortedBy, checkSignal, joinErrors, missingArgument, streamError, wrongResult }
  from "./node-stream-errors.js"
import { finished, onAbort } from "./node-stream-finished.js"
import { toDuplex } from "./node-stream-from.js"
import * as kinds from "./node-stream-kinds.js"
import { destroyAny } from "./node-stream-life.js"
import { Loop } from "./node-stream-loop.js"
import { Readable } from "./node-stream-readable.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const PREMATURE = "ERR_STREAM_PREMATURE_CLOSE"

const wrongSource = (/** @type {unknown} */ value) =>
  wrongType("val", "Readable, Iterable, AsyncIterable, ReadableStream, or TransformStream", value)

/** @param {any} source */
function toIterable(source) {
  if (kinds.isWebPair(source)) source = source.readable
  if (kinds.isIterable(source)) return source
  if (!kinds.hasReadSide(source)) throw wrongSource(source)
  return Readable.prototype[Symbol.asyncIterator].call(source)
}

/**
 * Writes an iterable to a stream of Node.
 * @param {any} source @param {any} to @param {boolean} ends @param {Fn} done
 */
async function pumpToNode(source, to, ends, done) {
  /** @type {unknown} */
  let failure
  let wake = ignore
  const resume = (/** @type {unknown} */ error) => {
    failure = error || failure
    wake()
  }
  const wait = () => new Promise((resolve, reject) => {
    wake = () => failure ? reject(failure) : resolve(undefined)
    if (failure) wake()
  })
  to.on("drain", resume)
  const stop = finished(to, { readable: false }, resume)

  let loop
  try {
    if (to.writableNeedDrain) await wait()
    for (loop = new Loop(source); loop.took(await loop.next());) {
      if (!to.write(loop.value)) await wait()
    }
    if (ends) {
      to.end()
      await wait()
    }
    done()
  } catch (error) {
    try {
      if (loop?.open) await loop.close()
    } catch { /* the first error counts */ }
    done(joinErrors(failure, error))
  } finally {
    stop()
    to.off("drain", resume)
  }
}

/**
 * Writes an iterable to a Web stream.
 * @param {any} source @param {any} to @param {boolean} ends @param {Fn} done
 */
async function pumpToWeb(source, to, ends, done) {
  const writer = (kinds.isWebPair(to) ? to.writable : to).getWriter()
  let loop
  try {
    for (loop = new Loop(source); loop.took(await loop.next());) {
      await writer.ready
      writer.write(loop.value).catch(ignore) // the next wait reports it
    }
    await writer.ready
    if (ends) await writer.close()
    done()
  } catch (error) {
    try {
      if (loop?.open) await loop.close()
    } catch { /* the first error counts */ }
    await writer.abort(error).then(() => done(error), done)
  }
}

class Pipeline {
  controller = new AbortController()
  /** Each destroys a stream, unless that is done. @type {Fn[]} */
  destroyers = []
  /** Each removes a listener from a last stream that its owner will still read. @type {Fn[]} */
  cleaners = []
  /** How many parts have not yet called partDone. */
  parts = 0
  /** @type {any} */
  error
  /** What the last function has returned. @type {unknown} */
  value

  /** @param {Fn} callback @param {AbortSignal} [signal] */
  constructor(callback, signal) {
    checkSignal(signal, "options.signal")
    this.callback = callback
    this.unlisten = signal ? onAbort(signal, () => this.settle(abortedBy(signal))) : ignore
  }

  /** @param {unknown} [error] */
  partDone = (error) => this.settle(error, --this.parts === 0)

  /** @param {any} error */
  settle(error, isLast = false) {
    // A premature close is a consequence, so a cause replaces it.
    if (error && (!this.error || this.error.code === PREMATURE)) this.error = error
    if (!this.error && !isLast) return

    while (this.destroyers.length > 0) this.destroyers.shift()?.(this.error)
    this.unlisten()
    this.controller.abort()
    if (!isLast) return

    if (!this.error) for (const clean of this.cleaners) clean()
    nextTick(this.callback, this.error, this.value)
  }

  /** Destroys a stream if the pipeline ends first. It returns what stops that. @type {Fn} */
  guard(stream, readable, writable) {
    let isDone = false
    const stop = finished(stream, { readable, writable }, (/** @type {unknown} */ error) => {
      isDone = !error
    })
    stream.on("close", () => { isDone = true })
    this.destroyers.push((/** @type {unknown} */ error) => {
      if (!isDone) destroyAny(stream, error || streamError("ERR_STREAM_DESTROYED", "pipe"))
      isDone = true
    })
    return stop
  }

  /** @param {any} stream @param {{isFirst: boolean, isLast: boolean, ends: boolean}} place */
  watch(stream, { isFirst, isLast, ends }) {
    const onError = (/** @type {any} */ error) => {
      if (error && error.name !== "AbortError" && error.code !== PREMATURE) this.settle(error)
    }
    const stop = ends ? this.guard(stream, !isLast, !isFirst) : ignore
    stream.on("error", onError)
    if (isLast && kinds.isReadable(stream)) {
      this.cleaners.push(stop, () => stream.removeListener("error", onError))
    }
  }

  /** Connects two streams of Node. @type {Fn} */
  pipe(from, to, ends) {
    let hasEnded = false
    const end = () => {
      hasEnded = true
      to.end()
    }
    to.on("close", () => hasEnded || this.settle(streamError(PREMATURE)))
    from.pipe(to, { end: false })

    this.parts += 2
    if (!ends || to === process.stdout || to === process.stderr) this.partDone()
    else if (kinds.hasReadFinished(from)) nextTick(end)
    else from.once("end", end)

    finished(from, { readable: true, writable: false }, (/** @type {any} */ error) => {
      // A source may close when it has pushed everything. Its buffer still counts.
      const state = from._readableState
      if (error?.code === PREMATURE && state?.ended && !state.errored && !state.errorEmitted) {
        from.once("end", this.partDone).once("error", this.partDone)
      } else {
        this.partDone(error)
      }
    })
    return finished(to, { readable: false, writable: true }, this.partDone)
  }

  /** Returns a stream with the result of the last function. @type {Fn} */
  collect(result, ends) {
    const output = new PassThrough({ objectMode: true })
    if (kinds.isFunction(result?.then)) {
      result.then((/** @type {unknown} */ value) => {
        this.value = value
        if (value != null) output.write(value)
        if (ends) output.end()
        nextTick(this.partDone)
      }, (/** @type {unknown} */ error) => {
        output.destroy(error)
        nextTick(this.partDone, error)
      })
    } else if (kinds.isAsyncIterable(result) || kinds.isWebPair(result)) {
      pumpToNode(toIterable(result), output, ends, this.partDone)
    } else {
      throw wrongResult("AsyncIterable or Promise", "destination", result)
    }

    this.parts++
    this.cleaners.push(this.guard(output, false, true))
    return output
  }

  /** Returns the output of the first stage. @param {any} stage */
  begin(stage) {
    if (!kinds.isFunction(stage)) {
      const isSource = kinds.isIterable(stage) || kinds.hasReadSide(stage) || kinds.isWebPair(stage)
      return isSource ? stage : toDuplex(stage)
    }
    const result = stage({ signal: this.controller.signal })
    if (kinds.isIterable(result)) return result
    throw wrongResult("Iterable, AsyncIterable or Stream", "source", result)
  }

  /** Returns the output of a later stage. @type {Fn} */
  append(source, stage, { index, isLast, ends }) {
    if (kinds.isFunction(stage)) {
      const result = stage(toIterable(source), { signal: this.controller.signal })
      if (isLast) return this.collect(result, ends)
      if (kinds.isAsyncIterable(result)) return result
      throw wrongResult("AsyncIterable", `transform[${index - 1}]`, result)
    }

    if (kinds.isNodeStream(stage) && kinds.hasReadSide(source)) {
      const stop = this.pipe(source, stage, ends)
      if (isLast && kinds.isReadable(stage)) this.cleaners.push(stop)
    } else if (kinds.isNodeStream(stage) || kinds.isWebStream(stage)) {
      const pump = kinds.isNodeStream(stage) ? pumpToNode : pumpToWeb
      this.parts++
      pump(toIterable(source), stage, ends, this.partDone)
    } else {
      return toDuplex(stage)
    }
    return stage
  }
}

/** Returns the last stream. @param {any[]} stages @param {Fn} callback @param {any} [options] */
function run(stages, callback, options) {
  if (stages.length === 1 && Array.isArray(stages[0])) [stages] = stages
  if (stages.length < 2) throw missingArgument("streams")

  const line = new Pipeline(callback, options?.signal)
  let output
  for (const [index, stage] of stages.entries()) {
    const isFirst = index === 0, isLast = index === stages.length - 1
    const place = { index, isFirst, isLast, ends: !isLast || options?.end !== false }
    if (kinds.isNodeStream(stage)) line.watch(stage, place)
    output = isFirst ? line.begin(stage) : line.append(output, stage, place)
  }

  if (options?.signal?.aborted) nextTick(() => line.settle(abortedBy(options.signal)))
  return output
}

/** @type {Fn} */
export function pipeline(...stages) {
  const callback = checkType(stages.pop(), "streams[stream.length - 1]", "function")
  return run(stages, onlyOnce(callback))
}

/** The function of node:stream/promises. @type {Fn} */
export const whenPiped = (...stages) => new Promise((resolve, reject) => {
  const last = stages.at(-1)
  const hasOptions = last && typeof last === "object" && !kinds.isNodeStream(last) &&
    !kinds.isIterable(last) && !kinds.isWebStream(last)
  const options = hasOptions ? stages.pop() : undefined
  run(stages, (error, value) => error ? reject(error) : resolve(value), options)
})
