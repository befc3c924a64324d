// The keys of node:crypto.
import { keyOf } from "../crypto-key.js"
import { isBufferSource } from "../encoding.js"
import { host, unsupported } from "../host.js"
import { INTERNAL, isObject } from "../webidl.js"
import { Buffer } from "./node-buffer.js"
import { result, toBytes } from "./node-bytes.js"
import { checkType, integer, nodeError, wrongType, wrongValue } from "./node-errors.js"

/** @typedef {import("../border.js").Key} Key */

/** OpenSSL's names of the curves. @type {Record<string, string>} */
const curves = { "P-256": "prime256v1", "P-384": "secp384r1", "P-521": "secp521r1" }

export const getCurves = () => Object.values(curves)

/** @param {string} name */
function findCurve(name) {
  checkType(name, "options.namedCurve", "string")
  const found = Object.keys(curves).find((curve) => curve === name || curves[curve] === name)
  if (!found) throw unsupported(`The curve ${name}`)
  return found
}

/** The labels of PEM. @type {Record<string, Record<string, string>>} */
const labels = {
  public: { spki: "PUBLIC KEY", pkcs1: "RSA PUBLIC KEY" },
  private: { pkcs8: "PRIVATE KEY", pkcs1: "RSA PRIVATE KEY", sec1: "EC PRIVATE KEY" },
}

/** Returns the bytes, SPKI or PKCS #8 of a key. @type {(key: KeyObject) => ArrayBuffer} */
export let readData

export class KeyObject {
  #key
  #family

  /** @param {unknown} internal @param {Key} key @param {string} family "" for a secret */
  constructor(internal, key, family = "") {
    if (internal !== INTERNAL) throw new TypeError("Illegal constructor")
    this.#key = key
    this.#family = family
  }

  static {
    readData = (key) => key.#key[1]
  }

  /** @param {unknown} cryptoKey @returns {KeyObject} */
  static from(cryptoKey) {
    const key = keyOf(cryptoKey)
    if (!key) throw wrongType("key", "CryptoKey", cryptoKey)
    if (key.type === "secret") return new KeyObject(INTERNAL, [key.type, key.data])
    return parseKey(key.type, `${key.type.toUpperCase()} KEY`, key.data)
  }

  get type() { return this.#key[0] }
  get symmetricKeySize() { return this.#family ? undefined : readData(this).byteLength }
  get [Symbol.toStringTag]() { return "KeyObject" }

  get asymmetricKeyType() {
    return curves[this.#family] ? "ec" : this.#family.toLowerCase() || undefined
  }

  get asymmetricKeyDetails() {
    const [, , modulusLength, exponent] = this.#key, namedCurve = curves[this.#family]
    if (exponent) return { modulusLength, publicExponent: BigInt(`0x${result(exponent, "hex")}`) }
    return namedCurve ? { namedCurve } : this.#family ? {} : undefined
  }

  /** @param {unknown} other */
  equals(other) {
    if (!(other instanceof KeyObject)) throw wrongType("otherKeyObject", "KeyObject", other)
    return this.type === other.type && host.equalBytes(readData(this), readData(other))
  }

  /** @param {any} options */
  export(options = {}) {
    const { format, type, cipher, passphrase } = checkType(options, "options", "object")
    const data = readData(this).slice(0), isPrivate = this.type === "private"
    if (!this.#family) {
      return format === "jwk" ? { kty: "oct", k: result(data, "base64url") } : result(data)
    }
    if (isPrivate && (cipher ?? passphrase) != null) throw unsupported("An encrypted private key")
    const kty = curves[this.#family] ? "EC" : this.#family === "RSA" ? "RSA" : "OKP"
    if (format === "jwk") {
      return { kty, ...Object.fromEntries(host.exportKey("jwk", isPrivate, data)) }
    }
    const label = labels[this.type][type], traditional = type === "pkcs1" || type === "sec1"
    if (!label || (traditional && !label.startsWith(kty))) throw wrongValue("options.type", type)
    const der = traditional ? host.exportKey("traditional", isPrivate, data) : data
    if (format === "der") return result(der)
    if (format !== "pem") throw wrongValue("options.format", format)
    const lines = result(der, "base64").replace(/.{1,64}/g, "$&\n")
    return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`
  }
}

/** @param {string} type */
const wrongKey = (type) => nodeError(TypeError, "ERR_CRYPTO_INVALID_KEY_OBJECT_TYPE",
  `Invalid key object type, expected ${type}.`)

/** @param {string} type @param {string} label @param {ArrayBuffer | Uint8Array} der */
function parseKey(type, label, der) {
  const [family, publicKey, privateKey] = host.readKey(label, der)
  const key = type === "public" ? publicKey : privateKey
  if (!key) throw new Error("Failed to parse private key")
  return new KeyObject(INTERNAL, key, family)
}

/** @param {string} type @param {string} text */
function parsePEM(type, text) {
  const wanted = type === "private" ? /PRIVATE KEY$/ : /KEY$|^CERTIFICATE$/
  for (const [, label, body] of text.matchAll(/-----BEGIN ([A-Z ]+)-----([^-]*)/g)) {
    if (label.startsWith("ENCRYPTED") || body.trim() === "Proc") {
      throw unsupported("An encrypted private key")
    }
    if (wanted.test(label)) return parseKey(type, label, Buffer.from(body, "base64"))
  }
  throw new Error(`Failed to parse ${type} key`)
}

/** @param {string} type "public" or "private" @param {any} given @returns {KeyObject} */
function readKey(type, given) {
  if (keyOf(given)) given = KeyObject.from(given)
  if (given instanceof KeyObject) {
    if (given.type === type) return given
    if (given.type !== "private") throw wrongKey(type)
    return parseKey(type, "PRIVATE KEY", readData(given))
  }
  if (!isObject(given) || isBufferSource(given)) given = { key: given }
  const { key, format = "pem", encoding } = given
  if (key instanceof KeyObject || keyOf(key)) return readKey(type, key)
  if (format === "jwk") {
    const family = checkType(key, "key.key", "object").kty === "RSA" ? "RSA" : `${key.crv}`
    const fields = Object.entries(key).filter(([, value]) => typeof value === "string").flat()
    return readKey(type, new KeyObject(INTERNAL, host.importKey("jwk", fields, family), family))
  }
  const bytes = toBytes(key, "key", encoding)
  if (format === "pem") return parsePEM(type, Buffer.from(bytes).toString("latin1"))
  if (format !== "der") throw wrongValue("options.format", format)
  const label = labels[type][given.type] ?? labels.private[given.type]
  if (!label) throw wrongValue("options.type", given.type)
  return parseKey(type, label, bytes)
}

/** @param {unknown} key */
export const createPublicKey = (key) => readKey("public", key)

/** @param {unknown} key */
export const createPrivateKey = (key) => readKey("private", key)

/** @param {unknown} key @param {string} [encoding] */
export function createSecretKey(key, encoding) {
  const { buffer } = toBytes(key, "key", encoding).slice()
  // A library tries createPublicKey first. If that refuses the curve, it takes the key for a
  // secret, and would accept a token whose HMAC was made with the text of that public key.
  if (result(buffer, "latin1").includes("-----BEGIN ")) throw unsupported("A PEM key as a secret")
  return new KeyObject(INTERNAL, ["secret", buffer])
}

/** Returns a copy. @param {unknown} key @param {string} name @param {string} [encoding] */
export function readSecret(key, name, encoding) {
  if (keyOf(key)) key = KeyObject.from(key)
  if (key instanceof KeyObject && key.type !== "secret") throw wrongKey("secret")
  return toBytes(key instanceof KeyObject ? readData(key) : key, name, encoding).slice()
}

/** @param {string} type @param {any} options */
export function generateKeySync(type, options) {
  if (type !== "hmac" && type !== "aes") throw wrongValue("type", type)
  const { length } = checkType(options, "options", "object")
  if (type === "aes" && ![128, 192, 256].includes(length)) throw wrongValue("length", length)
  return createSecretKey(host.randomBytes(integer(length, "options.length", 8, 65536) >> 3))
}

/** @param {string} type @param {any} options */
export function generateKeyPairSync(type, options = {}) {
  checkType(type, "type", "string")
  const family = type === "ec" ? findCurve(options.namedCurve) :
    ["RSA", "Ed25519", "X25519"].find((name) => name.toLowerCase() === type)
  if (!family) throw unsupported(`The key type ${type}`)
  const bits = type === "rsa" ? integer(options.modulusLength, "modulusLength", 0, 2 ** 32) : 0
  const exponent = Buffer.alloc(4)
  exponent.writeUInt32BE(options.publicExponent ?? 65537)
  const [publicKey, privateKey] = host.generateKeys(family, bits, exponent).map((material) => {
    const key = new KeyObject(INTERNAL, material, family), form = options[`${key.type}KeyEncoding`]
    return form ? key.export(form) : key
  })
  return { publicKey, privateKey }
}

/** @param {{privateKey: unknown, publicKey: unknown}} keys */
export const diffieHellman = ({ privateKey, publicKey }) =>
  result(host.ecdh(readData(createPrivateKey(privateKey)), readData(createPublicKey(publicKey))))

export class ECDH {
  #curve
  /** @type {KeyObject | undefined} */
  #key

  /** @param {string} curve */
  constructor(curve) {
    this.#curve = findCurve(curve)
  }

  /** @param {string} [encoding] @param {string} [format] */
  generateKeys(encoding, format) {
    this.#key = generateKeyPairSync("ec", { namedCurve: this.#curve }).privateKey
    return this.getPublicKey(encoding, format)
  }

  /** @param {unknown} key @param {string} [encoding] */
  setPrivateKey(key, encoding) {
    const bytes = toBytes(key, "key", encoding), size = Math.ceil(+this.#curve.slice(2) / 8)
    const zeros = Buffer.alloc(Math.max(size - bytes.length, 0))
    this.#key = parseKey("private", this.#curve, Buffer.concat([zeros, bytes]))
    return this
  }

  /** @param {string} [encoding] */
  getPrivateKey(encoding) {
    const { d } = createPrivateKey(this.#key).export({ format: "jwk" })
    return result(toBytes(d, "key", "base64url").slice().buffer, encoding)
  }

  /** @param {string} [encoding] */
  getPublicKey(encoding, format = "uncompressed") {
    const point = new Uint8Array(host.exportKey("raw", false, readData(createPublicKey(this.#key))))
    if (format === "uncompressed") return result(point.buffer, encoding)
    if (format !== "compressed") throw wrongValue("format", format)
    point[0] = 2 + point[point.length - 1] % 2
    return result(point.buffer.slice(0, (point.length + 1) / 2), encoding)
  }

  /** @param {unknown} key @param {string} [from] @param {string} [to] encodings */
  computeSecret(key, from, to) {
    const [, theirs] = host.importKey("raw", toBytes(key, "key", from), this.#curve)
    return result(host.ecdh(readData(createPrivateKey(this.#key)), theirs), to)
  }
}
