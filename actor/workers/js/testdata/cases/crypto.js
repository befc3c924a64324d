// crypto and crypto.subtle: what works, and the names of errors. vectors.js has the mathematics.
const { subtle } = crypto
const bytes = (n) => Uint8Array.from({ length: n }, (_, i) => i)
const hex = (b) => [...new Uint8Array(b)].map((n) => n.toString(16).padStart(2, "0")).join("")
const HMAC = { name: "HMAC", hash: "SHA-256" }, GCM = { name: "AES-GCM", iv: bytes(12) }
const EC = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }
const RSA = { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256", modulusLength: 1024,
  publicExponent: new Uint8Array([1, 0, 1]) }
const PBKDF2 = { name: "PBKDF2", hash: "SHA-256", salt: bytes(8), iterations: 2 }
const HKDF = { name: "HKDF", hash: "SHA-256", salt: bytes(8), info: bytes(0) }
const SIGN = ["sign", "verify"], CRYPT = ["encrypt", "decrypt"]
const DERIVE = ["deriveBits", "deriveKey"]

const raw = (algorithm, usages, n = 16, extractable = true) =>
  subtle.importKey("raw", bytes(n), algorithm, extractable, usages)
const pair = (algorithm, usages = SIGN) => subtle.generateKey(algorithm, true, usages)
const looks = (key) => [key.type, key.extractable, key.algorithm, key.usages]
const both = ({ publicKey, privateKey }) => [looks(publicKey), looks(privateKey)]
const oct = (more, algorithm = HMAC, usages = SIGN) =>
  subtle.importKey("jwk", { kty: "oct", k: "AAECAwQFBgcICQoLDA0ODw", ...more }, algorithm, true,
    usages)
const derive = async (algorithm, length) =>
  hex(await subtle.deriveBits(algorithm, await raw(algorithm.name, DERIVE, 8, false), length))
const encrypt = async (algorithm, n = 3) =>
  hex(await subtle.encrypt(algorithm, await raw(algorithm.name, CRYPT), bytes(n)))
const decrypt = async (algorithm, n) =>
  hex(await subtle.decrypt(algorithm, await raw(algorithm.name, CRYPT), bytes(n)))
const jwkOf = async (algorithm, side) => subtle.exportKey("jwk", (await pair(algorithm))[side])
const fields = (jwk) => Object.entries(jwk).filter(([, v]) => v !== undefined).map(([name, v]) =>
  /^(kty|alg|crv|ext|key_ops|k)$/.test(name) ? `${name}=${v}` : name).sort().join(" ")
/** Imports a key that was exported and then changed. */
const changed = async (algorithm, side, change,
  usages = [side === "publicKey" ? "verify" : "sign"]) =>
  looks(await subtle.importKey("jwk", { ...await jwkOf(algorithm, side), ...change }, algorithm,
    true, usages))
const reimport = async (from, side, format, to, usages) => looks(await subtle.importKey(format,
  await subtle.exportKey(format, (await pair(from))[side]), to, true, usages))

export default {
  "randomUUID": () => /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/
    .test(crypto.randomUUID()),
  "getRandomValues fills only the view"() {
    const all = new Uint32Array(12), view = all.subarray(2, 10)
    return [crypto.getRandomValues(view) === view, view.some(Boolean), all[1], all[10]]
  },
  "getRandomValues of nothing": () => crypto.getRandomValues(new BigInt64Array(0)).length,
  "getRandomValues of too many": () => crypto.getRandomValues(new Uint8Array(65537)),
  "getRandomValues of floats": () => crypto.getRandomValues(new Float32Array(1)),
  "getRandomValues of a DataView": () => crypto.getRandomValues(new DataView(new ArrayBuffer(1))),
  "getRandomValues of a list": () => crypto.getRandomValues([1]),
  "classes": () => [crypto instanceof Crypto, subtle instanceof SubtleCrypto, `${crypto}${subtle}`],
  "new CryptoKey": () => new CryptoKey(),
  "a key as JSON": async () => JSON.stringify(await raw(HMAC, ["sign"])),
  "a key is not cloned": async () => structuredClone(await raw(HMAC, SIGN)),
  "changing a key's properties gives no rights": async () => {
    const key = await raw(HMAC, ["verify"])
    key.usages.push("sign")
    return subtle.sign("HMAC", key, bytes(1))
  },

  "digest in lower case, of a view": async () =>
    hex(await subtle.digest({ name: "sha-1" }, new DataView(bytes(8).buffer, 2, 3))),
  "digest of text": () => subtle.digest("SHA-256", "text"),
  "digest with an unknown name": () => subtle.digest("SHA256", bytes(1)),
  "digest without a name": () => subtle.digest({}, bytes(1)),
  "DigestStream": async () => {
    const stream = new crypto.DigestStream("SHA-1"), writer = stream.getWriter()
    await writer.write(bytes(3))
    await writer.write("ü")
    await writer.close()
    return [hex(await stream.digest), stream.bytesWritten, stream instanceof WritableStream]
  },
  "DigestStream that is aborted": async () => {
    const stream = new crypto.DigestStream("MD5")
    await stream.abort(new RangeError("stop"))
    return stream.digest
  },
  "timingSafeEqual": () =>
    [bytes(2), new Uint8Array(2).buffer].map((b) => subtle.timingSafeEqual(bytes(2), b)),
  "timingSafeEqual of two lengths": () => subtle.timingSafeEqual(bytes(1), bytes(2)),

  "an unknown algorithm": () => raw("ROT13", SIGN),
  "an unknown format": () => subtle.importKey("pem", bytes(1), HMAC, true, SIGN),
  "an unknown usage": () => raw(HMAC, ["fly"]),
  "a usage of another algorithm": () => raw(HMAC, CRYPT),
  "no usage": () => raw(HMAC, []),
  "no usage for a new key": () => subtle.generateKey(HMAC, true, []),
  "no key": () => subtle.sign("HMAC", {}, bytes(1)),
  "a key of another algorithm": async () => subtle.sign(EC, await raw(HMAC, SIGN), bytes(1)),
  "a key without the usage": async () => subtle.sign("HMAC", await raw(HMAC, ["verify"]), bytes(1)),
  "a key that is not extractable": async () =>
    subtle.exportKey("raw", await raw(HMAC, SIGN, 16, false)),
  "a secret key as SPKI": async () => subtle.exportKey("spki", await raw(HMAC, SIGN)),
  "a secret key from PKCS #8": () => subtle.importKey("pkcs8", bytes(16), HMAC, true, SIGN),
  "raw from text": () => subtle.importKey("raw", "secret", HMAC, true, SIGN),
  "JWK from bytes": () => subtle.importKey("jwk", bytes(1), HMAC, true, SIGN),

  "HMAC": async () =>
    looks(await raw({ name: "hmac", hash: { name: "sha-1" } }, [...SIGN, "sign"])),
  "HMAC generated": () => Promise.all([HMAC, { ...HMAC, hash: "SHA-384" }, { ...HMAC, length: 40 }]
    .map(async (algorithm) => looks(await subtle.generateKey(algorithm, false, SIGN)))),
  "the order of usages": async () =>
    (await raw("AES-GCM", ["wrapKey", "decrypt", "encrypt"])).usages,
  "HMAC generated with no bits": () => subtle.generateKey({ ...HMAC, length: 0 }, true, SIGN),
  "HMAC without a hash": () => raw("HMAC", SIGN),
  "HMAC with an empty key": () => raw(HMAC, SIGN, 0),
  "HMAC with another length": () => raw({ ...HMAC, length: 64 }, SIGN),
  "HMAC with a short signature": async () =>
    subtle.verify("HMAC", await raw(HMAC, SIGN), bytes(0), bytes(1)),
  "HMAC as JWK": async () => fields(await subtle.exportKey("jwk", await raw(HMAC, SIGN))),
  "a key does not change with its source": async () => {
    const source = bytes(4), key = await subtle.importKey("raw", source, HMAC, true, SIGN)
    source.fill(9)
    new Uint8Array(await subtle.exportKey("raw", key)).fill(8)
    return hex(await subtle.exportKey("raw", key))
  },
  "JWK": async () => looks(await oct({ alg: "HS256", use: "sig", key_ops: SIGN, ext: true })),
  "JWK with padding, in plain base64": async () =>
    hex(await subtle.exportKey("raw", await oct({ k: "+/+/AA==" }))),
  "JWK of another type": () => oct({ kty: "EC" }),
  "JWK of another algorithm": () => oct({ alg: "HS512" }),
  "JWK of another use": () => oct({ use: "enc" }),
  "JWK with fewer operations": () => oct({ key_ops: ["sign"] }),
  "JWK that is not extractable": () => oct({ ext: false }),
  "JWK without a key": () => oct({ k: undefined }),

  "AES generated": async () =>
    looks(await subtle.generateKey({ name: "aes-gcm", length: 192 }, true, CRYPT)),
  "AES generated with 100 bits": () => subtle.generateKey({ ...GCM, length: 100 }, true, CRYPT),
  "AES generated without a length": () => subtle.generateKey("AES-GCM", true, CRYPT),
  "AES with 15 bytes": () => raw("AES-GCM", CRYPT, 15),
  "AES as JWK": async () =>
    fields(await subtle.exportKey("jwk", await oct({ alg: "A128GCM" }, GCM, CRYPT))),
  "AES from the JWK of another size": () => oct({ alg: "A256GCM" }, GCM, CRYPT),
  "AES from the JWK of another use": () => oct({ use: "sig" }, GCM, CRYPT),
  "AES from a JWK with fewer operations": () => oct({ key_ops: ["encrypt"] }, GCM, CRYPT),
  "GCM of nothing": () => encrypt(GCM, 0),
  "GCM without an IV": () => encrypt({ name: "AES-GCM" }),
  "GCM with an empty IV": () => encrypt({ ...GCM, iv: bytes(0) }),
  "GCM with a tag of 100 bits": () => encrypt({ ...GCM, tagLength: 100 }),
  "GCM with a wrong tag": () => decrypt(GCM, 20),
  "GCM with a wrong short tag": () => decrypt({ ...GCM, tagLength: 32 }, 20),
  "GCM without a tag": () => decrypt(GCM, 15),
  "CBC with a short IV": () => encrypt({ name: "AES-CBC", iv: bytes(12) }),
  "CBC with wrong padding": () => decrypt({ name: "AES-CBC", iv: bytes(16) }, 16),
  "CBC with half a block": () => decrypt({ name: "AES-CBC", iv: bytes(16) }, 8),
  "CBC of nothing": () => decrypt({ name: "AES-CBC", iv: bytes(16) }, 0),
  "wrapKey": async () => {
    const wrapper = await raw("AES-GCM", ["wrapKey", "unwrapKey"]), key = await raw(HMAC, SIGN, 4)
    return Promise.all(["raw", "jwk"].map(async (format) => hex(await subtle.exportKey("raw",
      await subtle.unwrapKey(format, await subtle.wrapKey(format, key, wrapper, GCM), wrapper, GCM,
        HMAC, true, SIGN)))))
  },
  "wrapKey without the usage": async () =>
    subtle.wrapKey("raw", await raw(HMAC, SIGN), await raw("AES-GCM", CRYPT), GCM),
  "wrapKey of what is not extractable": async () =>
    subtle.wrapKey("raw", await raw(HMAC, SIGN, 4, false), await raw("AES-GCM", ["wrapKey"]), GCM),

  "PBKDF2": async () => looks(await raw("PBKDF2", DERIVE, 0, false)),
  "PBKDF2 that is extractable": () => raw("PBKDF2", DERIVE),
  "PBKDF2 from JWK": () => subtle.importKey("jwk", { kty: "oct", k: "AA" }, "PBKDF2", false,
    DERIVE),
  "PBKDF2 generated": () => subtle.generateKey("PBKDF2", false, DERIVE),
  "PBKDF2 of no bits": () => derive(PBKDF2, 0),
  "PBKDF2 of 12 bits": () => derive(PBKDF2, 12),
  "PBKDF2 without a length": () => derive(PBKDF2, null),
  "PBKDF2 with a negative length": () => derive(PBKDF2, -8),
  "PBKDF2 without a salt": () => derive({ ...PBKDF2, salt: undefined }, 8),
  "PBKDF2 with no iterations": () => derive({ ...PBKDF2, iterations: 0 }, 8),
  "PBKDF2 with many iterations": () => derive({ ...PBKDF2, iterations: 100_001 }, 64),
  "HKDF of no bits": () => derive(HKDF, 0),
  "HKDF of too many bits": () => derive(HKDF, 8 * (255 * 32 + 1)),
  "HKDF without info": () => derive({ ...HKDF, info: undefined }, 8),
  "deriveKey": async () => {
    const base = await raw("HKDF", ["deriveKey"], 8, false)
    return Promise.all([[{ name: "AES-GCM", length: 128 }, CRYPT], [HMAC, SIGN]].map(
      async ([algorithm, usages]) => {
        const key = await subtle.deriveKey(HKDF, base, algorithm, true, usages)
        return [looks(key), hex(await subtle.exportKey("raw", key))]
      }))
  },
  "deriveKey for ECDSA": async () =>
    subtle.deriveKey(HKDF, await raw("HKDF", DERIVE, 8, false), EC, true, SIGN),
  "deriveBits without the usage": async () =>
    subtle.deriveBits(HKDF, await raw("HKDF", ["deriveKey"], 8, false), 8),

  "ECDSA generated": async () => both(await subtle.generateKey(EC, false, SIGN)),
  "ECDSA only to verify": () => pair(EC, ["verify"]),
  "ECDSA on an unknown curve": () => pair({ ...EC, namedCurve: "secp256k1" }),
  "ECDSA without a curve": () => pair("ECDSA"),
  "ECDSA without a hash": async () => subtle.sign("ECDSA", (await pair(EC)).privateKey, bytes(1)),
  "ECDSA with the public key": async () => subtle.sign(EC, (await pair(EC)).publicKey, bytes(1)),
  "ECDSA with a short signature": async () =>
    subtle.verify(EC, (await pair(EC)).publicKey, bytes(7), bytes(1)),
  "ECDSA as JWK": async () =>
    [await jwkOf(EC, "publicKey"), await jwkOf(EC, "privateKey")].map(fields),
  "ECDSA private as raw": () => reimport(EC, "privateKey", "raw", EC, ["sign"]),
  "ECDSA private as SPKI": () => reimport(EC, "privateKey", "spki", EC, ["sign"]),
  "ECDSA public as PKCS #8": () => reimport(EC, "publicKey", "pkcs8", EC, ["verify"]),
  "ECDSA public to sign": () => reimport(EC, "publicKey", "spki", EC, SIGN),
  "ECDSA public without a usage": () => reimport(EC, "publicKey", "raw", EC, []),
  "ECDSA of another curve": () =>
    reimport(EC, "publicKey", "spki", { ...EC, namedCurve: "P-384" }, ["verify"]),
  "ECDSA from an Ed25519 key": () => reimport("Ed25519", "publicKey", "spki", EC, ["verify"]),
  "ECDSA from no point": () => raw(EC, ["verify"], 65),
  "ECDSA from no SPKI": () => subtle.importKey("spki", bytes(9), EC, true, ["verify"]),
  "ECDSA from no PKCS #8": () => subtle.importKey("pkcs8", bytes(9), EC, true, ["sign"]),
  "ECDSA from the JWK of another curve": () => changed(EC, "publicKey", { crv: "P-384" }),
  "ECDSA from the JWK of another algorithm": () => changed(EC, "publicKey", { alg: "ES384" }),
  "ECDSA from the JWK of another use": () => changed(EC, "publicKey", { use: "enc" }),
  "ECDSA from a JWK without operations": () => changed(EC, "publicKey", { key_ops: [] }),
  "ECDSA from a compressed point": async () => {
    const point = new Uint8Array(await subtle.exportKey("raw", (await pair(EC)).publicKey))
    const key = await subtle.importKey("raw",
      new Uint8Array([2 + (point[64] & 1), ...point.slice(1, 33)]), EC, true, [])
    return hex(await subtle.exportKey("raw", key)) === hex(point)
  },
  "ECDSA from a JWK without y": () => changed(EC, "publicKey", { y: undefined }),
  "ECDH": async () => {
    const ECDH = { name: "ECDH", namedCurve: "P-256" }, a = await pair(ECDH, DERIVE)
    const bits = await subtle.deriveBits({ ...ECDH, public: a.publicKey }, a.privateKey, 12)
    return [both(a), bits.byteLength, new Uint8Array(bits)[1] & 15]
  },
  "ECDH of too many bits": async () => {
    const ECDH = { name: "ECDH", namedCurve: "P-256" }, a = await pair(ECDH, DERIVE)
    return subtle.deriveBits({ ...ECDH, public: a.publicKey }, a.privateKey, 264)
  },

  "Ed25519 generated": async () => both(await pair("Ed25519")),
  "Ed25519 by its old name": async () => {
    const keys = await pair({ name: "NODE-ED25519", namedCurve: "NODE-ED25519" })
    const signature = await subtle.sign("NODE-ED25519", keys.privateKey, bytes(1))
    return [both(keys), await subtle.verify("NODE-ED25519", keys.publicKey, signature, bytes(1))]
  },
  "Ed25519 as JWK": async () =>
    [await jwkOf("Ed25519", "publicKey"), await jwkOf("Ed25519", "privateKey")].map(fields),
  "Ed25519 from a JWK with EdDSA": () => changed("Ed25519", "privateKey", { alg: "EdDSA" }),
  "Ed25519 from 31 bytes": () => raw("Ed25519", ["verify"], 31),
  "Ed25519 with a short signature": async () =>
    subtle.verify("Ed25519", (await pair("Ed25519")).publicKey, bytes(7), bytes(1)),

  "RSA generated": async () => both(await pair(RSA)),
  "RSA with the exponent 4": () => pair({ ...RSA, publicExponent: new Uint8Array([4]) }),
  "RSA with a million bits": () => pair({ ...RSA, modulusLength: 1 << 20 }),
  "RSA as JWK": async () =>
    [await jwkOf(RSA, "publicKey"), await jwkOf(RSA, "privateKey")].map(fields),
  "RSA from SPKI": () => reimport(RSA, "publicKey", "spki", RSA, ["verify"]),
  "RSA as raw": () => reimport(RSA, "publicKey", "raw", RSA, ["verify"]),
  "RSA from raw": () => raw(RSA, ["verify"]),
  "RSA from the JWK of another hash": () => changed(RSA, "publicKey", { alg: "RS512" }),
  "RSA from a JWK without n": () => changed(RSA, "publicKey", { n: undefined }),
  "RSA with a short signature": async () =>
    subtle.verify(RSA, (await pair(RSA)).publicKey, bytes(7), bytes(1)),
}
