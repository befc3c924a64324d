// The ReadStream and WriteStream of node:fs.
import { Buffer } from "./node-buffer.js"
import { integer, outOfRange } from "./node-errors.js"
import { fileFunctions, readOptions } from "./node-fs-files.js"
import { Readable, Writable } from "./node-stream.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** The property with the FileHandle of a stream that was made from one. */
const handleKey = Symbol("handle")

/** The property with the option fs, whose functions replace ours. */
const fsKey = Symbol("fs")

/**
 * Reads the options that both kinds have, and returns those of the base class.
 * @param {any} stream @param {unknown} path @param {any} given @param {string} flags
 */
function prepare(stream, path, given, flags) {
  const options = { ...readOptions(given?.signal ? { ...given, signal: undefined } : given),
    signal: given?.signal }
  const { fd, start, autoClose = true, flags: own } = /** @type {Record<string, any>} */ (options)
  if (start !== undefined) integer(start, "start", 0, Number.MAX_SAFE_INTEGER)
  if (fd == null) stream.path = path
  if (typeof fd === "object") stream[handleKey] = fd
  stream[fsKey] = given?.fs

  Object.assign(stream, { fd: fd?.fd ?? fd ?? null, flags: own ?? flags, start, pos: start })
  return /** @type {Record<string, any>} */ ({ ...options, autoDestroy: autoClose })
}

/**
 * Calls one of a stream's file functions, and then done with its error or its result.
 * @param {any} stream @param {string} name @param {unknown[]} args @param {Fn} done
 */
function callFile(stream, name, args, done) {
  if (stream[fsKey]?.[name]) return void stream[fsKey][name](...args, done)

  let result
  try {
    result = fileFunctions[name](...args)
  } catch (error) {
    return done(error)
  }
  return done(null, result)
}

/** @param {any} Type @param {any} Base @param {Record<string, Fn>} methods */
function derive(Type, Base, methods) {
  Object.setPrototypeOf(Type, Base)
  Object.setPrototypeOf(Type.prototype, Base.prototype)
  Object.defineProperty(Type.prototype, "pending", { get() { return this.fd === null } })

  Object.assign(Type.prototype, methods, /** @type {Record<string, Fn>} */ ({
    _construct(done) {
      if (this.fd !== null) return done()
      return callFile(this, "open", [this.path, this.flags, 0o666], (error, fd) => {
        if (error) return done(error)
        this.fd = fd
        done()
        this.emit("open", fd)
        return this.emit("ready")
      })
    },
    _destroy(error, done) {
      const { fd, [handleKey]: handle } = this
      this.fd = null
      handle?.close()
      if (handle || fd === null) done(error)
      else callFile(this, "close", [fd], (failure) => done(failure ?? error))
    },
  }))
}

/** @param {any} stream @param {Fn} [callback] */
function callAfterClose(stream, callback) {
  if (callback && stream.closed) queueMicrotask(callback)
  else if (callback) stream.once("close", callback)
}

/** @type {any} */
export const ReadStream = /** @type {Fn} */ (function ReadStream(path, given) {
  if (!(this instanceof ReadStream)) return Reflect.construct(ReadStream, [path, given])
  const options = prepare(this, path, given, "r")
  this.end = options.end ?? Infinity
  this.bytesRead = 0
  if (options.start > this.end) {
    throw outOfRange("start", `<= "end" (here: ${this.end})`, options.start)
  }

  Readable.call(this, { highWaterMark: 64 * 1024, ...options })
  return this
})

derive(ReadStream, Readable, {
  _read(size) {
    const bytes = Buffer.alloc(Math.min(size, this.end + 1 - (this.pos ?? this.bytesRead)))
    callFile(this, "read", [this.fd, bytes, 0, bytes.length, this.pos], (error, count) => {
      if (error) return this.destroy(error)

      this.bytesRead += count
      if (this.pos !== undefined) this.pos += count
      // A stream that is filled at once would read on, before a listener could pause it.
      return queueMicrotask(() => this.push(count > 0 ? bytes.subarray(0, count) : null))
    })
  },
  close(callback) {
    callAfterClose(this, callback)
    this.destroy()
  },
})

/** @type {any} */
export const WriteStream = /** @type {Fn} */ (function WriteStream(path, given) {
  if (!(this instanceof WriteStream)) return Reflect.construct(WriteStream, [path, given])
  const options = prepare(this, path, given, "w")
  this.bytesWritten = 0

  Writable.call(this, { ...options, decodeStrings: true, defaultEncoding: options.encoding })
  return this
})

derive(WriteStream, Writable, {
  _write(bytes, encoding, done) {
    callFile(this, "write", [this.fd, bytes, 0, bytes.length, this.pos], (error, count) => {
      if (error) return done(error)

      this.bytesWritten += count
      if (this.pos !== undefined) this.pos += count
      const isPartial = count > 0 && count < bytes.length
      return isPartial ? this._write(bytes.subarray(count), encoding, done) : done()
    })
  },
  close(callback) {
    callAfterClose(this, callback)
    this.once("finish", () => this.destroy())
    if (this.writableFinished) this.destroy()
    else if (!this.writableEnded) this.end()
  },
  destroySoon() { this.end() },
})
