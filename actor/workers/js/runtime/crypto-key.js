// CryptoKey, and how keys are made, imported and exported.
import { blocks, count, fail, hashIn, refuse, required } from "./crypto-algorithms.js"
import { bytesOf, isBufferSource } from "./encoding.js"
import { flags } from "./flags.js"
import { host } from "./host.js"
import { expose, INTERNAL, internalOnly, isObject } from "./webidl.js"

/**
 * @typedef {import("./crypto-algorithms.js").Algorithm} Algorithm
 * @typedef {import("./crypto-algorithms.js").Key} Key
 * @typedef {import("./crypto-algorithms.js").Params} Params
 * @typedef {{algorithm: Algorithm, hash?: string, curve?: string}} Purpose
 */

/** Returns undefined for what is no CryptoKey. @type {(key: unknown) => Key | undefined} */
export let keyOf

export class CryptoKey {
  #key

  /** @param {unknown} internal @param {Key} key @param {Params} shown */
  constructor(internal, key, shown) {
    internalOnly(internal)
    this.#key = key
    Object.defineProperty(this, "usages", { value: key.usages.slice(), enumerable: true })
    Object.defineProperty(this, "algorithm", { value: shown, enumerable: true })
    Object.defineProperty(this, "extractable", { value: key.extractable, enumerable: true })
    Object.defineProperty(this, "type", { value: key.type, enumerable: true })
  }

  static {
    keyOf = (key) => isObject(key) && #key in key ? key.#key : undefined
  }
}

expose(CryptoKey)

const PUBLIC = ["verify", "encrypt", "wrapKey"]
const ORDER = ["encrypt", "decrypt", "sign", "verify", "deriveKey", "deriveBits", "wrapKey",
  "unwrapKey"]

/** @param {Algorithm} algorithm @param {Params} params @returns {Purpose} */
function purposeOf(algorithm, params) {
  if (algorithm.kind === "HMAC" || algorithm.kind === "RSA") {
    return { algorithm, hash: hashIn(params) }
  }
  if (algorithm.kind !== "EC") return { algorithm }
  const given = `${required(params, "namedCurve")}`, curve = given.toUpperCase()
  return ["P-256", "P-384", "P-521"].includes(curve) ? { algorithm, curve }
    : refuse(`The curve "${given}"`)
}

/** Returns what Go calls the keys of a purpose. @param {Purpose} purpose */
const familyOf = ({ algorithm, curve }) =>
  curve ?? (algorithm.kind === "RSA" ? "RSA" : algorithm.derive ? "X25519" : "Ed25519")

/** @param {Algorithm} algorithm */
const isSecret = ({ kind }) => kind === "HMAC" || kind === "AES" || kind === "KDF"

/** @param {Algorithm} algorithm @param {string} [type] none: both keys of a pair */
const usagesFor = ({ usages }, type) => type === "public" || type === "private"
  ? usages.filter((usage) => PUBLIC.includes(usage) === (type === "public")) : usages

/** @param {Iterable<unknown>} list @param {Algorithm} algorithm @param {string} [type] */
function readUsages(list, algorithm, type) {
  if (!isObject(list)) throw new TypeError("The usages of a key must be an array.")
  const usages = [...list].map(String), allowed = usagesFor(algorithm, type)
  const bad = usages.find((usage) => !allowed.includes(usage))
  if (bad !== undefined) {
    fail("SyntaxError", `Attempt to ${type ? `import ${type}` : "generate"} ${algorithm.name} ` +
      `key with invalid usage "${bad}".`)
  }
  return ORDER.filter((usage) => usages.includes(usage))
}

/**
 * @param {Purpose} purpose
 * @param {import("./border.js").Key} material
 * @param {boolean} extractable @param {string[]} usages
 */
function makeKey(purpose, [type, data, bits, exponent], extractable, usages) {
  if (usages.length === 0 && type !== "public") {
    fail("SyntaxError", "Secret/private CryptoKeys must have at least one usage.")
  }
  const { algorithm: { name, kind }, hash, curve } = purpose
  /** @type {Params} */
  const shown = { name }
  if (kind === "RSA") {
    shown.modulusLength = bits
    shown.publicExponent =
      flags.crypto_preserve_public_exponent ? new Uint8Array(exponent ?? []) : exponent
  }
  if (hash) shown.hash = { name: hash }
  if (kind === "HMAC" || kind === "AES") shown.length = bits
  if (curve || name === "NODE-ED25519") shown.namedCurve = curve ?? name
  return new CryptoKey(INTERNAL, { ...purpose, type, data, extractable, usages }, shown)
}

/** Returns the bits of a new secret key, or null. @param {Algorithm} algorithm @param {Params} p */
export function lengthOf({ name, kind }, p) {
  if (kind === "KDF") return null
  if (kind !== "AES" && kind !== "HMAC") {
    fail("NotSupportedError", `Unrecognized derived key type "${name}" requested.`)
  }
  const bits = count(kind === "AES" ? required(p, "length") : p.length ?? blocks.get(hashIn(p)))
  if (kind === "AES" && ![128, 192, 256].includes(bits)) {
    fail("OperationError",
      `Generated AES key length must be 128, 192, or 256 bits but requested ${bits}.`)
  }
  return bits ||
    fail("OperationError",
      "HMAC key length must be a non-zero unsigned long integer (requested 0).")
}

/**
 * @param {Algorithm} algorithm @param {Params} params
 * @param {boolean} extractable @param {Iterable<unknown>} list of usages
 */
export function generateKey(algorithm, params, extractable, list) {
  if (algorithm.kind === "KDF") {
    fail("NotSupportedError",
      `Unrecognized key generation algorithm "${algorithm.name}" requested.`)
  }
  const purpose = purposeOf(algorithm, params), usages = readUsages(list, algorithm)
  if (isSecret(algorithm)) {
    const bits = Number(lengthOf(algorithm, params))
    const data = host.randomBytes(Math.ceil(bits / 8))
    return makeKey(purpose, ["secret", data, bits], extractable, usages)
  }
  const [open, closed] = algorithm.kind !== "RSA" ? host.generateKeys(familyOf(purpose))
    : host.generateKeys("RSA", count(required(params, "modulusLength")),
      bytesOf(required(params, "publicExponent")))
  return {
    publicKey: makeKey(purpose, open, true, usages.filter((u) => PUBLIC.includes(u))),
    privateKey: makeKey(purpose, closed, extractable, usages.filter((u) => !PUBLIC.includes(u))),
  }
}

/**
 * @param {string} format @param {any} data @param {Algorithm} algorithm @param {Params} params
 * @param {boolean} extractable @param {Iterable<unknown>} list of usages
 */
export function importKey(format, data, algorithm, params, extractable, list) {
  const { name, kind } = algorithm, purpose = purposeOf(algorithm, params), jwk = format === "jwk"
  const formats = kind === "KDF" ? ["raw"] : isSecret(algorithm) ? ["raw", "jwk"] :
    ["raw", "jwk", "spki", "pkcs8"]
  if (!formats.includes(format)) {
    fail("NotSupportedError", `Unrecognized key import format "${format}".`)
  }
  if (!isObject(data) || isBufferSource(data) === jwk) {
    throw new TypeError(`Import data provided for "${format}" import format must be a ` +
      (jwk ? "JsonWebKey." : "buffer source."))
  }
  if (jwk && data.kty !== ktyOf(algorithm)) {
    fail("DataError", `${name} "jwk" key import requires a JSON Web Key with Key Type parameter ` +
      `("kty") equal to "${ktyOf(algorithm)}" (encountered "${data.kty}").`)
  }
  const material = isSecret(algorithm) ? readSecret(algorithm, params, data, jwk) : host.importKey(
    format, jwk ? NUMBERS.flatMap((n) => data[n] == null ? [] : [n, `${data[n]}`]) : bytesOf(data),
    familyOf(purpose))
  const usages = readUsages(list, algorithm, material[0])
  if (kind === "KDF" && extractable) fail("SyntaxError", `${name} key cannot be extractable.`)
  if (jwk) checkJWK(data, purpose, material[1], extractable, usages)
  return makeKey(purpose, material, extractable, usages)
}

const NUMBERS = ["crv", "x", "y", "d", "n", "e", "p", "q"]

/** @param {Algorithm} algorithm @param {Params} params @param {any} from @param {boolean} jwk */
function readSecret({ kind }, params, from, jwk) {
  const data = jwk ? host.bytesFromText(`${from.k ?? ""}`, "base64") : bytesOf(from).slice().buffer
  const has = 8 * data.byteLength, bits = kind === "HMAC" ? count(params.length ?? has) : has
  if (kind === "AES" && ![128, 192, 256].includes(bits)) {
    fail("DataError", `Imported AES key length must be 128, 192, or 256 bits but provided ${bits}.`)
  }
  if (kind === "HMAC" && (bits === 0 || bits > has || bits <= has - 8)) {
    fail("DataError", `Imported HMAC key length (${bits}) must be a non-zero value up to 7 bits ` +
      `less than, and no greater than, the bit length of the raw key data (${has}).`)
  }
  return /** @type {import("./border.js").Key} */ (["secret", data, bits])
}

/** @param {Algorithm} algorithm */
const ktyOf = (algorithm) => isSecret(algorithm) ? "oct" : algorithm.kind

/** Returns the "alg" of a JWK. @param {Purpose} purpose @param {ArrayBuffer} data */
function algOf({ algorithm: { name, kind }, hash = "", curve }, data) {
  const digits = hash.replace("SHA-", "")
  if (name === "RSA-OAEP") return digits === "1" ? name : `${name}-${digits}`
  switch (kind) {
    case "HMAC": return `HS${digits}`
    case "RSA": return `${name === "RSA-PSS" ? "PS" : "RS"}${digits}`
    case "AES": return `A${8 * data.byteLength}${name.slice(4)}`
    case "EC": return `ES${curve === "P-521" ? 512 : curve?.slice(2)}`
  }
  return "EdDSA"
}

/**
 * @param {Params} jwk @param {Purpose} purpose @param {ArrayBuffer} data
 * @param {boolean} extractable @param {string[]} usages
 */
function checkJWK({ alg, ext, use, key_ops: operations }, purpose, data, extractable, usages) {
  const { name, kind, sign, derive } = purpose.algorithm, wanted = algOf(purpose, data)
  if (alg != null && alg !== wanted && !derive && !(kind === "OKP" && alg === "Ed25519")) {
    fail("DataError", `JSON Web Key Algorithm parameter "alg" ("${alg}") is not "${wanted}".`)
  }
  if (ext === false && extractable) {
    fail("DataError", `JWK ext field for "${name}" is set to false but extractable is true`)
  }
  if (kind === "HMAC") return // workerd checks no more, and keys that work there must work here
  if (use != null && usages.length > 0 && use !== (sign ? "sig" : "enc")) {
    fail("DataError", `A JSON Web Key with the "use" "${use}" is not for ${name}.`)
  }
  if (operations != null && !usages.every((usage) => [...operations].includes(usage))) {
    fail("DataError", 'All specified key usages must be present in the JSON Web Key\'s "key_ops".')
  }
}

/** @param {string} format @param {Key} key */
export function exportKey(format, key) {
  const { algorithm, type, data } = key, secret = type === "secret"
  if (!key.extractable) {
    fail("InvalidAccessError", `Attempt to export non-extractable ${algorithm.name} key.`)
  }
  if (format === "jwk") {
    return {
      kty: ktyOf(algorithm),
      key_ops: [...key.usages],
      ...algorithm.kind === "EC" || algorithm.derive ? {} : { alg: algOf(key, data) },
      ext: true,
      ...secret ? { k: host.textFromBytes(data, "base64url") } :
        Object.fromEntries(host.exportKey(format, type === "private", data)),
    }
  }
  if (format === "raw") {
    return secret ? data.slice(0) : host.exportKey(format, type === "private", data)
  }
  if (secret || (format !== "spki" && format !== "pkcs8")) {
    fail("NotSupportedError", `Unimplemented key export format "${format}".`)
  }
  const wanted = format === "spki" ? "public" : "private"
  return type === wanted ? data.slice(0) :
    fail("InvalidAccessError",
      `Asymmetric ${format} export requires ${wanted} key (not "${type}").`)
}
