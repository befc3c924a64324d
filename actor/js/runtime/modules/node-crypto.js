// The hashes and random values of node:crypto.
import { crypto, CryptoKey, fillRandom } from "../crypto.js"
import { bytesOf, isBufferSource } from "../encoding.js"
import { host, unsupported } from "../host.js"
import { nextTick } from "../process.js"
import { INTERNAL, internalOnly } from "../webidl.js"
import { integer, nodeError, result, toBytes, wrongType } from "./node-bytes.js"
import * as own from "./node-crypto.js"
import { refusedFunction } from "./refused.js"

export { crypto as webcrypto, CryptoKey }
export const { subtle } = crypto
export const constants = {}
export const fips = false
export const getFips = () => 0

export const getHashes = () => ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"]

/** Returns the name that Go has for a hash. @param {unknown} algorithm */
function hashName(algorithm) {
  if (typeof algorithm !== "string") throw wrongType("algorithm", "string")
  const found = /^(?:rsa-)?(?:md5|sha-?(1|224|256|384|512))$/i.exec(algorithm)
  if (found) return found[1] ? `SHA-${found[1]}` : "MD5"
  throw /^(md4|md5-sha1)$/i.test(algorithm) // workerd has these
    ? unsupported(`The hash ${algorithm}`) : new Error("Digest method not supported")
}

const finalized = () => nodeError(Error, "ERR_CRYPTO_HASH_FINALIZED", "Digest already called")

export class Hash {
  #name
  /** @type {ArrayBuffer | null} */
  #state = null
  #done = false

  /** @param {string} algorithm */
  constructor(algorithm) {
    this.#name = hashName(algorithm)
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
}

/** Only secret keys exist. Libraries for tokens wrap theirs in one. */
export class KeyObject {
  #bytes

  /** @param {unknown} key @param {Uint8Array} bytes */
  constructor(key, bytes) {
    internalOnly(key)
    this.#bytes = bytes
  }

  get type() { return "secret" }
  get symmetricKeySize() { return this.#bytes.length }

  /** @param {{format?: string}} [options] */
  export(options) {
    const { buffer } = this.#bytes.slice()
    if (options?.format === "jwk") return { kty: "oct", k: result(buffer, "base64url") }
    return result(buffer)
  }

  get [Symbol.toStringTag]() { return "KeyObject" }
}

/** @param {unknown} key @param {string} [encoding] */
export function createSecretKey(key, encoding) {
  const bytes = toBytes(key, "key", encoding)
  // A library tries createPublicKey first, which is refused, and then takes the key for a secret.
  // It would accept a token whose HMAC was made with the text of that public key.
  if (result(bytes.slice().buffer, "latin1").includes("-----BEGIN ")) {
    throw unsupported("A PEM key in node:crypto")
  }
  return new KeyObject(INTERNAL, bytes.slice())
}

export class Hmac {
  #name
  #key
  /** Go cannot save the state of an HMAC, so the data waits here. @type {Uint8Array[] | null} */
  #parts = []

  /** @param {string} algorithm @param {unknown} key @param {{encoding?: string}} [options] */
  constructor(algorithm, key, options) {
    this.#name = hashName(algorithm)
    if (key instanceof KeyObject) key = key.export()
    this.#key = toBytes(key, "key", options?.encoding).slice()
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
}

/** @param {string} algorithm */
export const createHash = (algorithm) => new Hash(algorithm)

/** @param {string} algorithm @param {unknown} key @param {{encoding?: string}} [options] */
export const createHmac = (algorithm, key, options) => new Hmac(algorithm, key, options)

/** @param {string} algorithm @param {unknown} data */
export const hash = (algorithm, data, encoding = "hex") =>
  result(host.hashSum(hashName(algorithm), null, toBytes(data, "data")), encoding)

const LARGEST = 2 ** 31 - 1

/**
 * @param {unknown} password @param {unknown} salt @param {number} iterations
 * @param {number} length @param {string} digest
 */
export const pbkdf2Sync = (password, salt, iterations, length, digest) =>
  result(host.pbkdf2(hashName(digest), toBytes(password, "password"), toBytes(salt, "salt"),
    integer(iterations, "iterations", 1, LARGEST), integer(length, "keylen", 0, LARGEST)))

/**
 * Returns a function that gives its result to a callback, if that is its last argument.
 * @param {(...args: any[]) => unknown} fn
 */
const withCallback = (fn) => (/** @type {any[]} */ ...args) => typeof args.at(-1) === "function"
  ? nextTick(args.pop(), null, fn(...args)) : fn(...args)

export const pbkdf2 = withCallback(pbkdf2Sync)

export const randomBytes = withCallback((size) => {
  const bytes = new Uint8Array(integer(size, "size", 0, LARGEST))
  fillRandom(bytes)
  return result(bytes.buffer)
})

export const pseudoRandomBytes = randomBytes

/** @param {any} buffer @param {number} [offset] @param {number} [size] both count elements */
export function randomFillSync(buffer, offset = 0, size = undefined) {
  if (!isBufferSource(buffer)) throw wrongType("buffer", "ArrayBuffer or ArrayBufferView")
  const bytes = bytesOf(buffer), width = /** @type {any} */ (buffer).BYTES_PER_ELEMENT ?? 1
  const left = bytes.length / width - integer(offset, "offset", 0, bytes.length / width)
  const end = offset + integer(size ?? left, "size", 0, left)
  fillRandom(bytes.subarray(offset * width, end * width))
  return buffer
}

export const randomFill = withCallback(randomFillSync)

export const randomInt = withCallback((first, second) => {
  const SPAN = 2 ** 48, safe = Number.MAX_SAFE_INTEGER
  const min = second === undefined ? 0 : integer(first, "min", -safe, safe)
  const range = integer(second ?? first, "max", min + 1, Math.min(min + SPAN - 1, safe)) - min
  for (;;) { // numbers past the last whole range would make the first ones more likely
    const n = new Uint8Array(host.randomBytes(6)).reduce((sum, byte) => 256 * sum + byte)
    if (n < SPAN - (SPAN % range)) return min + (n % range)
  }
})

export const randomUUID = () => crypto.randomUUID()

/** @param {ArrayBufferView} view */
export const getRandomValues = (view) => crypto.getRandomValues(view)

/** @param {BufferSource} a @param {BufferSource} b */
export const timingSafeEqual = (a, b) => subtle.timingSafeEqual(a, b)

/** @type {Record<string, any>} */
const refused = {}

export const {
  Certificate, Cipher, Cipheriv, Decipher, Decipheriv, DiffieHellman, DiffieHellmanGroup, ECDH,
  PrivateKeyObject, PublicKeyObject, SecretKeyObject, Sign, Verify, X509Certificate,
  argon2, argon2Sync, checkPrime, checkPrimeSync, createCipher, createCipheriv, createDecipher,
  createDecipheriv, createDiffieHellman, createDiffieHellmanGroup, createECDH, createPrivateKey,
  createPublicKey, createSign, createVerify, decapsulate, diffieHellman,
  encapsulate, generateKey, generateKeyPair, generateKeyPairSync, generateKeySync, generatePrime,
  generatePrimeSync, getCipherInfo, getCiphers, getCurves, getDiffieHellman, hkdf, hkdfSync,
  privateDecrypt, privateEncrypt, publicDecrypt, publicEncrypt, scrypt, scryptSync, secureHeapUsed,
  setEngine, setFips, sign, verify,
} = new Proxy(refused, { get: (_, name) => refusedFunction(`crypto.${String(name)}`) })

/** @type {Record<string, unknown>} */
const whole = {}
export default whole
Object.assign(whole, own)
delete whole.default
