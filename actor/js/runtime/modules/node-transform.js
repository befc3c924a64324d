// The base class of hashes, ciphers and zlib's streams. It inherits from the Transform of
// node:stream if the bundle has that module, and otherwise from SmallStream. Most hashes are never
// used as streams, so either state is made at its first use.
import { nextTick } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { nodeError, wrongType } from "./node-errors.js"
import { EventEmitter, once } from "./node-events.js"
import { StringDecoder } from "./node-string_decoder.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const optionsKey = Symbol("options"), stateKey = Symbol("state"), changed = Symbol("changed")
const HIGH_WATER = 64 * 1024

/** @param {any} on @param {PropertyKey} name @param {unknown} value */
const define = (on, name, value) =>
  Object.defineProperty(on, name, { value, writable: true, configurable: true })

/** Moves the chunks of a SmallStream. */
class Pump {
  /** @type {{chunk: any, size: number, callback?: Fn}[]} */ input = []
  /** @type {any[]} */ output = []
  /** Undefined until a reader comes. @type {boolean | undefined} */ flowing
  /** @type {any} */ decoder
  /** @type {unknown} */ error
  /** The callbacks of end. @type {Fn[]} */ enders = []
  room = HIGH_WATER // for output. It grows to the size of a read, which would otherwise starve
  paused = false // by pause, and not only by a read
  inputSize = 0
  outputSize = 0
  busy = false // a callback of _transform or _flush is due
  running = false
  scheduled = false
  needsDrain = false
  ending = false
  flushed = false
  finished = false
  outputEnded = false
  ended = false
  destroyed = false
  readOnly = false // see SmallReadable

  /** @param {any} stream */
  constructor(stream) {
    this.stream = stream
    this.objects = Boolean(stream[optionsKey]?.objectMode)
    this.writeOnly = !stream._transform
  }

  /** Passes input on while the output has room. */
  run() {
    if (this.running) return
    this.running = true
    try {
      while (!this.busy && !this.destroyed && !this.flushed) {
        if (this.input.length > 0 ? this.outputSize >= this.room : !this.ending) break
        this.passChunk()
      }
    } finally {
      this.running = false
    }
    this.schedule()
  }

  passChunk() {
    const { stream } = this, next = this.input.shift()
    /** @type {Fn} */
    const done = (error, data) => {
      this.busy = false
      if (next?.callback) nextTick(next.callback, error ?? null)
      if (error) return stream.destroy(error)
      if (data != null && !this.writeOnly) stream.push(data)
      if (next) this.inputSize -= next.size
      else this.flushed = true
      if (!next && !this.writeOnly) stream.push(null)
      return this.run()
    }
    this.busy = true
    const last = stream._flush ?? stream._final
    if (next) (stream._transform ?? stream._write).call(stream, next.chunk, "buffer", done)
    else if (last) last.call(stream, done)
    else done()
  }

  schedule() {
    if (!this.scheduled) nextTick(() => this.emitEvents())
    this.scheduled = true
  }

  emitEvents() {
    const { stream, output } = this
    this.scheduled = false
    const readable = output.length > 0 || (this.outputEnded && !this.ended)
    if (!this.destroyed && readable) stream.emit("readable")
    while (!this.destroyed && this.flowing && output.length > 0) stream.read(output[0].length)
    stream.emit(changed)
    if (this.destroyed) return
    if (this.needsDrain && this.inputSize === 0 && !this.ending) {
      this.needsDrain = false
      stream.emit("drain")
    }
    if (this.flushed && !this.finished) {
      this.finished = true
      for (const callback of this.enders.splice(0)) callback(null)
      stream.emit("finish")
    }
    if (this.outputEnded && output.length === 0 && !this.ended && this.flowing !== undefined) {
      this.ended = true
      stream.emit("end")
    }
    if ((this.finished || this.readOnly) && (this.ended || this.writeOnly)) stream.destroy()
  }
}

/** @param {any} stream @returns {Pump} */
export function getPump(stream) {
  if (!stream[stateKey]) {
    define(stream, stateKey, new Pump(stream))
    // The stream keeps these methods even if a later require("stream") replaces its base class.
    for (const name of Reflect.ownKeys(methods)) {
      if (stream[name] === methods[name]) define(stream, name, methods[name])
    }
  }
  return stream[stateKey]
}

/** @type {Record<string | symbol, Fn>} */
const methods = {
  write(chunk, encoding, callback) {
    if (typeof encoding === "function") [encoding, callback] = [undefined, encoding]
    const pump = getPump(this)
    if (!pump.objects && !Buffer.isBuffer(chunk)) {
      if (typeof chunk === "string") chunk = Buffer.from(chunk, encoding)
      else if (!ArrayBuffer.isView(chunk)) throw wrongType("chunk", "string or Buffer", chunk)
      else chunk = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
    }
    if (pump.ending || pump.destroyed) {
      const error = nodeError(Error, "ERR_STREAM_WRITE_AFTER_END", "write after end")
      if (callback) nextTick(callback, error)
      this.destroy(error)
      return false
    }
    const size = pump.objects ? HIGH_WATER / 16 : chunk.length
    pump.input.push({ chunk, size, callback })
    pump.inputSize += size
    pump.run()
    return !(pump.needsDrain ||= pump.inputSize >= HIGH_WATER)
  },
  end(...args) {
    const pump = getPump(this)
    const callback = typeof args.at(-1) === "function" && args.pop()
    if (callback && (pump.finished || pump.destroyed)) {
      const code = pump.finished ? "ERR_STREAM_ALREADY_FINISHED" : "ERR_STREAM_DESTROYED"
      nextTick(callback, nodeError(Error, code, "The stream has already ended"))
    } else if (callback) {
      pump.enders.push(callback)
    }
    if (args[0] != null) this.write(args[0], args[1])
    pump.ending = true
    pump.run()
    return this
  },
  push(chunk, encoding) {
    const pump = getPump(this), { decoder } = pump
    if (typeof chunk === "string") chunk = Buffer.from(chunk, encoding)
    if (chunk === null) pump.outputEnded = true
    if (decoder) chunk = chunk === null ? decoder.end() : decoder.write(chunk)
    if (chunk?.length > 0) {
      pump.output.push(chunk)
      pump.outputSize += chunk.length
    }
    pump.schedule()
    return pump.outputSize < pump.room
  },
  read(size) {
    const pump = getPump(this), { output } = pump
    if (size > pump.room) {
      pump.room = size
      this._read(size)
      pump.run()
    }
    size ??= pump.outputSize
    if (size === 0 || output.length === 0) return null
    if (size > pump.outputSize && !pump.outputEnded) return null
    const first = output[0].length >= size ? output.shift()
      : pump.decoder ? output.splice(0).join("") : Buffer.concat(output.splice(0))
    if (first.length > size) output.unshift(first.slice(size))
    const chunk = first.slice(0, size)
    pump.outputSize -= chunk.length
    pump.flowing ??= false
    this.emit("data", chunk)
    if (pump.outputSize < pump.room) this._read(pump.room)
    pump.run()
    return chunk
  },
  _read() {},
  setEncoding(encoding) {
    const pump = getPump(this)
    pump.decoder = new StringDecoder(encoding)
    pump.outputSize = 0
    for (const chunk of pump.output.splice(0)) this.push(chunk)
    if (pump.outputEnded) this.push(null)
    return this
  },
  on(name, listener) {
    if (name === "data" && !getPump(this).paused && !this.listenerCount("readable")) this.resume()
    if (name === "readable") Object.assign(getPump(this), { flowing: false }).schedule()
    return EventEmitter.prototype.on.call(this, name, listener)
  },
  addListener(name, listener) { return this.on(name, listener) },
  pause() {
    Object.assign(getPump(this), { flowing: false, paused: true })
    return this
  },
  resume() {
    Object.assign(getPump(this), { flowing: true, paused: false }).schedule()
    return this
  },
  pipe(to, options) {
    this.on("data", (/** @type {unknown} */ chunk) => {
      if (to.write(chunk) !== false) return
      this.pause()
      to.once("drain", () => this.resume())
    })
    if (options?.end !== false) this.once("end", () => to.end())
    this.resume()
    return to
  },
  cork() {},
  uncork() {},
  destroy(cause) {
    const pump = getPump(this)
    if (pump.destroyed) return this
    pump.destroyed = true
    pump.error = cause
    const lost = cause ?? nodeError(Error, "ERR_STREAM_DESTROYED", "The stream was destroyed")
    for (const { callback } of pump.input.splice(0)) if (callback) nextTick(callback, lost)
    for (const callback of pump.enders.splice(0)) nextTick(callback, lost)
    this._destroy(cause ?? null, (/** @type {unknown} */ error) => {
      if (error) nextTick(() => this.emit("error", error))
      nextTick(() => this.emit("close"))
      pump.schedule()
    })
    return this
  },
  _destroy: (error, done) => done(error),
  async *[Symbol.asyncIterator]() {
    const pump = getPump(this.on("error", () => {})) // the loop throws it
    try {
      while (pump.error || pump.output.length > 0 || !pump.outputEnded) {
        if (pump.destroyed) {
          throw pump.error ?? nodeError(Error, "ERR_STREAM_PREMATURE_CLOSE", "Premature close")
        }
        if (pump.output.length > 0) yield this.read()
        else await once(this, changed)
      }
    } finally {
      this.destroy()
    }
  },
}

/** The common methods of a Transform, or of a Writable if it has no _transform. @type {any} */
export const SmallStream = /** @type {Fn} */ (function SmallStream(options) {
  if (options) define(this, optionsKey, options)
})
Object.setPrototypeOf(Object.assign(SmallStream.prototype, methods), EventEmitter.prototype)

for (const [name, read] of Object.entries(/** @type {Record<string, (p: Pump) => unknown>} */ ({
  destroyed: (p) => p.destroyed, closed: (p) => p.destroyed,
  readable: (p) => !p.ended && !p.destroyed && !p.writeOnly, readableEnded: (p) => p.ended,
  writable: (p) => !p.ending && !p.destroyed, writableEnded: (p) => p.ending,
  writableFinished: (p) => p.finished, writableLength: (p) => p.inputSize,
}))) {
  Object.defineProperty(SmallStream.prototype, name,
    { get() { return read(getPump(this)) }, set(value) { define(this, name, value) } })
}

/** @type {any} */
export const Transform = /** @type {Fn} */ (function Transform(options) {
  SmallStream.call(this, options)
})
Object.setPrototypeOf(Transform.prototype, SmallStream.prototype)

/** Makes Transform inherit from that of node:stream. @param {any} Base */
export function inheritTransform(Base) {
  Object.setPrototypeOf(Transform.prototype, Base.prototype)
  for (const name of ["_readableState", "_writableState", "allowHalfOpen"]) {
    Object.defineProperty(Transform.prototype, name, {
      configurable: true,
      get() {
        if (Object.hasOwn(this, "constructor")) return undefined // a prototype has no state
        // To zlib, the option flush is a number, which the base class ignores.
        Base.call(this, this[optionsKey])
        return this[name]
      },
      set(value) { define(this, name, value) },
    })
  }
}
