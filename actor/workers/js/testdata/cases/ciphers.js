// Ciphers, key derivation and key pairs, of node:crypto and crypto.subtle.
import { Buffer } from "node:buffer"
import * as c from "node:crypto"

const { subtle } = crypto
const bytes = (n) => Uint8Array.from({ length: n }, (_, i) => i)
const hex = (data) => Buffer.from(data).toString("hex")
const importAES = (name, ...usages) => subtle.importKey("raw", bytes(16), name, true, usages)

function roundTrip(name, keySize, ivSize, damage = 0) {
  const args = [name, bytes(keySize), bytes(ivSize)], tagged = /gcm|poly/.test(name)
  const to = c.createCipheriv(...args), from = c.createDecipheriv(...args)
  if (tagged) to.setAAD(bytes(3))
  const parts = name.includes("poly") ? ["é"] : ["é", "more than a block of text"]
  const text = parts.map((part) => to.update(part, "utf8", "hex")).join("") + to.final("hex")
  const tag = tagged ? to.getAuthTag() : ""
  if (tagged) from.setAuthTag(tag).setAAD(bytes(3 + damage))
  return [text, hex(tag), from.update(text, "hex", "utf8") + from.final("utf8")]
}

export default {
  ...Object.fromEntries([["aes-128-cbc", 16, 16], ["aes-192-ctr", 24, 16], ["aes-128-ecb", 16, 0],
    ["aes-128-ofb", 16, 16], ["aes-256-gcm", 32, 12], ["aes-256-gcm", 32, 16],
    ["des-ede3-cbc", 24, 8], ["chacha20-poly1305", 32, 12]]
    .map((args) => [args.join(" "), () => roundTrip(...args)])),
  "a wrong tag": () => roundTrip("aes-128-gcm", 16, 12, 1),
  "no tag": () => c.createDecipheriv("aes-128-gcm", bytes(16), bytes(12)).final(),
  "scrypt": () => hex(c.scryptSync("a", "b", 9, { N: 16, p: 2 })),
  "hkdf": () => hex(c.hkdfSync("sha256", "a", "b", "c", 9)),
  "a hash as a stream": () => hex(c.createHash("md5").end("a").read()),
  "primes": () => [65537n, 65539n * 3n].map((n) => c.checkPrimeSync(n)),
  "a counter that wraps": async () => hex(await subtle.encrypt({ name: "AES-CTR",
    counter: bytes(16), length: 3 }, await importAES("AES-CTR", "encrypt"), bytes(40))),
  async "AES-KW"() {
    const key = await importAES("AES-KW", "wrapKey", "unwrapKey")
    const wrapped = await subtle.wrapKey("raw", key, key, "AES-KW")
    const back = await subtle.unwrapKey("raw", wrapped, key, "AES-KW", "AES-KW", true, ["wrapKey"])
    return [hex(wrapped), hex(await subtle.exportKey("raw", back))]
  },
  async "X25519"() {
    const name = "X25519"
    const der = Buffer.from("302e020100300506032b656e04220420" + hex(bytes(32)), "hex")
    const ours = await subtle.importKey("pkcs8", der, name, true, ["deriveBits"])
    const theirs = await subtle.importKey("raw", bytes(32), name, true, [])
    return hex(await subtle.deriveBits({ name, public: theirs }, ours, 256))
  },
  async "RSA"() {
    const { publicKey, privateKey } = await subtle.generateKey({ name: "RSA-OAEP", hash: "SHA-256",
      modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1) }, true, ["encrypt", "decrypt"])
    const pem = c.KeyObject.from(privateKey).export({ type: "pkcs1", format: "pem" })
    const secret = Buffer.from(await subtle.encrypt("RSA-OAEP", publicKey, bytes(3)))
    const signature = c.createSign("RSA-SHA256").update("a").sign(pem)
    const plain = c.privateDecrypt({ key: pem, padding: 4 }, secret)
    return [hex(plain), ...["a", "b"].map((text) =>
      c.createVerify("sha256").update(text).verify(c.createPublicKey(pem), signature))]
  },
  "signatures": () => [["ec", "sha256"], ["ed25519", null]].map(([type, hash]) => {
    const { publicKey, privateKey } = c.generateKeyPairSync(type, { namedCurve: "prime256v1" })
    const signature = c.sign(hash, bytes(2), privateKey)
    const key = c.createPublicKey({ key: publicKey.export({ format: "jwk" }), format: "jwk" })
    return [key.asymmetricKeyType, ...[2, 3].map((n) => c.verify(hash, bytes(n), key, signature))]
  }),
  "ECDH"() {
    const ecdh = c.createECDH("prime256v1")
    ecdh.setPrivateKey(Buffer.alloc(32, 1))
    return [ecdh.getPublicKey("hex", "compressed"), hex(ecdh.computeSecret(ecdh.getPublicKey()))]
  },
  "checksums": () => Promise.all(["crc32", "crc32c", "crc64nvme"].map(async (name) => {
    const stream = new crypto.DigestStream(name)
    await new Response("abc").body.pipeTo(stream)
    return hex(await stream.digest)
  })),
}
