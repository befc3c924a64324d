// The hashes and key derivations of node:crypto.
import { host, unsupported } from "../host.js"
import { result, toBytes } from "./node-bytes.js"
import { readSecret } from "./node-crypto-keys.js"
import { checkType, integer, nodeError } from "./node-errors.js"
import { Transform } from "./node-stream-lazy.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export const LARGEST = 2 ** 31 - 1

export const getHashes = () => ["md5", "sha1", "sha224", "sha256", "sha384", "sha512", "sha512-256"]

const SIZES = ["1", "224", "256", "384", "512", "512/256"]

/** Returns the name that Go has for a hash. @param {any} algorithm */
export function hashName(algorithm, argument = "algorithm") {
  checkType(algorithm, argument, "string")
  const lower = algorithm.toLowerCase(), name = lower.startsWith("rsa-") ? lower.slice(4) : lower
  if (name === "md5") return "MD5"

  const size = name.slice(name[3] === "-" ? 4 : 3).replace("-", "/")
  if (name.startsWith("sha") && SIZES.includes(size)) return `SHA-${size}`
  if (/^(md4|md5-sha1)$/i.test(algorithm)) throw unsupported(`The hash ${algorithm}`)
  throw argument === "digest" ? new TypeError(`Invalid digest: ${algorithm}`) :
    new Error("Digest method not supported")
}

const finalized = () => nodeError(Error, "ERR_CRYPTO_HASH_FINALIZED", "Digest already called")

/** A stream that passes its input to update. */
export class Updater extends Transform {
  /** @param {unknown} [options] */
  constructor(options) {
    super(options)
  }

  /** @param {unknown} chunk @param {string} encoding @param {Fn} done */
  _transform(chunk, encoding, done) {
    this.update(chunk, encoding)
    done()
  }
}

export class Hash extends Updater {
  #name
  /** @type {ArrayBuffer | null} */
  #state = null
  #done = false

  /** @param {string} algorithm @param {any} [options] */
  constructor(algorithm, options) {
    super(options)
    this.#name = hashName(algorithm)
    const length = options?.outputLength
    if (length !== undefined && integer(length, "options.outputLength", 0, LARGEST) !==
      host.hashSum(this.#name, null).byteLength) throw new Error("invalid digest size")
  }

  /** @param {unknown} data @param {string} [encoding] */
  update(data, encoding) {
    if (this.#done) throw finalized()
    this.#state = host.hashUpdate(this.#name, this.#state, toBytes(data, "data", encoding))
    return this
  }

  /** @param {string} [encoding] */
  digest(encoding) {
    if (this.#done) throw finalized()
    this.#done = true
    return result(host.hashSum(this.#name, this.#state), encoding)
  }

  copy() {
    if (this.#done) throw finalized()
    const copy = new Hash(this.#name)
    copy.#state = this.#state
    return copy
  }

  /** @param {Fn} done */
  _flush(done) {
    done(null, result(host.hashSum(this.#name, this.#state)))
  }
}

export class Hmac extends Updater {
  #name
  #key
  /** Go cannot save the state of an HMAC, so the data waits here. @type {Uint8Array[] | null} */
  #parts = []

  /** @param {string} algorithm @param {unknown} key @param {{encoding?: string}} [options] */
  constructor(algorithm, key, options) {
    super(options)
    this.#name = hashName(algorithm, "hmac")
    this.#key = readSecret(key, "key", options?.encoding)
  }

  /** @param {unknown} data @param {string} [encoding] */
  update(data, encoding) {
    if (!this.#parts) throw finalized()
    this.#parts.push(toBytes(data, "data", encoding).slice())
    return this
  }

  /** @param {string} [encoding] */
  digest(encoding) {
    const sum = this.#parts ? host.hmac(this.#name, this.#key, this.#parts) : new ArrayBuffer(0)
    this.#parts = null
    return result(sum, encoding)
  }

  /** @param {Fn} done */
  _flush(done) {
    done(null, this.#parts && result(host.hmac(this.#name, this.#key, this.#parts)))
  }
}

/** @param {string} algorithm @param {unknown} data */
export const hash = (algorithm, data, encoding = "hex") =>
  result(host.hashSum(hashName(algorithm), null, toBytes(data, "data")), encoding)

/** @param {string} digest @param {number} length of the key to derive */
function chooseHash(digest, length) {
  const name = hashName(digest, "digest")
  if (length <= 255 * host.hashSum(name, null).byteLength) return name
  throw new RangeError("Invalid key length: it exceeds the maximum for this hash")
}

// Each of these checks its arguments, and returns a function that does the work. With a callback,
// the errors of the checks are thrown, and those of the work are passed on.

/** @type {Fn} */
export function preparePBKDF2(password, salt, iterations, length, digest) {
  checkType(digest, "digest", "string")
  password = toBytes(password, "password")
  salt = toBytes(salt, "salt")
  integer(iterations, "iterations", 1, LARGEST)
  integer(length, "keylen", 0, LARGEST)
  return () => result(host.pbkdf2(chooseHash(digest, length), password, salt, iterations, length))
}

/** @type {Fn} */
export function prepareHKDF(digest, key, salt, info, length) {
  checkType(digest, "digest", "string")
  key = readSecret(key, "ikm")
  salt = toBytes(salt, "salt")
  info = toBytes(info, "info")
  integer(length, "length", 0, LARGEST)
  integer(info.length, "info", 0, 1024)
  return () => host.hkdf(chooseHash(digest, length), key, salt, info, length)
}

/** @type {Fn} */
export function prepareScrypt(password, salt, length, options) {
  password = toBytes(password, "password")
  salt = toBytes(salt, "salt")
  integer(length, "keylen", 0, LARGEST)
  /** @param {number} otherwise @param {string[]} names of one option */
  const read = (otherwise, ...names) => {
    const [name, other] = names.filter((key) => options?.[key] !== undefined)
    if (other) throw new TypeError(`Cannot specify both ${name} and ${other}`)
    return (name && integer(options[name], name, 0, Number.MAX_SAFE_INTEGER)) || otherwise
  }
  const n = read(16384, "N", "cost"), r = read(8, "r", "blockSize")
  const p = read(1, "p", "parallelization"), memory = read(32 << 20, "maxmem")
  return () => {
    if (128 * r * (n + p + 1) > memory || n >= 2 ** (16 * r)) throw new Error("Scrypt failed")
    return result(host.scrypt(password, salt, n, r, p, length))
  }
}
