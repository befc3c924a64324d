// Bodies that stay in Go: see inlet.go.
import { onAbort } from "./abort.js"
import { resultOf } from "./call.js"
import { concat } from "./encoding.js"
import { begin, current, host, origins } from "./host.js"

/** The origin of a failed fetch. As in Go, it is an actor.CodeApp without a name. */
const NETWORK_FAILURE = `{"code":15}`

/** The most that crosses in one write. */
const PIECE = 256 << 10

const ignore = () => {}

/** @template T @param {T | string} reply text if the network has failed */
export function unlessLost(reply) {
  if (typeof reply !== "string") return reply
  const error = new Error("Network connection lost.", { cause: reply })
  origins.set(error, NETWORK_FAILURE)
  throw Object.assign(error, { retryable: true })
}

/** The handle of a body. It is read, or else passed on, once. */
export class Inlet {
  used = false
  /** The body, if it is small and has arrived before its use. @type {ArrayBuffer | null} */
  small = null
  /** Why JavaScript has ended it early. @type {{reason: unknown} | undefined} */
  failure
  #owner = current.number
  #detach = ignore

  /**
   * @param {number} number
   * @param {number} length negative if it is unknown
   * @param {import("./abort.js").AbortSignal} [signal]
   */
  constructor(number, length, signal = undefined) {
    this.number = number
    this.length = length
    if (signal?.aborted) this.fail(signal.reason)
    else if (signal) this.#detach = onAbort(signal, (reason) => this.fail(reason))
  }

  /** Fetches a small body in the background, so that Go holds nothing if it is never read. */
  peek() {
    begin(host.peekInlet, this.number).then((small) => {
      if (small === null || this.used || this.failure) return
      this.small = small
      this.close()
    }, ignore)
    return this
  }

  /**
   * @param {boolean} whole reads to the end
   * @param {import("./store.js").Turn} [turn] reads the piece of an upload, in its turn
   * @returns {Promise<[piece: Uint8Array<ArrayBuffer>, last: boolean]>}
   */
  async read(whole, turn = undefined) {
    this.used = true
    if (this.small) return [new Uint8Array(this.small), true]
    try {
      const [piece, last] = resultOf(unlessLost(await (turn
        ? begin(host.readUpload, this.number, this.#owner, ...turn.describe())
        : begin(host.readInlet, this.number, this.#owner, whole))))
      if (last || whole) this.close()
      return [new Uint8Array(piece), last]
    } catch (error) {
      this.close()
      throw this.failure ? this.failure.reason : error
    }
  }

  /** Returns the body as it crosses to Go, which closes it. */
  pass() {
    if (this.failure) throw this.failure.reason
    this.used = true
    if (this.small) return new Uint8Array(this.small)
    if (this.#detach !== ignore) {
      begin(host.awaitInlet, this.number).then(this.#detach, this.#detach)
    }
    return this.number
  }

  /** @param {unknown} reason */
  fail(reason) {
    this.failure ??= { reason }
    this.close()
  }

  close() {
    this.#detach()
    host.closeInlet(this.number)
  }
}

/**
 * Returns an inlet into which a stream is copied, as fast as Go takes it.
 * @param {import("./streams.js").ReadableStream} stream
 * @param {number} length
 * @param {(chunk: unknown) => Uint8Array} convert
 */
export function inletOfStream(stream, length, convert) {
  const reader = stream.getReader(), inlet = new Inlet(host.openInlet(length), length)
  const cancel = () =>
    reader.cancel(inlet.failure?.reason ?? new Error("Network connection lost.")).catch(ignore)
  begin(host.awaitInlet, inlet.number).then(cancel, cancel)
  copy(reader, inlet, convert).catch((error) => inlet.fail(error))
  return inlet
}

/**
 * Chunks that come during a write share the next one.
 * @param {{read(): Promise<{value: unknown, done: boolean}>}} reader
 * @param {Inlet} inlet
 * @param {(chunk: unknown) => Uint8Array} convert
 */
async function copy(reader, inlet, convert) {
  /** @type {Uint8Array[]} */
  let parts = []
  let size = 0, idle = true, wanted = true, writing = Promise.resolve()
  const flush = async () => {
    for (idle = false; wanted && size > 0;) {
      const piece = parts.length === 1 ? parts[0] : concat(parts)
      parts = []
      size = 0
      wanted = await begin(host.writeInlet, inlet.number, piece, false)
    }
    idle = true
  }
  for (let next; wanted && !(next = await reader.read()).done;) {
    const chunk = new Uint8Array(convert(next.value)) // a source may fill its buffer again
    for (let at = 0; wanted && at < chunk.length; at += PIECE) {
      const part = chunk.subarray(at, at + PIECE)
      parts.push(part)
      size += part.length
      if (idle) {
        writing = flush().catch((error) => {
          wanted = false
          inlet.fail(error)
        })
      }
      if (size >= PIECE / 4 || parts.length >= 256) await writing
    }
  }
  await writing
  await begin(host.writeInlet, inlet.number, new Uint8Array(), true)
}
