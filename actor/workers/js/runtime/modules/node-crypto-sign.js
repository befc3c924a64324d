// Signatures and RSA encryption of node:crypto.
import { concat } from "../encoding.js"
import { host, unsupported } from "../host.js"
import { result, toBytes } from "./node-bytes.js"
import { hashName, Updater } from "./node-crypto-hash.js"
import { createPrivateKey, createPublicKey, readData } from "./node-crypto-keys.js"
import { integer, wrongValue } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const PKCS1 = 1, OAEP = 4, PSS = 6, ANY_SALT = -2

export const constants = {
  RSA_PKCS1_PADDING: PKCS1, RSA_NO_PADDING: 3, RSA_PKCS1_OAEP_PADDING: OAEP,
  RSA_PKCS1_PSS_PADDING: PSS, RSA_PSS_SALTLEN_DIGEST: -1, RSA_PSS_SALTLEN_MAX_SIGN: ANY_SALT,
  RSA_PSS_SALTLEN_AUTO: ANY_SALT,
}

/** @param {unknown} algorithm @param {any} options */
function readScheme(algorithm, { padding = PKCS1, saltLength = ANY_SALT, dsaEncoding = "der" }) {
  if (padding !== PKCS1 && padding !== PSS) throw wrongValue("options.padding", padding)
  if (dsaEncoding !== "der" && dsaEncoding !== "ieee-p1363") {
    throw wrongValue("options.dsaEncoding", dsaEncoding)
  }
  const salt = padding === PSS ? integer(saltLength, "options.saltLength", ANY_SALT, 2048) : null
  return { hash: hashName(algorithm ?? "sha256"), salt, asDER: dsaEncoding === "der" }
}

/** @type {Fn} */
export function signData(algorithm, data, key) {
  const der = readData(createPrivateKey(key)), { hash, salt, asDER } = readScheme(algorithm, key)
  return result(host.sign(der, toBytes(data, "data"), hash, salt, asDER))
}

/** @type {Fn} */
export function verifyData(algorithm, data, key, signature) {
  const object = createPublicKey(key), { hash, salt, asDER } = readScheme(algorithm, key)
  const bytes = toBytes(signature, "signature")
  if (object.asymmetricKeyType === "ed25519" && bytes.length !== 64) return false
  return host.verify(readData(object), toBytes(data, "data"), hash, salt, bytes, asDER)
}

class Signing extends Updater {
  /** @type {Uint8Array[]} */
  _parts = []

  /** @param {string} algorithm @param {unknown} [options] */
  constructor(algorithm, options) {
    super(options)
    this._hash = hashName(algorithm)
  }

  /** @param {unknown} data @param {string} [encoding] */
  update(data, encoding) {
    this._parts.push(toBytes(data, "data", encoding).slice())
    return this
  }
}

export class Sign extends Signing {
  /** @param {unknown} key @param {string} [encoding] */
  sign(key, encoding) {
    return result(signData(this._hash, concat(this._parts), key).buffer, encoding)
  }
}

export class Verify extends Signing {
  /** @param {unknown} key @param {unknown} signature @param {string} [encoding] */
  verify(key, signature, encoding) {
    const bytes = toBytes(signature, "signature", encoding)
    return verifyData(this._hash, concat(this._parts), key, bytes)
  }
}

/** @param {boolean} encrypt @param {boolean} isPrivate @returns {Fn} */
const defineRSA = (encrypt, isPrivate) => (key, data) => {
  const bytes = toBytes(data, "buffer", key?.encoding)
  const der = readData((isPrivate ? createPrivateKey : createPublicKey)(key))
  // These are the defaults of workerd, not of Node: data from Cloudflare must stay readable.
  const { padding = PKCS1, oaepHash = "sha256", oaepLabel = "" } = key
  if (padding !== PKCS1 && padding !== OAEP) throw unsupported(`The RSA padding ${padding}`)
  if (padding === PKCS1 && oaepLabel) throw new Error("Failed to set the OAEP label")
  const hash = padding === OAEP ? hashName(oaepHash) : undefined
  const label = toBytes(oaepLabel, "key.oaepLabel", key.encoding)
  return result(host.cryptRSA(encrypt, isPrivate, der, bytes, hash, label))
}

export const publicEncrypt = defineRSA(true, false), privateDecrypt = defineRSA(false, true)
export const privateEncrypt = defineRSA(true, true), publicDecrypt = defineRSA(false, false)
