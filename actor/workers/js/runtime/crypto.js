// The global crypto.
import { hashName, paramsOf } from "./crypto-algorithms.js"
import { CryptoKey } from "./crypto-key.js"
import { SubtleCrypto } from "./crypto-subtle.js"
import { bytesOf, encode } from "./encoding.js"
import { DOMException } from "./exception.js"
import { host } from "./host.js"
import { WritableStream } from "./streams.js"
import { badArgument, expose, INTERNAL, internalOnly } from "./webidl.js"

export { CryptoKey, SubtleCrypto }

/** The most bytes of one getRandomValues. */
const QUOTA = 64 << 10

/** @param {Uint8Array} bytes */
export function fillRandom(bytes) {
  for (let at = 0; at < bytes.length; at += QUOTA) {
    bytes.set(new Uint8Array(host.randomBytes(Math.min(bytes.length - at, QUOTA))), at)
  }
}

/** A stream that hashes what is written to it. */
class DigestStream extends WritableStream {
  #digest
  #progress
  #fail

  /** @param {string | {name: string}} algorithm */
  constructor(algorithm) {
    const { name } = paramsOf(algorithm)
    const hash = ["crc32", "crc32c", "crc64nvme"].includes(name) ? name : hashName(algorithm)
    const progress = { bytes: 0, state: /** @type {ArrayBuffer?} */ (null) }
    const { promise, resolve, reject } = /** @type {any} */ (Promise).withResolvers()
    /** @type {any} */
    let controller
    super({
      start: (/** @type {unknown} */ given) => { controller = given },
      write(/** @type {unknown} */ chunk) {
        try {
          const bytes = typeof chunk === "string" ? encode(chunk) : bytesOf(chunk)
          progress.state = host.hashUpdate(hash, progress.state, bytes)
          progress.bytes += bytes.length
        } catch (e) {
          reject(e)
          throw e
        }
      },
      close: () => resolve(host.hashSum(hash, progress.state)),
      abort: reject,
    })
    promise.catch(() => {}) // the writer hears of it too
    this.#digest = promise
    this.#progress = progress
    this.#fail = (/** @type {Error} */ error) => {
      reject(error)
      controller.error(error)
    }
  }

  [/** @type {any} */ (Symbol).dispose]() {
    this.#fail(new TypeError("The DigestStream was disposed."))
  }

  get digest() { return this.#digest }
  get bytesWritten() { return BigInt(this.#progress.bytes) }
}

export class Crypto {
  #subtle = new SubtleCrypto(INTERNAL)

  /** @param {unknown} key */
  constructor(key) {
    internalOnly(key)
  }

  get subtle() { return this.#subtle }
  get DigestStream() { return DigestStream }

  /** @returns {string} */
  randomUUID() {
    return host.randomUUID()
  }

  /**
   * @template {ArrayBufferView} T
   * @param {T} view
   */
  getRandomValues(view) {
    if (!ArrayBuffer.isView(view)) {
      throw badArgument("Crypto", "getRandomValues", 1, "ArrayBufferView")
    }
    if (!(view instanceof Uint8Array) && /Float|Data/.test(Object.prototype.toString.call(view))) {
      throw new DOMException("ArrayBufferView argument to getRandomValues() must be an " +
        "integer-typed view.", "TypeMismatchError")
    }
    if (view.byteLength > QUOTA) {
      throw new DOMException("getRandomValues() only accepts buffers of size <= 64K but provided " +
        `${view.byteLength} bytes.`, "QuotaExceededError")
    }
    fillRandom(bytesOf(view))
    return view
  }
}

expose(Crypto, DigestStream)

export const crypto = new Crypto(INTERNAL)
