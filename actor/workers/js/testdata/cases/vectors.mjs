// Writes vectors.json with Node's webcrypto: node vectors.mjs > vectors.json
const { subtle } = crypto
const text = (b) => Buffer.from(b).toString("hex")
const random = (n) => text(crypto.getRandomValues(new Uint8Array(n)))
const binary = (params) => Object.fromEntries(Object.entries(params).map(([name, v]) =>
  [name, /^(iv|salt|info|additionalData)$/.test(name) ? Buffer.from(v, "hex") : v]))
const raw = (key, algorithm, usage) =>
  subtle.importKey("raw", Buffer.from(key, "hex"), algorithm, false, [usage])
const hashes = ["SHA-1", "SHA-256", "SHA-384", "SHA-512"]
const rows = []

async function add(method, algorithm, keyBytes, dataBytes) {
  const key = random(keyBytes), data = random(dataBytes)
  const result = await subtle[method](binary(algorithm), await raw(key, algorithm, method),
    method === "deriveBits" ? 8 * 70 : Buffer.from(data, "hex"))
  rows.push({ method, algorithm, key, data, result: text(result) })
}

for (const hash of hashes) {
  await add("sign", { name: "HMAC", hash }, 130, 9)
  await add("deriveBits", { name: "PBKDF2", hash, salt: random(5), iterations: 3 }, 7, 0)
  await add("deriveBits", { name: "HKDF", hash, salt: random(5), info: random(3) }, 7, 0)
}
for (const [i, tagLength] of [32, 64, 96, 104, 112, 120, 128].entries()) {
  await add("encrypt", { name: "AES-GCM", iv: random(12 + 2 * i), additionalData: random(i),
    tagLength }, 16 + 8 * (i % 3), 7 * i)
}
for (const n of [0, 15, 16, 33]) await add("encrypt", { name: "AES-CBC", iv: random(16) }, 32, n)

const exported = async (key, formats) => Object.fromEntries(await Promise.all(formats.map(
  async (f) => [f, f === "jwk" ? await subtle.exportKey(f, key) :
    text(await subtle.exportKey(f, key))])))
const rsa = { modulusLength: 1024, publicExponent: new Uint8Array([1, 0, 1]) }

for (const algorithm of [
  ...["P-256", "P-384", "P-521"].map((namedCurve, i) =>
    ({ name: "ECDSA", namedCurve, hash: hashes[i + 1] })),
  { name: "Ed25519" },
  { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" },
  { name: "RSA-PSS", hash: "SHA-384", saltLength: 20 },
  { name: "ECDH", namedCurve: "P-521" },
]) {
  const ecdh = algorithm.name === "ECDH", data = random(9)
  const { publicKey, privateKey } =
    await subtle.generateKey({ ...rsa, ...algorithm }, true, ecdh ? ["deriveBits"] :
      ["sign", "verify"])
  rows.push({
    method: "pair", algorithm, data,
    public: await exported(publicKey, ["jwk", "spki", ...algorithm.name.startsWith("RSA") ? [] :
      ["raw"]]),
    private: await exported(privateKey, ["jwk", "pkcs8"]),
    result: text(await (ecdh ? subtle.deriveBits({ ...algorithm, public: publicKey }, privateKey,
      null)
      : subtle.sign(algorithm, privateKey, Buffer.from(data, "hex")))),
  })
}
console.log(`[\n${rows.map((row) => JSON.stringify(row)).join(",\n")}\n]`)
