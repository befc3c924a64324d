// The binding of an R2 bucket: see actor/workers/stores/r2.
import { BodyWriter, checkBody, nameErrors } from "./r2-body.js"
import { HeadResult, openResult, trimResult } from "./r2-object.js"
import {
  checkOptions, describeFile, makeError, readChecksum, readCondition, readListing, readPartNumber,
  readRange, resolveRange,
} from "./r2-options.js"
import { badArgument, expose, wellFormed } from "./webidl.js"

/** @typedef {import("./store.js").Store} Store */

/** @param {Store} store */
export const bind = (store) => new R2Bucket(store)

class R2Bucket {
  #store

  /** @param {Store} store */
  constructor(store) {
    this.#store = store
  }

  /** @param {unknown} key */
  async head(key) {
    const file = await nameErrors("head", this.#store.read("Head", wellFormed(key)))
    return file ? new HeadResult(file, resolveRange(file.size)) : null
  }

  /** @param {unknown} key @param {unknown} [options] */
  async get(key, options) {
    const given = checkOptions(options, "get", 2, "GetOptions"), range = readRange(given)
    const request = { key: wellFormed(key), onlyIf: readCondition(given, "GetOptions") }
    const found = await nameErrors("get", this.#store.read("Get", request))
    if (!found) return null
    if (found.unmet) return new HeadResult(found.file, resolveRange(found.file.size))
    return openResult(this.#store, found, resolveRange(found.file.size, range))
  }

  /** @param {unknown} key @param {unknown} value @param {unknown} [options] */
  async put(key, value, options) {
    const body = checkBody(value ?? "", "R2Bucket", "put")
    const given = checkOptions(options, "put", 3, "PutOptions")
    const file = describeFile(key, given, "PutOptions"), onlyIf = readCondition(given, "PutOptions")
    const expected = readChecksum(given)
    const writer = new BodyWriter(this.#store, "put", { file }, expected?.hash)
    const stored = await writer.store(body, () => {
      const etag = writer.sumHash("MD5")
      const checksums = { md5: etag, ...expected && verifyChecksum(writer, expected) }
      return this.#store.write("Put",
        { file: { ...file, etag, checksums, blobs: writer.blobs }, body: writer.inline, onlyIf })
    })
    return stored ? new HeadResult(stored) : null
  }

  /** @param {unknown} keys */
  async delete(keys) {
    const all = Array.from(Array.isArray(keys) ? keys : [keys], wellFormed)
    await nameErrors("delete", this.#store.write("Delete", all))
  }

  /** @param {unknown} [options] */
  async list(options) {
    const request = readListing(checkOptions(options, "list", 1, "ListOptions"))
    const { files = [], folders = [], cursor } =
      await nameErrors("list", this.#store.read("List", request))
    const objects = files.map((/** @type {object} */ file) => new HeadResult(file))
    return trimResult({ objects, truncated: !!cursor, cursor, delimitedPrefixes: folders })
  }

  /** @param {unknown} key @param {unknown} [options] */
  async createMultipartUpload(key, options) {
    const given = checkOptions(options, "createMultipartUpload", 2, "MultipartOptions")
    const file = describeFile(key, given, "MultipartOptions")
    const id = await nameErrors("createMultipartUpload", this.#store.write("Begin", file))
    return new R2MultipartUpload(this.#store, file.key, id)
  }

  /** @param {unknown} key @param {unknown} uploadId */
  resumeMultipartUpload(key, uploadId) {
    return new R2MultipartUpload(this.#store, wellFormed(key), wellFormed(uploadId))
  }
}

/** @param {BodyWriter} writer @param {import("./r2-options.js").Checksum} expected */
function verifyChecksum(writer, { field, hash, hex }) {
  const actual = writer.sumHash(hash)
  if (actual === hex) return { [field]: hex }
  throw makeError("put", `The ${hash} checksum you specified did not match what we received.\n` +
    `You provided a ${hash} checksum with value: ${hex}\nActual ${hash} was: ${actual}`, 10037)
}

class R2MultipartUpload {
  #store

  /** @param {Store} store @param {string} key @param {string} uploadId */
  constructor(store, key, uploadId) {
    this.#store = store
    this.uploadId = uploadId
    this.key = key
  }

  /** @param {unknown} partNumber @param {unknown} value @param {unknown} [options] */
  async uploadPart(partNumber, value, options) {
    const body = checkBody(value, "R2MultipartUpload", "uploadPart")
    checkOptions(options, "uploadPart", 3, "UploadPartOptions")
    const number = readPartNumber(partNumber), { key, uploadId: upload } = this
    const writer = new BodyWriter(this.#store, "uploadPart", { file: { key }, upload })
    await writer.store(body, () => this.#store.write("PutPart",
      { key, upload, part: { number, etag: writer.sumHash("MD5"), blobs: writer.blobs } }))
    return { partNumber: number, etag: writer.sumHash("MD5") }
  }

  /** @param {unknown} uploaded */
  async complete(uploaded) {
    if (!Array.isArray(uploaded)) throw badArgument("R2MultipartUpload", "complete", 1, "Array")
    const parts = Array.from(uploaded,
      (part) => ({ number: readPartNumber(part?.partNumber), etag: wellFormed(part.etag) }))
    return new HeadResult(await nameErrors("completeMultipartUpload",
      this.#store.write("Complete", { key: this.key, upload: this.uploadId, parts })))
  }

  async abort() {
    await nameErrors("abortMultipartUpload",
      this.#store.read("Abort", { key: this.key, upload: this.uploadId }))
  }
}

expose(R2Bucket, R2MultipartUpload)
