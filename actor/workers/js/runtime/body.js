// The body of a request or a response. It stays text, bytes or an inlet until its stream is read.
import { Blob, blobBytes } from "./blob.js"
import { bytesOf, concat, decode, encode, isBufferSource } from "./encoding.js"
import { flags } from "./flags.js"
import { FormData, encodeForm, parseForm } from "./formdata.js"
import { Inlet } from "./inlet.js"
import { noteTurn } from "./sql.js"
import { allowByob, isUsedUp, lengths } from "./streams-readable.js"
import { ReadableStream, isDisturbed } from "./streams.js"
import { URLSearchParams } from "./url.js"
import { INTERNAL, expose, wellFormed } from "./webidl.js"

/** @typedef {string | Uint8Array<ArrayBuffer>} Whole bytes fill their buffer, and have one owner */

/** @type {WeakMap<ReadableStream, Source>} the streams that only wrap a Source */
const wrappers = new WeakMap()

/** What can be read once. Several requests and responses may share one. */
export class Source {
  /**
   * @param {Whole | Inlet | null} whole null if there is only the stream
   * @param {string} type the content type that it implies, or ""
   * @param {ReadableStream | null} stream
   */
  constructor(whole, type = "", stream = null) {
    this.whole = whole
    this.type = type
    this.stream = stream
    this.taken = false
  }

  get used() {
    return this.taken || this.stream !== null && isDisturbed(this.stream)
  }

  open() {
    if (this.stream !== null) return this.stream
    const { whole } = this
    const stream = this.stream = new ReadableStream(whole instanceof Inlet ? {
      async pull(controller) {
        const [piece, last] = await whole.read(false)
        if (piece.length > 0) controller.enqueue(piece)
        if (last) controller.close()
      },
      cancel: () => { // take cancels the stream too, but its caller gets the inlet
        if (!this.taken || this.whole !== whole) whole.close()
      },
    } : {
      pull: (controller) => {
        noteTurn()
        const bytes = toBytes(/** @type {Whole} */ (release(this)))
        if (bytes.length > 0) controller.enqueue(bytes)
        controller.close()
      },
    }, { highWaterMark: 0 })
    allowByob(stream)
    wrappers.set(stream, this)
    lengths.set(stream, whole instanceof Inlet ? whole.length : -1)
    if (this.taken) stream.getReader().cancel()
    return stream
  }

  /** Returns the content to the one who will read it. */
  take() {
    const stream = this.stream
    if (stream === null ? this.taken : this.used) throw refuseUsedBody()
    if (stream?.locked) throw new TypeError("This ReadableStream is currently locked to a reader.")
    this.taken = true
    if (stream !== null && this.whole === null) return stream
    stream?.getReader().cancel()
    return release(this)
  }

  /** Returns a new source with the content. This one is used then. */
  move() {
    const content = this.take()
    return content instanceof ReadableStream ? new Source(null, "", content) : new Source(content)
  }

  clone() {
    if (this.taken || this.stream?.locked) {
      throw new TypeError("This ReadableStream is currently locked to a reader,")
    }
    const { whole, used } = this
    if (whole !== null && !used && !(whole instanceof Inlet)) {
      return new Source(whole instanceof Uint8Array ? whole.slice() : whole)
    }
    const stream = this.open(), [mine, other] = stream.tee()
    const length = whole instanceof Inlet ? whole.length : lengthOf(stream)
    if (!used) lengths.set(mine, length).set(other, length)
    this.whole = null
    this.stream = mine
    return new Source(null, "", other)
  }

  /** Returns itself, if it can become the body of another message. */
  unread() {
    if (this.used) throw unusable("disturbed (has already been read from)")
    if (this.stream?.locked) throw unusable("locked to a reader")
    return this
  }
}

/** @param {Source} source */
function release(source) {
  const whole = source.whole ?? ""
  source.whole = ""
  return whole
}

/** @param {ReadableStream} stream */
export const lengthOf = (stream) => lengths.get(stream) ?? -1

/** @param {string} why */
const unusable = (why) =>
  new TypeError(`This ReadableStream is ${why}, and cannot be used as a body.`)

export const refuseUsedBody = () => new TypeError("Body has already been used. It can only be " +
  "used once. Use tee() first if you need to read it twice.")

export const refuseDisturbed = () => new TypeError("This ReadableStream is disturbed.")

/**
 * Returns what is left of a stream, for code that stores or sends it. A stream that somebody has
 * read must have something left: otherwise a program's mistake would silently replace its data with
 * nothing.
 * @param {ReadableStream} stream
 * @returns {ReadableStream}
 */
export function takeRest(stream) {
  if (!isDisturbed(stream)) return stream
  const reader = stream.getReader()
  if (isUsedUp(stream)) throw refuseDisturbed()
  let empty = true // a stream whose last byte was read may not have ended yet
  return new ReadableStream({
    async pull(controller) {
      const { value, done } = await reader.read()
      if (done && empty) throw refuseDisturbed()
      if (done) return controller.close()
      empty &&= value === "" || value?.byteLength === 0
      controller.enqueue(value)
    },
    cancel: (reason) => reader.cancel(reason),
  }, { highWaterMark: 0 })
}

/**
 * Is takeRest for KV and R2. Like workerd, they refuse the rest of a body, or a program that has
 * looked at the start of an upload would store a truncated file.
 * @param {ReadableStream} stream
 */
export function takeForStore(stream) {
  if (lengths.has(stream) && isDisturbed(stream)) throw refuseDisturbed()
  return takeRest(stream)
}

/**
 * Takes the inlet of a stream that only wraps one, and that nobody has used.
 * @param {ReadableStream} stream
 */
export function takeInlet(stream) {
  const source = wrappers.get(stream)
  if (source?.stream !== stream || source.used || stream.locked) return undefined
  const { whole } = source
  if (!(whole instanceof Inlet)) return undefined
  source.take()
  return whole
}

/** @param {Whole} whole */
export const toBytes = (whole) => typeof whole === "string" ? encode(whole) : whole

const keepsBOM = !flags.strip_bom_in_read_all_text

/** @param {Whole} whole */
const toText = (whole) => typeof whole !== "string" ? decode(whole, keepsBOM)
  : whole[0] === "\ufeff" && !keepsBOM ? whole.slice(1) : whole

export const TEXT_TYPE = "text/plain;charset=UTF-8"

/**
 * Returns the source of what a user has given as a body.
 * @param {any} body neither null nor undefined
 * @returns {Source}
 */
export function extract(body) {
  if (typeof body !== "object") return new Source(wellFormed(body), TEXT_TYPE)
  if (body instanceof ReadableStream) {
    const wrapped = wrappers.get(body)
    const source = wrapped?.stream === body ? wrapped : new Source(null, "", body)
    source.type = ""
    return source.unread()
  }
  if (isBufferSource(body)) return new Source(new Uint8Array(bytesOf(body)))
  if (body instanceof Blob) return new Source(new Uint8Array(blobBytes(body)), body.type)
  if (body instanceof URLSearchParams) {
    return new Source(`${body}`, "application/x-www-form-urlencoded;charset=UTF-8")
  }
  if (body instanceof FormData) {
    const { type, bytes } = encodeForm(body)
    return new Source(new Uint8Array(bytes), type)
  }
  if (flags.fetch_iterable_type_support && isIterableBody(body)) {
    return new Source(null, "", ReadableStream.from(body))
  }
  return extract(`${body}`)
}

/**
 * An iterable with its own conversion to a string is text, unless it is an array or asynchronous.
 * @param {any} body
 */
const isIterableBody = (body) => body[Symbol.asyncIterator] || Array.isArray(body) ||
  body[Symbol.iterator] && body.toString === Object.prototype.toString && !body[Symbol.toPrimitive]

/**
 * Reads a stream to its end.
 * @param {ReadableStream} stream
 */
async function readAll(stream) {
  const reader = stream.getReader(), parts = []
  try {
    for (let next; !(next = await reader.read()).done;) {
      parts.push(new Uint8Array(chunkBytes(next.value))) // a source may fill its buffer again
    }
  } catch (error) {
    reader.cancel(error).catch(() => {})
    throw error
  }
  return parts.length === 1 ? parts[0] : concat(parts)
}

/** @param {unknown} chunk */
export function chunkBytes(chunk) {
  if (!isBufferSource(chunk)) throw new TypeError("This ReadableStream did not return bytes.")
  return bytesOf(chunk)
}

/** Of several values of Content-Type, the last one counts. @param {string} header */
function extractType(header) {
  const types = header.match(/(?:"[^"]*"|[^,])+/g)?.filter((type) => /^\s*[\w.+-]+\//.test(type))
  return (types?.at(-1) ?? header).trim().replace(/\s*;\s*/g, ";")
}

/** @type {(body: Body) => Source | null} */
export let sourceOf

export class Body {
  #source

  /**
   * @param {unknown} key
   * @param {Source | null} source
   */
  constructor(key, source) {
    if (key !== INTERNAL) throw new TypeError("Illegal constructor")
    this.#source = source
  }

  static {
    sourceOf = (body) => body.#source
  }

  get body() {
    return this.#source?.open() ?? null
  }

  get bodyUsed() {
    return this.#source?.used ?? false
  }

  arrayBuffer() {
    return this.#read((whole) => toBytes(whole).buffer)
  }

  bytes() {
    return this.#read(toBytes)
  }

  text() {
    return this.#read(toText)
  }

  json() {
    return this.#read((whole) => JSON.parse(toText(whole)))
  }

  formData() {
    return this.#read((whole) => {
      const type = this.#type()
      if (type === null) {
        throw new TypeError("Parsing a Body as FormData requires a Content-Type header.")
      }
      return parseForm(type, toBytes(whole))
    })
  }

  blob() {
    if (!flags.blob_standard_mime_type) {
      return this.#read((whole) => new Blob([whole], { type: this.#type() ?? "" }))
    }
    return this.#read((whole) => new Blob([whole], { type: extractType(this.#type() ?? "") }))
  }

  /** @returns {string | null} */
  #type() {
    return /** @type {any} */ (this).headers.get("content-type")
  }

  /**
   * @template T
   * @param {(whole: Whole) => T} convert
   */
  async #read(convert) {
    const content = this.#source?.take() ?? ""
    noteTurn()
    if (typeof content === "string") return convert(content)
    if (content instanceof Inlet) return convert((await content.read(true))[0])
    return convert(content instanceof ReadableStream ? await readAll(content) : content)
  }
}

expose(Body)
