// A Readable for projects without the package readable-stream. Like SmallStream, it has only the
// common methods.
import { Buffer } from "./node-buffer.js"
import { getPump, SmallStream } from "./node-transform.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export const pipesKey = Symbol("pipes")

const small = SmallStream.prototype

/** Asks for data. A subclass must ignore _read while it owes a push. @param {any} stream */
function fill(stream) {
  const pump = getPump(stream)
  if (!pump.outputEnded && !pump.destroyed && pump.outputSize < pump.room) stream._read(pump.room)
}

/** @type {any} */
export const SmallReadable = /** @type {Fn} */ (function SmallReadable() {
  this[pipesKey] = new Map() // the function that ends each pipe, by its destination
  const pump = getPump(this)
  pump.readOnly = true
  pump.writeOnly = false
})
Object.setPrototypeOf(SmallReadable.prototype, small)

// Libraries tell a request from a response by these.
for (const name of ["write", "end", "cork", "uncork", "writable", "writableEnded",
  "writableFinished", "writableLength"]) {
  Object.defineProperty(SmallReadable.prototype, name, { value: undefined, writable: true })
}

Object.assign(SmallReadable.prototype, /** @type {Record<string | symbol, Fn>} */ ({
  on(name, listener) {
    small.on.call(this, name, listener)
    if (name === "readable") fill(this)
    return this
  },
  resume() {
    fill(small.resume.call(this))
    return this
  },
  read(size) {
    fill(this)
    return small.read.call(this, size)
  },
  isPaused() { return getPump(this).flowing === false },
  unshift(chunk, encoding) {
    const pump = getPump(this)
    if (typeof chunk === "string" && !pump.decoder) chunk = Buffer.from(chunk, encoding)
    if (!chunk?.length) return
    pump.output.unshift(chunk)
    pump.outputSize += chunk.length
    pump.schedule()
  },
  pipe(to, options) {
    let isFull = false
    const pass = (/** @type {unknown} */ chunk) => {
      isFull = to.write(chunk) === false
      if (isFull) this.pause()
    }
    const drain = () => isFull && this.resume()
    const end = () => options?.end === false || to.end()
    const stop = () => this.unpipe(to)
    this[pipesKey].set(to, () => {
      this.off("data", pass).off("end", end)
      to.removeListener("drain", drain).removeListener("close", stop).emit("unpipe", this)
    })
    to.on("drain", drain)
    to.on("close", stop)
    to.emit("pipe", this)
    if (this.readableEnded) end()
    this.on("data", pass).on("end", end).resume()
    return to
  },
  unpipe(only) {
    const pipes = this[pipesKey]
    for (const [to, stop] of pipes) {
      if (only !== undefined && to !== only) continue
      pipes.delete(to)
      stop()
      if (pipes.size === 0) this.pause()
    }
    return this
  },
  [Symbol.asyncIterator]() {
    fill(this)
    return small[Symbol.asyncIterator].call(this)
  },
}))
