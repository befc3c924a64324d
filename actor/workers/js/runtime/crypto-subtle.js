// crypto.subtle. As in workerd, each method does its work at once, and returns a settled promise.
import { algorithmOf, count, fail, hashName, paramsOf, required } from "./crypto-algorithms.js"
import { exportKey, generateKey, importKey, keyOf, lengthOf } from "./crypto-key.js"
import { bytesOf, decode, encode, isBufferSource } from "./encoding.js"
import { host } from "./host.js"
import { badArgument, expose, internalOnly } from "./webidl.js"

/**
 * @typedef {string | Record<string, any>} Identifier
 * @typedef {import("./crypto-key.js").CryptoKey} CryptoKey
 * @typedef {Required<import("./crypto-algorithms.js").Algorithm>} Able
 * @typedef {import("./crypto-algorithms.js").Key} Key
 */

/** @param {unknown} value @param {string} method @param {number} position */
function bytes(value, method, position) {
  if (!isBufferSource(value)) throw badArgument("SubtleCrypto", method, position, "BufferSource")
  return bytesOf(value)
}

/** @param {unknown} value @param {string} method @param {number} position */
function keyArgument(value, method, position) {
  const key = keyOf(value)
  if (!key) throw badArgument("SubtleCrypto", method, position, "CryptoKey")
  return key
}

/**
 * Checks that a key is for the algorithm and the method. Then the algorithm has that operation.
 * @param {string} usage @param {Identifier} identifier @param {unknown} value
 * @returns {{ algorithm: Able, params: Record<string, any>, key: Key }}
 */
function use(usage, identifier, value, position = 2) {
  const params = paramsOf(identifier), algorithm = algorithmOf(params)
  const key = keyArgument(value, usage, position)
  if (algorithm !== key.algorithm) {
    fail("InvalidAccessError", `Requested algorithm "${params.name}" does not match this ` +
      `CryptoKey's algorithm "${key.algorithm.name}".`)
  }
  if (!key.usages.includes(usage)) {
    fail("InvalidAccessError",
      `Requested key usage "${usage}" does not match any usage listed in this CryptoKey.`)
  }
  return { algorithm: /** @type {Able} */ (algorithm), params, key }
}

/** @param {ReturnType<use>} used @param {number | null} bits */
function derive({ algorithm, params, key }, bits) {
  if (algorithm.kind === "KDF") return algorithm.derive(params, key, bits)
  const theirs = keyArgument(required(params, "public"), "deriveBits", 1)
  if (theirs.algorithm !== algorithm) {
    fail("InvalidAccessError", `The public key is not for ${algorithm.name}.`)
  }
  return algorithm.derive({ public: theirs }, key, bits)
}

/**
 * @param {string} format @param {unknown} data @param {Identifier} identifier
 * @param {boolean} extractable @param {string[]} usages
 */
function importAs(format, data, identifier, extractable, usages) {
  const params = paramsOf(identifier)
  required(params, "name")
  return importKey(`${format}`, data, algorithmOf(params), params, !!extractable, usages)
}

export class SubtleCrypto {
  /** @param {unknown} key */
  constructor(key) {
    internalOnly(key)
  }

  /** @param {Identifier} identifier @param {BufferSource} data @returns {Promise<ArrayBuffer>} */
  async digest(identifier, data) {
    return host.hashSum(hashName(identifier), null, bytes(data, "digest", 2))
  }

  /** @param {Identifier} identifier @param {CryptoKey} cryptoKey @param {BufferSource} data */
  async sign(identifier, cryptoKey, data) {
    const { algorithm, params, key } = use("sign", identifier, cryptoKey)
    return algorithm.sign(params, key, bytes(data, "sign", 3))
  }

  /**
   * @param {Identifier} identifier @param {CryptoKey} cryptoKey
   * @param {BufferSource} signature @param {BufferSource} data
   */
  async verify(identifier, cryptoKey, signature, data) {
    const { algorithm, params, key } = use("verify", identifier, cryptoKey)
    return algorithm.verify(params, key, bytes(data, "verify", 4), bytes(signature, "verify", 3))
  }

  /** @param {Identifier} identifier @param {CryptoKey} cryptoKey @param {BufferSource} data */
  async encrypt(identifier, cryptoKey, data) {
    const { algorithm, params, key } = use("encrypt", identifier, cryptoKey)
    return algorithm.crypt(params, key, bytes(data, "encrypt", 3), true)
  }

  /** @param {Identifier} identifier @param {CryptoKey} cryptoKey @param {BufferSource} data */
  async decrypt(identifier, cryptoKey, data) {
    const { algorithm, params, key } = use("decrypt", identifier, cryptoKey)
    return algorithm.crypt(params, key, bytes(data, "decrypt", 3), false)
  }

  /** @param {Identifier} identifier @param {boolean} extractable @param {string[]} usages */
  async generateKey(identifier, extractable, usages) {
    const params = paramsOf(identifier)
    return generateKey(algorithmOf(params), params, !!extractable, usages)
  }

  /**
   * @param {string} format @param {BufferSource | JsonWebKey} data @param {Identifier} identifier
   * @param {boolean} extractable @param {string[]} usages
   */
  async importKey(format, data, identifier, extractable, usages) {
    return importAs(format, data, identifier, extractable, usages)
  }

  /** @param {string} format @param {CryptoKey} key */
  async exportKey(format, key) {
    return exportKey(`${format}`, keyArgument(key, "exportKey", 2))
  }

  /** @param {Identifier} identifier @param {CryptoKey} base @param {number | null} [bits] */
  async deriveBits(identifier, base, bits = null) {
    return derive(use("deriveBits", identifier, base), bits === null ? null : count(bits))
  }

  /**
   * @param {Identifier} identifier @param {CryptoKey} base @param {Identifier} derived
   * @param {boolean} extractable @param {string[]} usages
   */
  async deriveKey(identifier, base, derived, extractable, usages) {
    const used = use("deriveKey", identifier, base), params = paramsOf(derived)
    const data = derive(used, lengthOf(algorithmOf(params), params))
    return importAs("raw", data, params, extractable, usages)
  }

  /**
   * @param {string} format @param {CryptoKey} wrapped @param {CryptoKey} cryptoKey
   * @param {Identifier} identifier
   */
  async wrapKey(format, wrapped, cryptoKey, identifier) {
    const { algorithm, params, key } = use("wrapKey", identifier, cryptoKey, 3)
    const data = exportKey(`${format}`, keyArgument(wrapped, "wrapKey", 2))
    const plain = format === "jwk" ? encode(JSON.stringify(data)) : bytesOf(data)
    return algorithm.crypt(params, key, plain, true)
  }

  /**
   * @param {string} format @param {BufferSource} wrapped @param {CryptoKey} cryptoKey
   * @param {Identifier} identifier @param {Identifier} result
   * @param {boolean} extractable @param {string[]} usages
   */
  async unwrapKey(format, wrapped, cryptoKey, identifier, result, extractable, usages) {
    const { algorithm, params, key } = use("unwrapKey", identifier, cryptoKey, 3)
    let data = algorithm.crypt(params, key, bytes(wrapped, "unwrapKey", 2), false)
    if (format === "jwk") data = JSON.parse(decode(data))
    return importAs(format, data, result, extractable, usages)
  }

  /** @param {BufferSource} first @param {BufferSource} second @returns {boolean} */
  timingSafeEqual(first, second) {
    const a = bytes(first, "timingSafeEqual", 1), b = bytes(second, "timingSafeEqual", 2)
    if (a.length !== b.length) throw new TypeError("Input buffers must have the same byte length.")
    return host.equalBytes(a, b)
  }
}

expose(SubtleCrypto)
