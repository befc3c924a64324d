// node:crypto and node:process.
import whole, * as c from "node:crypto"
import imported, { env, nextTick } from "node:process"

const bytes = (n) => Uint8Array.from({ length: n }, (_, i) => i)
const md5 = () => c.createHash("md5")

export default {
  "hashes": () => ["md5", "sha1", "SHA224", "sha256", "sha384", "RSA-SHA512"]
    .map((name) => c.createHash(name).update("a").update(bytes(2)).digest("hex").slice(0, 16)),
  "output": () => ["hex", "base64", "base64url", "latin1", "binary", "HEX"]
    .map((encoding) => md5().update("ü\ud800").digest(encoding)),
  "input": () => [["00fF1", "hex"], ["00zz11", "hex"], ["_-8", "base64"], ["/+ 8=", "base64url"],
    ["ü€", "latin1"], ["ü", "ascii"], ["ü😀", "utf16le"], ["ü", "utf-8"]]
    .map((args) => md5().update(...args).digest("hex").slice(0, 8)),
  "the result"() {
    const sum = md5().digest()
    return [sum instanceof Uint8Array, sum.length, sum.toString("hex"), sum.toString("base64")]
  },
  "much input"() {
    const hash = c.createHash("sha256"), hmac = c.createHmac("sha256", "key")
    for (let i = 0; i < 30; i++) for (const h of [hash, hmac]) h.update(bytes(i * 100))
    return [hash.digest("hex"), hmac.digest("hex")]
  },
  "input that changes later"() {
    const input = bytes(3), hash = md5().update(input)
    input.fill(7)
    return hash.digest("hex")
  },
  "copy"() {
    const a = md5().update("a"), b = a.copy().update("b")
    return [a.digest("hex"), b.digest("hex"), b instanceof c.Hash]
  },
  "digest twice"() {
    const hash = md5()
    return [hash.digest("hex"), hash.digest("hex")]
  },
  "update after digest"() {
    const hash = md5()
    hash.digest()
    hash.update("a")
  },
  "update with a number": () => md5().update(1),
  "an unknown hash!": () => c.createHash("sha0"),
  "no hash": () => c.createHash(),
  "hash": () => [c.hash("sha1", "a"), c.hash("sha1", bytes(1), "base64"),
    c.hash("sha1", "", "buffer").length],
  "HMAC": () => ["", "ü", bytes(200), bytes(3).buffer]
    .map((key) => c.createHmac("sha1", key).update("a").digest("base64")),
  "HMAC without a key": () => c.createHmac("sha1"),
  "pbkdf2Sync": () => c.pbkdf2Sync("a", bytes(2), 3, 5, "sha512").toString("hex"),
  "randomBytes": () => [0, 3, 65_536].map((n) => c.randomBytes(n).toString("hex").length),
  "randomBytes with a callback": () =>
    new Promise((done) => c.randomBytes(2, (error, b) => done([error, b.length]))),
  "randomBytes of -1": () => c.randomBytes(-1),
  "randomBytes of text": () => c.randomBytes("1"),
  "randomFillSync"() {
    const list = new Uint16Array(12)
    c.randomFillSync(list, 2, 8)
    return [list.some(Boolean), list[1], list[10]]
  },
  "randomFillSync past the end": () => c.randomFillSync(bytes(4), 2, 3),
  "randomInt": () => [[3], [-2, 1], [2 ** 50, 2 ** 50 + 2]]
    .map((args) => [...new Set(Array.from({ length: 200 }, () => c.randomInt(...args)))].sort()),
  "randomInt with a callback": () => new Promise((done) => c.randomInt(1, (_, n) => done(n))),
  "randomInt of nothing": () => c.randomInt(1, 1),
  "randomInt of a fraction": () => c.randomInt(1.5),
  "randomUUID": () => c.randomUUID().length,
  "getRandomValues": () => c.getRandomValues(bytes(2)).length,
  "timingSafeEqual": () => c.timingSafeEqual(bytes(2), bytes(2)),
  "timingSafeEqual of two lengths": () => c.timingSafeEqual(bytes(2), bytes(3)),
  "webcrypto": () => [c.webcrypto === crypto, c.subtle === crypto.subtle, whole.hash === c.hash],
  "other names": () => [c.createSign, c.KeyObject, whole.scrypt, c.constants].map((v) => typeof v),
  "instanceof a class that is refused": () => bytes(1) instanceof c.KeyObject,

  "process": () => [imported === process, env === process.env, `${process}`, process.platform,
    process.arch, process.title, process.argv, process.pid, process.cwd(), process.browser,
    process.release.name, process.version === `v${process.versions.node}`, process.stdout.isTTY],
  "env": () => [env.TEXT, env.J, env.MISSING, "TEXT" in env, Object.keys(env).includes("NS")],
  "env holds text"() {
    env.NUMBER = 1
    const { NUMBER } = env
    return [NUMBER, delete env.NUMBER, env.NUMBER]
  },
  "nextTick": () => new Promise((done) => {
    const order = []
    nextTick((...args) => done([...order, ...args]), 2, 3)
    order.push(1)
  }),
  "hrtime": () => [process.hrtime(process.hrtime()).length, typeof process.hrtime.bigint()],
  "memoryUsage": () => process.memoryUsage(),
  "events"() {
    const heard = [], listener = (n) => heard.push(n)
    process.on("x", listener).once("x", (n) => heard.push(-n))
    return [process.emit("x", 1), process.emit("x", 2), process.off("x", listener).emit("x"), heard]
  },
}
