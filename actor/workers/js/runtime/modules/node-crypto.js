// node:crypto: its random values, and the names of its other parts.
import { crypto, CryptoKey, fillRandom } from "../crypto.js"
import { bytesOf, isBufferSource } from "../encoding.js"
import { host } from "../host.js"
import { nextTick } from "../process.js"
import { result, toBytes } from "./node-bytes.js"
import { makeCallable } from "./node-callable.js"
import * as ciphers from "./node-crypto-cipher.js"
import * as hashes from "./node-crypto-hash.js"
import * as keys from "./node-crypto-keys.js"
import * as signatures from "./node-crypto-sign.js"
import * as own from "./node-crypto.js"
import { checkType, integer, outOfRange, wrongType } from "./node-errors.js"
import { refusedFunction } from "./refused.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

export { crypto as webcrypto, CryptoKey }
export const { subtle } = crypto
export const fips = false
export const getFips = () => 0

export const { getCipherInfo, getCiphers } = ciphers
export const { getHashes, hash } = hashes
export const { createPrivateKey, createPublicKey, createSecretKey, diffieHellman,
  generateKeyPairSync, generateKeySync, getCurves, KeyObject } = keys
export const { constants, privateDecrypt, privateEncrypt, publicDecrypt,
  publicEncrypt } = signatures
const { LARGEST } = hashes

/** Returns a class and its create function. @param {any} type @returns {[any, Fn]} */
const defineClass = (type) => [makeCallable(type), (...args) => new type(...args)]

const [Hash, createHash] = defineClass(hashes.Hash)
const [Hmac, createHmac] = defineClass(hashes.Hmac)
const [Cipheriv, createCipheriv] = defineClass(ciphers.Cipheriv)
const [Decipheriv, createDecipheriv] = defineClass(ciphers.Decipheriv)
const [Sign, createSign] = defineClass(signatures.Sign)
const [Verify, createVerify] = defineClass(signatures.Verify)
const [ECDH, createECDH] = defineClass(keys.ECDH)

/**
 * Returns a function with a callback, and its synchronous form.
 * @param {Fn} prepare checks the arguments, and returns the work
 * @returns {[Fn, Fn]}
 */
const defineWork = (prepare) => [(...args) => {
  const callback = typeof args.at(-1) === "function" ? args.pop() : undefined
  const work = prepare(...args)
  checkType(callback, "callback", "function")
  try {
    nextTick(callback, null, work())
  } catch (error) {
    nextTick(callback, error)
  }
}, (...args) => prepare(...args)()]

const [pbkdf2, pbkdf2Sync] = defineWork(hashes.preparePBKDF2)
const [hkdf, hkdfSync] = defineWork(hashes.prepareHKDF)
const [scrypt, scryptSync] = defineWork(hashes.prepareScrypt)

const [checkPrime, checkPrimeSync] = defineWork((n) => {
  if (typeof n !== "bigint" && !isBufferSource(n)) throw wrongType("candidate", "bigint", n)
  if (typeof n === "bigint") {
    if (n < 0n) throw outOfRange("candidate", ">= 0", n)
    const digits = n.toString(16)
    n = digits.length % 2 ? `0${digits}` : digits
  }
  return () => host.isPrime(toBytes(n, "candidate", "hex"))
})

/** @type {Fn} */
export const generateKeyPair = Object.assign((/** @type {any[]} */ ...args) => {
  const callback = checkType(args.pop(), "callback", "function")
  const { publicKey, privateKey } = generateKeyPairSync(args[0], args[1])
  nextTick(callback, null, publicKey, privateKey)
}, {
  [Symbol.for("nodejs.util.promisify.custom")]:
    /** @type {Fn} */ (async (type, options) => generateKeyPairSync(type, options)),
})

/**
 * Returns a function that gives its result to a callback, if that is its last argument.
 * @param {(...args: any[]) => unknown} fn
 */
const withCallback = (fn) => (/** @type {any[]} */ ...args) => typeof args.at(-1) === "function"
  ? nextTick(args.pop(), null, fn(...args)) : fn(...args)

export const generateKey = withCallback(generateKeySync)
export const sign = withCallback(signatures.signData)
export const verify = withCallback(signatures.verifyData)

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
  Certificate, Cipher, Decipher, DiffieHellman, DiffieHellmanGroup, PrivateKeyObject,
  PublicKeyObject, SecretKeyObject, X509Certificate, argon2, argon2Sync, createCipher,
  createDecipher, createDiffieHellman, createDiffieHellmanGroup, decapsulate, encapsulate,
  generatePrime, generatePrimeSync, getDiffieHellman, secureHeapUsed, setEngine, setFips,
} = new Proxy(refused, { get: (_, name) => refusedFunction(`crypto.${String(name)}`) })

// The engine does not export the names of an array pattern.
export {
  Hash, createHash, Hmac, createHmac, Cipheriv, createCipheriv, Decipheriv, createDecipheriv, Sign,
  createSign, Verify, createVerify, ECDH, createECDH, pbkdf2, pbkdf2Sync, hkdf, hkdfSync, scrypt,
  scryptSync, checkPrime, checkPrimeSync,
}

/** @type {Record<string, unknown>} */
const whole = {}
export default whole
Object.assign(whole, own)
delete whole.default
