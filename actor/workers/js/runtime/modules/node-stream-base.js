// Stream, the base of all classes of node:stream, and what the states of their two sides share.
import { Buffer } from "./node-buffer.js"
import { integer } from "./node-errors.js"
import { EventEmitter } from "./node-events.js"
import { unknownEncoding, wrongOption } from "./node-stream-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export const ignore = () => {}

/** Returns a function that passes only its first call on. @param {Fn} f @returns {Fn} */
export function onlyOnce(f) {
  let called = false
  return function (...args) {
    if (called) return undefined
    called = true
    return f.apply(this, args)
  }
}

/** Returns a Buffer over the same bytes. @param {ArrayBufferView} view */
export const viewAsBuffer = (view) => Buffer.from(view.buffer, view.byteOffset, view.byteLength)

/**
 * Completes a constructor. None is a class, because old code inherits with Readable.call(this).
 * @param {any} Base @param {Fn} Type @param {Record<string | symbol, Fn>} [methods]
 * @returns {any}
 */
export function inherit(Base, Type, methods) {
  Object.assign(Object.setPrototypeOf(Type.prototype, Base.prototype), methods)
  return Object.setPrototypeOf(Type, Base)
}

/**
 * Defines properties that show a stream's state. They are undefined on a prototype.
 * @param {object} prototype @param {string | symbol} side the property with the state
 * @param {Record<string, Fn>} getters @param {Record<string, Fn>} [setters]
 */
export function showState(prototype, side, getters, setters = {}) {
  for (const [name, read] of Object.entries(getters)) {
    /** @type {Fn} */
    const get = function () { return this[side] && read(this[side], this) }
    /** @type {Fn} */
    const set = function (value) { if (this[side]) setters[name](this[side], value, this) }
    Object.defineProperty(prototype, name, { get, set: setters[name] && set, configurable: true })
  }
}

const defaultMarks = { bytes: 64 * 1024, objects: 16 }

/** @param {unknown} objectMode */
export const getDefaultHighWaterMark = (objectMode) =>
  defaultMarks[objectMode ? "objects" : "bytes"]

/** @param {unknown} objectMode @param {unknown} value */
export function setDefaultHighWaterMark(objectMode, value) {
  const mark = integer(value, "value", 0, Number.MAX_SAFE_INTEGER)
  defaultMarks[objectMode ? "objects" : "bytes"] = mark
}

/** The common part of _readableState and _writableState. Libraries use Node's names in both. */
export class SideState {
  /** The bytes, characters or objects that wait. */
  length = 0
  /** A callback that comes now is within the call of _read or _write. */
  sync = true
  constructed = true
  ended = false
  destroyed = false
  closed = false
  closeEmitted = false
  errorEmitted = false
  /** @type {any} */
  errored = null

  /** @param {any} options @param {string} [side] "readable" or "writable", of a Duplex */
  constructor(options, side) {
    this.objectMode = Boolean(options?.objectMode || (side && options?.[`${side}ObjectMode`]))
    this.emitClose = options?.emitClose !== false
    this.autoDestroy = options?.autoDestroy !== false

    const name = side && options?.highWaterMark == null ? `${side}HighWaterMark` : "highWaterMark"
    const mark = options?.[name] ?? getDefaultHighWaterMark(this.objectMode)
    if (!Number.isInteger(mark) || mark < 0) throw wrongOption(`options.${name}`, mark)
    this.highWaterMark = mark

    const encoding = options?.defaultEncoding ?? "utf8"
    if (!Buffer.isEncoding(encoding)) throw unknownEncoding(encoding)
    this.defaultEncoding = encoding === "utf-8" ? "utf8" : encoding
  }
}

/** Adds a listener before all others, also to an emitter of a package. @type {Fn} */
export function listenFirst(emitter, name, listener) {
  if (emitter.prependListener) emitter.prependListener(name, listener)
  else if (emitter._events?.[name]) emitter._events[name] = [listener, emitter._events[name]].flat()
  else emitter.on(name, listener)
}

/** The pipe of a stream that only emits events, as those before Node 0.10 did. @type {Fn} */
function pipe(to, options) {
  /** @type {[any, string, Fn][]} */
  const listeners = []
  /** @type {Fn} */
  const listen = (emitter, name, listener) => {
    emitter.on(name, listener)
    listeners.push([emitter, name, listener])
  }
  const stop = () => {
    for (const [emitter, name, listener] of listeners) emitter.removeListener(name, listener)
  }

  listen(this, "data", (/** @type {unknown} */ chunk) => {
    if (to.writable && to.write(chunk) === false) this.pause?.()
  })
  listen(to, "drain", () => this.readable && this.resume?.())
  if (!to._isStdio && options?.end !== false) {
    const finish = onlyOnce((method) => to[method]?.())
    listen(this, "end", () => finish("end"))
    listen(this, "close", () => finish("destroy"))
  }

  for (const emitter of [this, to]) {
    const fail = (/** @type {unknown} */ error) => {
      stop()
      if (EventEmitter.listenerCount(emitter, "error") === 0) emitter.emit("error", error)
    }
    listenFirst(emitter, "error", fail)
    listeners.push([emitter, "error", fail])
    listen(emitter, "close", stop)
  }
  listen(this, "end", stop)

  to.emit("pipe", this)
  return to
}

export const Stream = inherit(EventEmitter, function Stream(options) {
  EventEmitter.call(this, options)
}, { pipe })
