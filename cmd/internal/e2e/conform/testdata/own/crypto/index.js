import { bytes, outcome, run, thrown } from "../cases.js"

const { subtle } = crypto, data = bytes("data"), both = ["sign", "verify"]
const raw = (algorithm, usages, extractable = true) =>
  subtle.importKey("raw", bytes("0123456789abcdef"), algorithm, extractable, usages)
const hmac = (...args) => raw({ name: "HMAC", hash: "SHA-256" }, ...args)
const aes = () => raw("AES-GCM", ["encrypt", "decrypt"])
const gcm = { name: "AES-GCM", iv: new Uint8Array(12), additionalData: data }
const sorted = object =>
  Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined).sort())
const describe = key => [key.type, key.extractable, sorted(key.algorithm), key.usages.toSorted()]

// Signs with a new key, and verifies, with both keys passed through each of their formats.
async function roundTrip(algorithm) {
  const { privateKey, publicKey } = await subtle.generateKey(algorithm, true, both)
  const through = async (format, key) =>
    subtle.importKey(format, await subtle.exportKey(format, key), algorithm, true, key.usages)
  const results = [describe(publicKey),
    Object.keys(sorted(await subtle.exportKey("jwk", privateKey)))]
  for (const [secret, open] of [["pkcs8", "spki"], ["jwk", "jwk"]]) {
    const signature = await subtle.sign(algorithm, await through(secret, privateKey), data)
    const key = await through(open, publicKey)
    results.push(signature.byteLength, await subtle.verify(algorithm, key, signature, data),
      await subtle.verify(algorithm, key, signature, bytes("other")))
  }
  return results
}

const cases = {
  randomUUID: () =>
    /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f-]{16}$/.test(crypto.randomUUID()),
  getRandomValues: () => crypto.getRandomValues(new Uint32Array(8)).some(Boolean),
  "random floats": () => thrown(() => crypto.getRandomValues(new Float32Array(1))),
  "too many random values": () => thrown(() => crypto.getRandomValues(new Uint8Array(65537))),
  ...Object.fromEntries(["MD5", "SHA-1", "sha-256", "SHA-384", "SHA-512"]
    .map(name => [name, () => subtle.digest({ name }, data)])),
  "an unknown hash": () => thrown(() => subtle.digest("SHA-0", data)),
  "a digest of text": () => thrown(() => subtle.digest("SHA-1", "text")),
  async HMAC() {
    const key = await hmac(both), mac = await subtle.sign("HMAC", key, data)
    return [describe(key), mac, await subtle.verify("HMAC", key, mac, data),
      await subtle.verify("HMAC", key, data, data), key instanceof CryptoKey]
  },
  "HMAC as JWK": async () => sorted(await subtle.exportKey("jwk", await hmac(["sign"]))),
  "a new HMAC key": async () =>
    describe(await subtle.generateKey({ name: "HMAC", hash: "SHA-512" }, false, both)),
  "an empty HMAC key": () => thrown(() =>
    subtle.importKey("raw", bytes(""), { name: "HMAC", hash: "SHA-1" }, false, both)),
  "another usage": async () => subtle.sign("HMAC", await hmac(["verify"]), data),
  "an impossible usage": () => thrown(() => hmac(["encrypt"])),
  "not extractable": async () => subtle.exportKey("raw", await hmac(both, false)),
  async "AES-GCM"() {
    const key = await aes(), sealed = await subtle.encrypt(gcm, key, data)
    return [describe(key), sealed, await subtle.decrypt(gcm, key, sealed),
      await subtle.encrypt({ ...gcm, tagLength: 96, iv: data }, key, data),
      await thrown(() => subtle.decrypt({ ...gcm, iv: data }, key, sealed))]
  },
  "a short AES key": () =>
    thrown(() => subtle.importKey("raw", data, "AES-GCM", true, ["encrypt"])),
  PBKDF2: async () => subtle.deriveBits({ name: "PBKDF2", hash: "SHA-256", salt: data,
    iterations: 10 }, await raw("PBKDF2", ["deriveBits"], false), 128),
  HKDF: async () => subtle.exportKey("raw", await subtle.deriveKey(
    { name: "HKDF", hash: "SHA-256", salt: data, info: data },
      await raw("HKDF", ["deriveKey"], false),
    { name: "AES-GCM", length: 256 }, true, ["encrypt"])),
  "ECDSA P-256": () => roundTrip({ name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }),
  "ECDSA P-521": () => roundTrip({ name: "ECDSA", namedCurve: "P-521", hash: "SHA-512" }),
  Ed25519: () => roundTrip({ name: "Ed25519" }),
  "a known Ed25519 key": async () => subtle.sign("Ed25519", await subtle.importKey("pkcs8",
    new Uint8Array([48, 46, 2, 1, 0, 48, 5, 6, 3, 43, 101, 112, 4, 34, 4, 32,
      ...Array(32).fill(1)]),
    "Ed25519", false, ["sign"]), data),
  RSA: () => roundTrip({ name: "RSASSA-PKCS1-v1_5", modulusLength: 1024, hash: "SHA-256",
    publicExponent: new Uint8Array([1, 0, 1]) }),
  "a damaged key": () => thrown(() => subtle.importKey("spki", data, "Ed25519", true, ["verify"])),
  timingSafeEqual: async () => [subtle.timingSafeEqual(data, bytes("data")),
    subtle.timingSafeEqual(data, bytes("date")),
    await outcome(() => subtle.timingSafeEqual(data, bytes("")))],
}

export default { fetch: () => run(cases) }
