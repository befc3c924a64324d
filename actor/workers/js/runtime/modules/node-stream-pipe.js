// Readable's pipe and unpipe.
import { nextTick, process } from "../process.js"
import { listenFirst } from "./node-stream-base.js"
import { fail } from "./node-stream-life.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** One pipe. Its listeners are fields, so that it can remove them. */
class Pipe {
  open = true
  hearsDrain = false

  /** @param {any} from @param {any} to @param {boolean} ends whether it passes the end on */
  constructor(from, to, ends) {
    this.from = from
    this.to = to
    this.ends = ends && to !== process.stdout && to !== process.stderr
    this.state = from._readableState
    /** @type {Set<unknown>} */
    this.full = this.state.awaitDrainWriters ??= new Set()
  }

  start() {
    const { from, to, state } = this
    state.pipes.push(to)
    if (state.endEmitted) nextTick(this.onEnd)
    else from.once("end", this.onEnd)
    to.on("unpipe", this.onUnpipe)
    from.on("data", this.onData)
    listenFirst(to, "error", this.onError)
    to.once("close", this.onClose)
    to.once("finish", this.onFinish)

    to.emit("pipe", from)
    if (to.writableNeedDrain === true) this.waitForDrain()
    else if (!state.flowing) from.resume()
  }

  waitForDrain() {
    if (this.open) {
      if (this.state.pipes.includes(this.to)) this.full.add(this.to)
      this.from.pause()
    }
    if (!this.hearsDrain) this.to.on("drain", this.onDrain)
    this.hearsDrain = true
  }

  /** @param {unknown} chunk */
  onData = (chunk) => {
    try {
      if (this.to.write(chunk) === false) this.waitForDrain()
    } catch (error) {
      this.to.destroy(error)
    }
  }

  onDrain = () => {
    this.full.delete(this.to)
    if (this.full.size === 0 && this.state.dataListening) this.from.resume()
  }

  onEnd = () => {
    if (this.ends) this.to.end()
    else this.from.unpipe(this.to)
  }

  onClose = () => {
    this.to.removeListener("finish", this.onFinish)
    this.from.unpipe(this.to)
  }

  onFinish = () => {
    this.to.removeListener("close", this.onClose)
    this.from.unpipe(this.to)
  }

  /** Our listener must not hide an error that nobody else hears. @param {unknown} error */
  onError = (error) => {
    const { to } = this
    this.from.unpipe(to)
    to.removeListener("error", this.onError)
    if (to.listenerCount("error") > 0) return

    const state = to._writableState || to._readableState
    if (state && !state.errorEmitted) fail(to, error)
    else to.emit("error", error)
  }

  /** Of two equal pipes, only one ends. @param {unknown} from @param {any} request */
  onUnpipe = (from, request) => {
    if (from !== this.from || request?.hasUnpiped !== false) return
    request.hasUnpiped = true
    this.open = false

    const { to } = this
    to.removeListener("close", this.onClose)
    to.removeListener("finish", this.onFinish)
    to.removeListener("drain", this.onDrain)
    to.removeListener("error", this.onError)
    to.removeListener("unpipe", this.onUnpipe)
    this.from.removeListener("end", this.onEnd)
    this.from.removeListener("data", this.onData)

    // The other pipes must not wait for this destination.
    const awaited = this.full.size > 0 || this.state.multiAwaitDrain
    if (this.hearsDrain && awaited && to._writableState?.needDrain !== false) this.onDrain()
  }
}

/** @type {Record<string, Fn>} */
export const pipeMethods = {
  pipe(to, options) {
    const state = this._readableState
    if (state.pipes.length === 1) state.multiAwaitDrain = true
    new Pipe(this, to, options?.end !== false).start()
    return to
  },
  unpipe(only) {
    const { pipes } = this._readableState, at = only ? pipes.indexOf(only) : 0
    if (pipes.length === 0 || at < 0) return this

    const removed = pipes.splice(at, only ? 1 : pipes.length)
    if (pipes.length === 0) this.pause()
    for (const to of removed) to.emit("unpipe", this, { hasUnpiped: false })
    return this
  },
}
