// node:stream: the names of its parts, and the methods that one class has from another.
import { addAdapters } from "./node-stream-adapters.js"
import { getDefaultHighWaterMark, setDefaultHighWaterMark, Stream, viewAsBuffer }
  from "./node-stream-base.js"
import { compose } from "./node-stream-compose.js"
import { Duplex, duplexPair, PassThrough, Transform } from "./node-stream-duplex.js"
import { addAbortSignal, finished, whenFinished } from "./node-stream-finished.js"
import { fromIterable, toDuplex } from "./node-stream-from.js"
import { isDestroyed, isDisturbed, isErrored, isReadable, isWritable } from "./node-stream-kinds.js"
import { destroyAny as destroy } from "./node-stream-life.js"
import { operators } from "./node-stream-operators.js"
import { pipeline, whenPiped } from "./node-stream-pipeline.js"
import { Readable } from "./node-stream-readable.js"
import { Writable } from "./node-stream-writable.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

addAdapters({ Readable, Writable, Duplex })
for (const [name, value] of Object.entries(operators)) {
  Object.defineProperty(Readable.prototype, name, { value, writable: true, configurable: true })
}
Readable.from = /** @type {Fn} */ ((iterable, options) => fromIterable(iterable, options))
Duplex.from = /** @type {Fn} */ ((body) => toDuplex(body))

const promisified = Symbol.for("nodejs.util.promisify.custom")
Object.assign(finished, { [promisified]: whenFinished })
Object.assign(pipeline, { [promisified]: whenPiped })

export const promises = { finished: whenFinished, pipeline: whenPiped }
export const _isArrayBufferView = ArrayBuffer.isView, _uint8ArrayToBuffer = viewAsBuffer
export const _isUint8Array = (/** @type {unknown} */ value) => value instanceof Uint8Array

export {
  addAbortSignal, compose, destroy, Duplex, duplexPair, finished, getDefaultHighWaterMark,
  isDestroyed, isDisturbed, isErrored, isReadable, isWritable, PassThrough, pipeline, Readable,
  setDefaultHighWaterMark, Stream, Transform, Writable,
}

export default Object.assign(Stream, {
  _isArrayBufferView, _isUint8Array, _uint8ArrayToBuffer, addAbortSignal, compose, destroy, Duplex,
  duplexPair, finished, getDefaultHighWaterMark, isDestroyed, isDisturbed, isErrored, isReadable,
  isWritable, PassThrough, pipeline, promises, Readable, setDefaultHighWaterMark, Stream, Transform,
  Writable,
})
