// The results of R2's methods. Class names and the order of properties are those of workerd.
import { Blob } from "./blob.js"
import { Source, chunkBytes } from "./body.js"
import { decode } from "./encoding.js"
import { flags } from "./flags.js"
import { Headers } from "./headers.js"
import { host } from "./host.js"
import { Inlet } from "./inlet.js"
import { readPieces } from "./r2-body.js"
import { HASHES, HTTP_FIELDS } from "./r2-options.js"
import { allowByob, lengths } from "./streams-readable.js"
import { ReadableStream } from "./streams.js"
import { DESCRIBE } from "./values.js"
import { badArgument, expose } from "./webidl.js"

/** @typedef {Record<string, any>} StoredFile a File of actor/workers/stores/r2 */
/** @typedef {{offset: number, length: number}} Span */
/** @typedef {{type: string, fields: any, source?: Source | null}} Description a result in RPC */

/**
 * Removes the undefined properties under old dates, whose programs test `"suffix" in range`.
 * @template {object} T @param {T} result
 */
export function trimResult(result) {
  if (flags.enable_fast_jsg_struct) return result
  for (const key in result) if (result[key] === undefined) delete result[key]
  return result
}

/** @param {string | undefined} text */
const bytesOfHex = (text) => text && host.bytesFromText(text, "hex")

// A listing makes a thousand results, so their constructors have no loops over fields.

class Checksums {
  #texts

  /** @param {Record<string, string>} texts */
  constructor(texts = {}) {
    this.#texts = texts
    this.sha512 = bytesOfHex(texts.sha512)
    this.sha384 = bytesOfHex(texts.sha384)
    this.sha256 = bytesOfHex(texts.sha256)
    this.sha1 = bytesOfHex(texts.sha1)
    this.md5 = bytesOfHex(texts.md5)
  }

  /** @returns {Description} */
  [DESCRIBE]() {
    return { type: "Checksums", fields: this.#texts }
  }

  toJSON() {
    return trimResult(Object.fromEntries(HASHES.map(([field]) => [field, this.#texts[field]])))
  }
}

/** R2Object in Cloudflare's manual. */
export class HeadResult {
  #file

  /** @param {StoredFile} file @param {Span} [range] */
  constructor(file, range = undefined) {
    this.#file = file
    /** @type {string | undefined} */
    this.ssecKeyMd5 = undefined
    this.storageClass = file.storageClass ?? "Standard"
    this.range = range && trimResult(range)
    this.customMetadata = file.custom ? Object.fromEntries(file.custom) : {}
    const { http, expires } = file
    /** @type {Record<string, any>} */
    this.httpMetadata = trimResult({
      contentType: http?.contentType, contentLanguage: http?.contentLanguage,
      contentDisposition: http?.contentDisposition, contentEncoding: http?.contentEncoding,
      cacheControl: http?.cacheControl,
      cacheExpiry: expires === undefined ? undefined : new Date(expires),
    })
    this.uploaded = new Date(file.uploaded)
    this.checksums = new Checksums(file.checksums)
    this.httpEtag = `"${file.etag}"`
    this.etag = file.etag
    this.size = file.size
    this.version = file.version
    this.key = file.key
  }

  /** @returns {Description} */
  [DESCRIBE]() {
    const file = { ...this.#file, blobs: undefined }
    return { type: "HeadResult", fields: { file, range: this.range } }
  }

  /** @param {unknown} headers */
  writeHttpMetadata(headers) {
    if (!(headers instanceof Headers)) {
      throw badArgument("HeadResult", "writeHttpMetadata", 1, "Headers")
    }
    const metadata = this.httpMetadata
    for (const [field, header] of HTTP_FIELDS) {
      if (metadata[field] !== undefined) headers.set(header, metadata[field])
    }
    if (metadata.cacheExpiry) headers.set("expires", metadata.cacheExpiry.toUTCString())
  }
}

/** R2ObjectBody in Cloudflare's manual. */
class GetResult extends HeadResult {
  #source
  #length

  /** @param {StoredFile} file @param {Span} range @param {Source} source */
  constructor(file, range, source) {
    super(file, range)
    this.#length = range.length
    this.#source = source
  }

  /** @override @returns {Description} */
  [DESCRIBE]() {
    return { ...super[DESCRIBE](), type: "GetResult", source: this.#source }
  }

  get body() { return this.#source.open() }
  get bodyUsed() { return this.#source.used }

  /** The length is known, so the body is in memory only once. */
  async bytes() {
    const content = this.#source.take()
    if (content instanceof Inlet) return (await content.read(true))[0] // it came through RPC
    if (!(content instanceof ReadableStream)) return chunkBytes(content)
    host.checkBodySize(this.#length)
    const whole = new Uint8Array(this.#length), reader = content.getReader()
    for (let at = 0, next; !(next = await reader.read()).done;) {
      const piece = chunkBytes(next.value)
      whole.set(piece, at)
      at += piece.length
    }
    return whole
  }

  async arrayBuffer() { return (await this.bytes()).buffer }
  async text() { return decode(await this.bytes(), !flags.strip_bom_in_read_all_text) }
  async json() { return JSON.parse(await this.text()) }
  async blob() { return new Blob([await this.bytes()], { type: this.httpMetadata.contentType }) }
}

/**
 * @param {import("./store.js").Store} bucket
 * @param {{file: StoredFile, body?: Uint8Array}} found
 * @param {Span} range
 */
export function openResult(bucket, { file, body = new Uint8Array() }, range) {
  const { offset, length } = range
  return new GetResult(file, range, file.blobs?.length
    ? new Source(null, "", openStream(readPieces(bucket, file.blobs, range), length))
    : new Source(body.slice(offset, offset + length)))
}

/** Makes a result again at the other end of RPC. @param {Description} description */
export function restoreResult({ type, fields, source }) {
  if (type === "Checksums") return new Checksums(fields)
  const range = fields.range && { ...fields.range, suffix: undefined }
  return source ? new GetResult(fields.file, range, source) : new HeadResult(fields.file, range)
}

/** @param {AsyncGenerator<Uint8Array, void>} pieces @param {number} length */
function openStream(pieces, length) {
  const stream = new ReadableStream({
    async pull(controller) {
      const { value, done } = await pieces.next()
      if (done) controller.close()
      else controller.enqueue(value)
    },
  }, { highWaterMark: 0 })
  allowByob(stream)
  lengths.set(stream, length)
  return stream
}

expose(Checksums, HeadResult, GetResult)
