// Requests, responses, streams and the results of R2 as values of RPC: see payload.go.
import {
  Source, chunkBytes, extract, lengthOf, refuseDisturbed, sourceOf, takeRest,
} from "./body.js"
import { encode } from "./encoding.js"
import { begin, current, host, nextNumber, origins, warnOnce } from "./host.js"
import { Inlet, inletOfStream } from "./inlet.js"
import { load } from "./lazy.js"
import { Request, cfText, headerLines, requestHead } from "./request.js"
import { makeResponse, responseHead } from "./response.js"
import { allowByob, isUsedUp, lengths } from "./streams-readable.js"
import { ReadableStream, isDisturbed } from "./streams.js"
import { DESCRIBE, refusal } from "./values.js"
import { INTERNAL } from "./webidl.js"

/**
 * @typedef {import("./border.js").PayloadBody} PayloadBody
 * @typedef {[type: string, head: string, body: number | null]} Fields of a value of the kind BODY
 */

/** How many streams of a value are read ahead. Each of them keeps a pull or a push in flight. */
const MAX_PEEKS = 64

/** The most that one read takes of a body that has moved into the isolate. */
const KEPT_PIECE = 256 << 10

/** Begins the head of a result of R2. Mere JSON would be that of a Response. */
const R2_MARK = "R2:"

const refuseLocked = () => new TypeError("The ReadableStream has been locked to a reader.")

/** Collects the bodies of one value. They stay usable if another part of the value is refused. */
export class Payload {
  /** @type {Map<Source | ReadableStream, number>} */
  #indexes = new Map()

  /** @param {any} value @returns {Fields} */
  add(value) {
    if (value instanceof ReadableStream) return ["ReadableStream", "", this.#addBody(value)]
    if (DESCRIBE in value) return this.#addResult(value[DESCRIBE]())
    const request = requestHead(value), response = responseHead(value), head = request ?? response
    if (head === undefined) throw refusal(value.constructor.name)
    if (response?.webSocket) throw refusal("WebSocket")
    const source = sourceOf(value)
    if (source?.taken) throw refuseLocked()
    const fields = request ? ["method", "url", "redirect", "cache", "raw"]
      : ["status", "statusText", "encoded"]
    const text = JSON.stringify({ ...head, headers: headerLines(head), cf: cfText(head) },
      [...fields, "headers", "cf"])
    return [request ? "Request" : "Response", text,
      source && this.#addBody(source.stream ?? source)]
  }

  /** @param {import("./r2-object.js").Description} result @returns {Fields} */
  #addResult({ type, fields, source }) {
    if (source?.taken) throw refuseLocked()
    return [type, R2_MARK + JSON.stringify(fields),
      source ? this.#addBody(source.stream ?? source) : null]
  }

  /** @param {Source | ReadableStream} body */
  #addBody(body) {
    if (body instanceof ReadableStream && body.locked) throw refuseLocked()
    if (isUsedUp(body)) throw refuseDisturbed()
    const index = this.#indexes.get(body) ?? this.#indexes.size
    this.#indexes.set(body, index)
    return index
  }

  /**
   * Takes the bodies from their owners.
   * @param {boolean} isResult
   * @param {import("./rpc-export.js").Sending} [sending] in a session, it gets the streams
   */
  takeBodies(isResult, sending = undefined) {
    return [...this.#indexes.keys()].map((body) => takeBody(body, isResult, sending))
  }
}

/**
 * @param {Source | ReadableStream} body @param {boolean} isResult
 * @param {import("./rpc-export.js").Sending | undefined} sending
 * @returns {PayloadBody}
 */
function takeBody(body, isResult, sending) {
  const content = body instanceof Source ? body.take()
    : isDisturbed(body) ? takeRest(body) : extract(body).take()
  if (sending && (content instanceof Inlet || content instanceof ReadableStream)) {
    const stream = content instanceof Inlet ? new Source(content).open() : content
    const target = load("./rpc-streams.js").offerReadable(stream, convertChunk)
    return [null, sending.addLater(() => target), lengthOf(stream)]
  }
  if (content instanceof Inlet) {
    const passed = content.pass()
    return [passed, typeof passed === "number" ? nextNumber() : null, content.length]
  }
  if (!(content instanceof ReadableStream)) return [content, null, -1]
  const length = lengthOf(content), pipe = nextNumber()
  if (!isResult) return [inletOfStream(content, length, convertChunk).pass(), null, length]
  current.readers ??= new Map()
  current.readers.set(pipe, content.getReader())
  return [null, pipe, length]
}

/** @param {unknown} chunk */
function convertChunk(chunk) {
  try {
    return typeof chunk === "string" ? encode(chunk) : chunkBytes(chunk)
  } catch (error) { // the call's own error names no cause
    warnOnce("cannot pass a stream in RPC: a chunk is neither bytes nor text; encode the chunks")
    throw error
  }
}

/** A stream in a result or in arguments. */
class PayloadInlet extends Inlet {
  /** How many bytes were read. */
  #offset = 0
  /** Go is reading it, or it was passed on. */
  #busy = false

  /** @override It also takes a partly read body: see awaitLeftover in payload_receive.go. */
  peek() {
    begin(host.peekInlet, this.number).then((whole) => {
      if (whole === null || this.#busy || this.failure) return
      this.small = whole
      this.close()
    }, () => {})
    return this
  }

  /** @override */
  pass() {
    this.#busy = true
    return super.pass()
  }

  /**
   * @override @param {boolean} whole @param {import("./store.js").Turn} [turn]
   * @returns {ReturnType<Inlet["read"]>}
   */
  async read(whole, turn = undefined) {
    if (this.small) {
      return this.#readKept(this.small, whole ? Infinity : turn?.describe()[3] ?? KEPT_PIECE)
    }
    this.#busy = true
    try {
      const result = await super.read(whole, turn)
      this.#offset += result[0].length
      return result
    } catch (/** @type {any} */ cause) { // an exception of its source becomes workerd's error
      if (!cause.remote || origins.has(cause)) throw cause
      throw new Error("ReadableStream received over RPC disconnected prematurely.", { cause })
    } finally {
      this.#busy = false
    }
  }

  /**
   * Reads a body that has moved into the isolate. Each further piece comes in a step of its own, as
   * from Go, so that the writes of a large body do not share one batch.
   * @param {ArrayBuffer} kept @param {number} limit of the piece
   * @returns {ReturnType<Inlet["read"]>}
   */
  async #readKept(kept, limit) {
    const from = this.#offset, size = kept.byteLength
    const to = this.#offset = Math.min(from + limit, size)
    if (from > 0) await begin(host.peekInlet, this.number)
    return [new Uint8Array(to - from === size ? kept : kept.slice(from, to)), to === size]
  }
}

/**
 * Returns the function that undoes Payload.add.
 * @param {PayloadBody[]} bodies
 * @param {import("./rpc-stub.js").Receipt} [receipt] has the stubs of the value
 * @returns {(...fields: Fields) => Request | ReturnType<makeResponse> | ReadableStream | undefined}
 */
export function openPayload(bodies, receipt = undefined) {
  let streams = 0
  const sources = bodies.map(([content, number, length]) => {
    if (typeof content === "string") return new Source(content)
    if (number === null) return new Source(new Uint8Array(/** @type {ArrayBuffer} */ (content)))
    if (receipt?.inSession) {
      const stream = load("./rpc-streams.js").openReadable(receipt, number)
      allowByob(stream)
      lengths.set(stream, length)
      return new Source(null, "", stream)
    }
    const inlet = new PayloadInlet(number, length)
    return new Source(++streams <= MAX_PEEKS ? inlet.peek() : inlet)
  })
  return (type, text, index) => {
    if (type.startsWith("Rpc")) return receipt?.open(type, text, index)
    const source = typeof index === "number" && sources[index] || null
    if (type === "ReadableStream") return source?.open()
    if (text.startsWith(R2_MARK)) {
      const fields = JSON.parse(text.slice(R2_MARK.length))
      return load("./r2-object.js").restoreResult({ type, fields, source })
    }
    const head = JSON.parse(text)
    return type === "Request" ? new Request(INTERNAL, head, source) : makeResponse(head, source)
  }
}
