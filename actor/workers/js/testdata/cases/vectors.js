// Published vectors, and those of Node. Each case gives true.
import recorded from "./vectors.json"

const { subtle } = crypto
const bytes = (text) => Uint8Array.from(text.match(/../g) ?? [], (pair) => parseInt(pair, 16))
const hex = (b) => [...new Uint8Array(b)].map((n) => n.toString(16).padStart(2, "0")).join("")
const ascii = (text) => hex(new TextEncoder().encode(text))
const binary = (params) => Object.fromEntries(Object.entries(params).map(([name, v]) =>
  [name, /^(iv|salt|info|additionalData)$/.test(name) ? bytes(v) : v]))

const published = [
  // RFC 1321, and FIPS 180
  { method: "digest", algorithm: { name: "MD5" }, data: ascii("abc"),
    result: "900150983cd24fb0d6963f7d28e17f72" },
  { method: "digest", algorithm: { name: "SHA-1" }, data: ascii("abc"),
    result: "a9993e364706816aba3e25717850c26c9cd0d89d" },
  { method: "digest", algorithm: { name: "SHA-256" }, data: ascii("abc"),
    result: "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" },
  // RFC 4231, case 2
  { method: "sign", algorithm: { name: "HMAC", hash: "SHA-256" }, key: ascii("Jefe"),
    data: ascii("what do ya want for nothing?"),
    result: "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843" },
  // RFC 6070
  { method: "deriveBits", key: ascii("password"),
    algorithm: { name: "PBKDF2", hash: "SHA-1", salt: ascii("salt"), iterations: 4096 },
    result: "4b007901b765489abead49d926f721d065a429c1" },
  // RFC 5869, case 3
  { method: "deriveBits", key: "0b".repeat(22),
    algorithm: { name: "HKDF", hash: "SHA-256", salt: "", info: "" },
    result: "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d" +
      "9d201395faa4b61a96c8" },
  // The specification of GCM, case 2
  { method: "encrypt", algorithm: { name: "AES-GCM", iv: "00".repeat(12) }, key: "00".repeat(16),
    data: "00".repeat(16),
    result: "0388dace60b6a392f328c2b971b2fe78ab6e47d42cec13bdf53a67b21257bddf" },
  // RFC 8032, test 1
  { method: "pair", algorithm: { name: "Ed25519" }, data: "",
    public: { raw: "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a" },
    private: { pkcs8: "302e020100300506032b657004220420" +
      "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60" },
    result: "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155" +
      "5fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b" },
]

const damaged = (text) => bytes(text).map((byte, i) => i === 0 ? byte ^ 1 : byte)
const secret = (row, ...usages) => subtle.importKey("raw", bytes(row.key), row.algorithm, false,
  usages)

/** Imports a key from each format, and checks that it is exported in each as it was. */
async function keys(formats, algorithm, usages, check) {
  const all = []
  for (const [from, data] of Object.entries(formats)) {
    const key = await subtle.importKey(from, from === "jwk" ? data : bytes(data), algorithm, true,
      usages)
    for (const [to, want] of Object.entries(formats)) {
      const got = await subtle.exportKey(to, key)
      check(`${from} to ${to}`, to !== "jwk" ? hex(got) === want :
        Object.keys(want).every((name) => name === "alg" || `${got[name]}` === `${want[name]}`))
    }
    all.push(key)
  }
  return all
}

const methods = {
  async digest({ data, result }, params, check) {
    check("digest", hex(await subtle.digest(params, bytes(data))) === result)
  },
  async sign(row, params, check) {
    const key = await secret(row, "sign", "verify"), data = bytes(row.data)
    check("sign", hex(await subtle.sign(params, key, data)) === row.result)
    check("verify", await subtle.verify(params, key, bytes(row.result), data))
    check("damage", !await subtle.verify(params, key, damaged(row.result), data))
  },
  async deriveBits(row, params, check) {
    const key = await secret(row, "deriveBits")
    check("bits", hex(await subtle.deriveBits(params, key, 4 * row.result.length)) === row.result)
  },
  async encrypt(row, params, check) {
    const key = await secret(row, "encrypt", "decrypt")
    check("encrypt", hex(await subtle.encrypt(params, key, bytes(row.data))) === row.result)
    check("decrypt", hex(await subtle.decrypt(params, key, bytes(row.result))) === row.data)
    if (params.name !== "AES-GCM") return
    const attempt = subtle.decrypt(params, key, damaged(row.result))
    check("damage", await attempt.then(() => false, () => true))
  },
  async pair(row, params, check) {
    const ecdh = params.name === "ECDH", data = bytes(row.data)
    const open = await keys(row.public, params, ecdh ? [] : ["verify"], check)
    for (const key of await keys(row.private, params, [ecdh ? "deriveBits" : "sign"], check)) {
      if (ecdh) {
        const bits = await subtle.deriveBits({ ...params, public: open[0] }, key)
        check("bits", hex(bits) === row.result)
        continue
      }
      const signature = await subtle.sign(params, key, data)
      check("own", await subtle.verify(params, open[0], signature, data))
      check("sign", /ECDSA|PSS/.test(params.name) || hex(signature) === row.result)
      check("verify", await subtle.verify(params, open[0], bytes(row.result), data))
      check("damage", !await subtle.verify(params, open[0], damaged(row.result), data))
    }
  },
}

export default Object.fromEntries([...published, ...recorded].map((row, i) =>
  [`${i} ${row.algorithm.name}!`, async () => {
    await methods[row.method](row, binary(row.algorithm), (what, holds) => {
      if (!holds) throw new Error(`${what} is wrong`)
    })
    return true
  }]))
