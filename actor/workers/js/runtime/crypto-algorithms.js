// The algorithms of crypto.subtle, and how their parameters are read.
import { bytesOf } from "./encoding.js"
import { DOMException } from "./exception.js"
import { host, unsupported } from "./host.js"

/**
 * What only this runtime knows of a CryptoKey. Users can change the key's properties, but not this.
 * @typedef {object} Key
 * @property {Algorithm} algorithm
 * @property {"secret" | "public" | "private"} type
 * @property {ArrayBuffer} data the bytes, SPKI, or PKCS #8
 * @property {string[]} usages
 * @property {boolean} extractable
 * @property {string} [hash]
 * @property {string} [curve]
 *
 * @typedef {Record<string, any>} Params
 *
 * @typedef {object} Algorithm
 * @property {string} name
 * @property {"HMAC" | "AES" | "KDF" | "EC" | "OKP" | "RSA"} kind of its keys
 * @property {string[]} usages
 * @property {(p: Params, key: Key, data: Uint8Array) => ArrayBuffer} [sign]
 * @property {(p: Params, key: Key, data: Uint8Array, signature: Uint8Array) => boolean} [verify]
 * @property {(p: Params, key: Key, data: Uint8Array, encrypt: boolean) => ArrayBuffer} [crypt]
 * @property {(p: Params, key: Key, bits: number | null) => ArrayBuffer} [derive]
 */

/** @param {string} name of a DOMException @param {string} message @returns {never} */
export function fail(name, message) {
  throw new DOMException(message, name)
}

/** @param {string} what @returns {never} */
export const refuse = (what) => fail("NotSupportedError", unsupported(what).message)

/** @param {any} algorithm @returns {Params} */
export const paramsOf = (algorithm) =>
  typeof algorithm === "object" && algorithm !== null ? algorithm : { name: `${algorithm}` }

/** @param {Params} params @param {string} name */
export function required(params, name) {
  const value = params[name]
  if (value === undefined) throw new TypeError(`Missing field "${name}" in "algorithm".`)
  return value
}

/** @param {any} value */
export function count(value) {
  const n = Math.trunc(+value) || 0
  if (n >= 0 && n < 2 ** 31) return n
  throw new TypeError(n >= 0 ? "Value out of range. Must be less than or equal to 2147483647." :
    "The value cannot be converted because it is negative and this API expects a positive number.")
}

/** The bits of a block of each hash. */
export const blocks = new Map([["MD5", 512], ["SHA-1", 512], ["SHA-256", 512], ["SHA-384", 1024],
  ["SHA-512", 1024]])

/** @param {unknown} algorithm */
export function hashName(algorithm) {
  const given = `${paramsOf(algorithm).name}`, name = given.toUpperCase()
  return blocks.has(name) ? name : refuse(`The hash "${given}"`)
}

/** @param {Params} params */
export const hashIn = (params) => hashName(required(params, "hash"))

/** @param {Params} params @param {string} name */
const bytesIn = (params, name) => bytesOf(required(params, name))

/** @param {string} name @param {number | null} bits */
function wholeBytes(name, bits) {
  if (bits === null) fail("OperationError", `${name} cannot derive a key with null length.`)
  if (bits % 8 === 0) return bits / 8
  fail("OperationError",
    `${name} requires a derived key length that is a multiple of eight (requested ${bits}).`)
}

const SIGN = ["sign", "verify"], DERIVE = ["deriveKey", "deriveBits"]
const CRYPT = ["encrypt", "decrypt", "wrapKey", "unwrapKey"]

/**
 * @param {string} name @param {Algorithm["kind"]} kind
 * @param {(p: Params, key: Key) => [hash: string | undefined, salt: number | null]} options
 * @returns {Algorithm}
 */
const signatures = (name, kind, options) => ({
  name, kind, usages: SIGN,
  sign: (p, key, data) => host.sign(key.data, data, ...options(p, key)),
  verify: (p, key, data, signature) => host.verify(key.data, data, ...options(p, key), signature),
})

/** @param {Params} p @param {Key} key @param {number | null} bits */
function deriveShared(p, key, bits) {
  const secret = new Uint8Array(host.ecdh(key.data, p.public.data))
  bits ??= 8 * secret.length
  if (bits > 8 * secret.length) {
    fail("OperationError", `Derived key length (${bits} bits) is too long (should be at most ` +
      `${8 * secret.length} bits).`)
  }
  if (bits % 8 !== 0) secret[bits >> 3] &= 0xff00 >> (bits % 8)
  return secret.buffer.slice(0, Math.ceil(bits / 8))
}

/** @type {Algorithm[]} */
const all = [{
  name: "HMAC", kind: "HMAC", usages: SIGN,
  sign: (_, key, data) => host.hmac(key.hash ?? "", key.data, [data]),
  verify: (_, key, data, signature) =>
    host.equalBytes(host.hmac(key.hash ?? "", key.data, [data]), signature),
}, {
  name: "AES-GCM", kind: "AES", usages: CRYPT,
  crypt: (p, key, data, encrypt) => host.aesGCM(encrypt, key.data, bytesIn(p, "iv"), data,
    p.additionalData == null ? null : bytesOf(p.additionalData), count(p.tagLength ?? 128)),
}, {
  name: "AES-CBC", kind: "AES", usages: CRYPT,
  crypt: (p, key, data, encrypt) => host.aesCBC(encrypt, key.data, bytesIn(p, "iv"), data),
}, {
  name: "AES-CTR", kind: "AES", usages: CRYPT,
  crypt: (p, key, data) =>
    host.aesCTR(key.data, bytesIn(p, "counter"), count(required(p, "length")), data),
}, {
  name: "AES-KW", kind: "AES", usages: ["wrapKey", "unwrapKey"],
  crypt: (_, key, data, wrap) => host.aesKW(wrap, key.data, data),
}, {
  name: "RSA-OAEP", kind: "RSA", usages: CRYPT,
  crypt: (p, key, data, encrypt) => host.cryptRSA(encrypt, !encrypt, key.data, data, key.hash,
    p.label == null ? null : bytesOf(p.label)),
}, {
  name: "PBKDF2", kind: "KDF", usages: DERIVE,
  derive: (p, key, bits) => host.pbkdf2(hashIn(p), key.data, bytesIn(p, "salt"),
    count(required(p, "iterations")), wholeBytes("PBKDF2", bits)),
}, {
  name: "HKDF", kind: "KDF", usages: DERIVE,
  derive: (p, key, bits) => host.hkdf(hashIn(p), key.data, bytesIn(p, "salt"), bytesIn(p, "info"),
    wholeBytes("HKDF", bits)),
}, {
  name: "ECDH", kind: "EC", usages: DERIVE, derive: deriveShared,
}, {
  name: "X25519", kind: "OKP", usages: DERIVE, derive: deriveShared,
},
signatures("ECDSA", "EC", (p) => [hashIn(p), null]),
signatures("Ed25519", "OKP", () => [undefined, null]),
signatures("NODE-ED25519", "OKP", () => [undefined, null]),
signatures("RSASSA-PKCS1-v1_5", "RSA", (_, key) => [key.hash, null]),
signatures("RSA-PSS", "RSA", (p, key) => [key.hash, count(required(p, "saltLength"))]),
]

const byName = new Map(all.map((algorithm) => [algorithm.name.toUpperCase(), algorithm]))

/** @param {Params} params */
export const algorithmOf = ({ name }) =>
  byName.get(`${name}`.toUpperCase()) ?? refuse(`The algorithm "${name}"`)
