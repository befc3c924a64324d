// Streams as targets: each WritableStream in RPC, and the bodies in the calls of stubs. Each chunk
// is a call, so the slower side sets the pace.
import { dispose } from "./language.js"
import { ReadableStream, WritableStream } from "./streams.js"

/** @typedef {import("./rpc-stub.js").Handle} Handle */

const ignore = () => {}

/** @param {any} stream @returns {() => object} takes the stream from its owner */
export function offerWritable(stream) {
  if (stream.locked) throw new TypeError("The WritableStream has been locked to a writer.")
  return () => {
    const writer = stream.getWriter()
    writer.closed.catch(ignore)
    return {
      write: (/** @type {unknown} */ chunk) => writer.write(chunk),
      close: () => writer.close(),
      [dispose]() { // it does nothing after a close
        writer.abort(new Error("WritableStream received over RPC was disconnected because the " +
          "remote execution context has ended.")).catch(ignore)
      },
    }
  }
}

/** @param {Handle} handle */
export function openWritable(handle) {
  /** @param {unknown} error */
  const fail = (error) => {
    handle.dispose()
    throw error
  }
  return new WritableStream({
    write: (chunk) => handle.use(["write"], [chunk]).catch(fail),
    close: () => handle.use(["close"], []).then(() => handle.dispose(), fail),
    abort: () => handle.dispose(),
  })
}

/** @param {any} stream @param {(chunk: unknown) => Uint8Array} toBytes */
export function offerReadable(stream, toBytes) {
  const reader = stream.getReader()
  return {
    async read() {
      const { done, value } = await reader.read()
      return done ? null : toBytes(value)
    },
    [dispose]() { reader.cancel().catch(ignore) },
  }
}

/** @param {Handle} handle */
export const openReadable = (handle) => new ReadableStream({
  async pull(controller) {
    try {
      let piece
      do piece = await handle.use(["read"], [])
      while (piece?.length === 0)
      if (piece !== null) return controller.enqueue(piece)
    } catch (cause) {
      handle.dispose()
      throw new Error("ReadableStream received over RPC disconnected prematurely.", { cause })
    }
    handle.dispose()
    controller.close()
  },
  cancel: () => handle.dispose(),
}, { highWaterMark: 0 })
