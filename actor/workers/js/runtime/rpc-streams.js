// Streams as targets: each WritableStream in RPC, and the bodies in the calls of stubs. The chunks
// that gather during one call share the next, and a full batch makes the faster side wait.
import { current, host } from "./host.js"
import { dispose } from "./language.js"
import { Batch, BATCH_CHUNKS, batchBytes, unpackBatch } from "./rpc-batch.js"
import { defer, ignore } from "./streams-promise.js"
import { Queue } from "./streams-queue.js"
import { sourceOf } from "./streams-readable.js"
import { Reader } from "./streams-source.js"
import { ReadableStream, WritableStream } from "./streams.js"

/** @typedef {import("./rpc-stub.js").Handle} Handle */
/** @typedef {import("./rpc-batch.js").Packed} Packed */
/** @typedef {import("./streams-source.js").Source} Source */

const RESOLVED = Promise.resolve()

/** @param {any} stream @returns {() => object} takes the stream from its owner */
export function offerWritable(stream) {
  if (stream.locked) throw new TypeError("The WritableStream has been locked to a writer.")
  return () => {
    const writer = stream.getWriter()
    writer.closed.catch(ignore)

    return {
      /** Without the result, 0.7.0 would send each chunk alone. @param {unknown} chunk */
      write: (chunk) => writer.write(chunk).then(() => true),
      /** @param {Packed} packed */
      writeBatch(packed) {
        /** @type {Promise<void>[]} */
        const writes = []
        unpackBatch(packed, (chunk) => writes.push(writer.write(chunk)))
        return Promise.all(writes).then(ignore)
      },
      close: () => writer.close(),
      [dispose]() { // it does nothing after a close
        writer.abort(new Error("WritableStream received over RPC was disconnected because the " +
          "remote execution context has ended.")).catch(ignore)
      },
    }
  }
}

/**
 * The sink of a received WritableStream. The chunks that wait in its queue, as those of a pipe do,
 * share one call.
 *
 * The rule: the last write in the queue resolves only when the other side has written all chunks.
 * Otherwise the writer's result, or its call of "commit", would overtake them.
 */
class Outflow {
  #handle
  #batch = new Batch()
  #sent = 0
  /** The chunks in the stream's queue. @type {Queue<unknown>} */
  #queue = new Queue()

  /** @param {Handle} handle */
  constructor(handle) { this.#handle = handle }

  /**
   * Returns the share of a batch that a chunk takes. It also copies the chunk, because its owner
   * may fill the buffer again while the queue has room.
   * @param {unknown} chunk
   */
  size(chunk) {
    let bytes = Infinity, copy = chunk
    if (typeof chunk === "string") {
      bytes = chunk.length
    } else if (chunk instanceof Uint8Array || chunk instanceof ArrayBuffer) {
      bytes = chunk.byteLength
      if (bytes > 0) copy = chunk instanceof Uint8Array ? new Uint8Array(chunk) : chunk.slice(0)
    }
    this.#queue.push(copy)
    return Math.min(Math.max(bytes / batchBytes(this.#sent), 1 / BATCH_CHUNKS), 1)
  }

  write() {
    const chunk = this.#queue.shift(), batch = this.#batch
    if (!(typeof chunk === "string" || chunk instanceof Uint8Array ||
      chunk instanceof ArrayBuffer)) return this.#writeAlone(chunk)

    batch.add(chunk)
    const hasRoom = batch.parts.length < BATCH_CHUNKS && batch.size < batchBytes(this.#sent)
    return hasRoom && this.#queue.first ? undefined : this.#flush()
  }

  /** @param {unknown} chunk */
  async #writeAlone(chunk) {
    if (this.#batch.parts.length > 0) await this.#flush()
    await this.#call("write", chunk)
  }

  async close() {
    await this.#flush()
    await this.#call("close")
    this.#handle.dispose()
  }

  abort() {
    this.#flush()?.catch(ignore)
    this.#handle.dispose()
  }

  #flush() {
    const batch = this.#batch
    if (batch.parts.length === 0) return undefined

    this.#batch = new Batch()
    this.#sent += batch.size
    return this.#call("writeBatch", batch.pack())
  }

  /** @param {string} name @param {unknown[]} args */
  #call(name, ...args) {
    return this.#handle.use([name], args).catch((error) => {
      this.#handle.dispose()
      throw error
    })
  }
}

/** @param {Handle} handle */
export function openWritable(handle) {
  const outflow = new Outflow(handle)
  return new WritableStream(outflow, { size: (/** @type {unknown} */ c) => outflow.size(c) })
}

/** Reads a stream ahead by one batch. As a Read of streams-source.js, it needs no promises. */
class Feed {
  #reader
  #toBytes
  #batch = new Batch()
  #sent = 0
  #room = batchBytes(0)
  #isFilling = false
  /** A read of the stream waits. */
  #isAsking = false
  #hasEnded = false
  /** @type {{ error: unknown } | undefined} */
  #failure
  /** Wakes the take that waits. @type {((value?: any) => void) | undefined} */
  #wake

  /** @param {Reader} reader @param {(chunk: unknown) => Uint8Array} toBytes */
  constructor(reader, toBytes) {
    this.#reader = reader
    this.#toBytes = toBytes
  }

  /** Returns what is ready, and whether that is all. An error comes after the chunks before it. */
  async take() {
    this.#fill()
    if (this.#batch.parts.length === 0 && this.#isAsking) {
      await new Promise((resolve) => { this.#wake = resolve })
    }

    const batch = this.#batch, hasEnded = this.#hasEnded
    if (this.#failure && batch.parts.length === 0) throw this.#failure.error
    this.#batch = new Batch()
    this.#room = batchBytes(this.#sent += batch.size)
    this.#fill()

    const [bytes, parts] = batch.pack()
    const isOneSmallChunk = parts.length === 1 && parts[0] === bytes.length
    return isOneSmallChunk && !hasEnded ? bytes : [bytes, parts, hasEnded]
  }

  #fill = () => {
    const batch = this.#batch
    this.#isFilling = true
    while (!this.#isAsking && !this.#hasEnded && !this.#failure && batch.size < this.#room &&
      batch.parts.length < BATCH_CHUNKS) {
      this.#isAsking = true
      this.#reader.read(this)
    }
    this.#isFilling = false
  }

  /** @param {unknown} chunk */
  chunk(chunk) {
    try {
      this.#batch.add(chunk instanceof Uint8Array ? chunk : this.#toBytes(chunk))
    } catch (error) {
      this.#failure = { error }
    }
    this.#noteAnswer()
    // The next read waits for a job, or the producer's pull would run within its own enqueue.
    if (!this.#isFilling) RESOLVED.then(this.#fill)
  }

  close() {
    this.#hasEnded = true
    this.#noteAnswer()
  }

  /** @param {unknown} error */
  fail(error) {
    this.#failure = { error }
    this.#noteAnswer()
  }

  #noteAnswer() {
    this.#isAsking = false
    this.#wake?.()
    this.#wake = undefined
  }
}

/** @param {any} stream @param {(chunk: unknown) => Uint8Array} toBytes */
export function offerReadable(stream, toBytes) {
  const source = /** @type {Source} */ (sourceOf(stream)), reader = new Reader(source)
  const feed = new Feed(reader, toBytes), disposed = defer()
  const cancel = () => { reader.cancel(undefined).catch(ignore) }

  /** @returns {Promise<{ chunk: unknown } | null>} */
  const readOne = () => new Promise((resolve, fail) =>
    reader.read({ chunk: (chunk) => resolve({ chunk }), close: () => resolve(null), fail }))

  return {
    // A source on demand may take its chunks from a queue. A cancel would lose those read ahead.
    read: () => source.onDemand ? readOne().then((next) => next && toBytes(next.chunk))
      : feed.take(),
    keep() { current.waitUntil?.(disposed.promise) },
    cancel,
    [dispose]() {
      cancel()
      disposed.resolve()
    },
  }
}

/** The source of a received ReadableStream. */
class Inflow {
  #handle
  #isOpen = true
  #isReading = false

  /** @param {Handle} handle */
  constructor(handle) { this.#handle = handle }

  /** @param {{ enqueue(chunk: Uint8Array): void, close(): void }} controller */
  async pull(controller) {
    let chunks = 0, hasEnded = false
    const take = (/** @type {Uint8Array} */ chunk) => {
      if (chunk.length === 0) return
      chunks++
      controller.enqueue(chunk)
    }

    try {
      while (chunks === 0 && !hasEnded) {
        this.#isReading = true
        // Without the argument, 0.7.0 would send each chunk alone.
        const answer = await this.#handle.use(["read"], [true])
        this.#isReading = false
        hasEnded = answer === null || answer[2] === true
        if (Array.isArray(answer)) unpackBatch([answer[0], answer[1]], take)
        else if (answer !== null) take(answer)
      }
    } catch (cause) {
      this.#close()
      throw new Error("ReadableStream received over RPC disconnected prematurely.", { cause })
    }

    if (!hasEnded) return
    this.#close()
    controller.close()
  }

  /** The release waits for the read before it, so it alone would not reach an idle source. */
  cancel() {
    if (this.#isReading) this.#handle.use(["cancel"], []).catch(ignore)
    this.#close()
  }

  /**
   * Follows the method that has got the stream. If that reads on in the background, the sender's
   * request must not end with the reply, or the rest would be lost.
   */
  keep() {
    if (this.#isOpen && (this.#isReading || host.hasWaitUntil())) {
      this.#handle.use(["keep"], []).catch(ignore)
    }
  }

  #close() {
    this.#isOpen = false
    this.#handle.dispose()
  }
}

/** @param {import("./rpc-stub.js").Receipt} receipt @param {number} index */
export function openReadable(receipt, index) {
  const inflow = new Inflow(receipt.take(index))
  receipt.inflows.push(inflow)
  return new ReadableStream(inflow, { highWaterMark: 0 })
}
