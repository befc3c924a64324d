/* global test, is, thrown, bytes, all, turns */
import assert from "node:assert"
import { Buffer, isUtf8 } from "node:buffer"
import { createHash } from "node:crypto"
import channels from "node:diagnostics_channel"
import EventEmitter, { on, once } from "node:events"
import path from "node:path"
import consumers from "node:stream/consumers"
import { StringDecoder } from "node:string_decoder"
import timers from "node:timers"
import util, { inspect, isDeepStrictEqual, types } from "node:util"
import zlib, { Z_MIN_CHUNK } from "node:zlib"

const hex = (...args) => Buffer.from(...args).toString("hex")

test("Buffer converts each encoding in both directions", () => {
  for (const [text, encoding, want] of [["aü", "utf8", "61c3bc"], ["€😀", "UTF-8", "e282acf09f9880"],
    ["\ufeff", "utf8", "efbbbf"], ["aÿ", "binary", "61ff"], ["a\ud800", "ucs2", "610000d8"],
    ["AAAA/+8=", "base64", "000000ffef"], ["_-8", "base64url", "ffef"], ["", "ascii", ""]]) {
    is([hex(text, encoding), Buffer.byteLength(text, encoding)], [want, want.length / 2])
    is({ [text]: true }[Buffer.from(want, "hex").toString(encoding)], true)
  }
  const rope = "0a".repeat(5000) + "ff".repeat(5000)
  is(hex(rope, "hex") === rope, true)
})

test("Buffer forgives invalid text", () => {
  is([hex("00fFz1", "hex"), hex("_ +\n8AAAAA", "base64"), hex("\ud800"), hex("€", "latin1")],
    ["00ff", "ffef00000000", "efbfbd", "ac"])
  is([`${Buffer.of(0xe2, 0x82, 97)}`, isUtf8(bytes(0xe2))], ["\ufffda", false])
})

test("Buffer writes whole characters, and only into its own part", () => {
  const whole = Buffer.alloc(6), part = whole.slice(1, -1)
  is([part.write("////////", "base64"), part.write("€€"), hex(whole)], [4, 3, "00e282acff00"])
  is(hex(whole.fill("abc", 1).swap16()), "610063626261")
  whole.buffer.transfer()
  is([part.write("a"), part.toString(), part.indexOf(0)], [0, "", -1])
})

test("Buffer takes a Uint8Array", () => {
  const b = Buffer.from("abab"), to = bytes(0, 0)
  is([b.indexOf(bytes(98), 2), b.lastIndexOf("ab", -3), b.compare(bytes(98)), b.copy(to, 1), to],
    [3, 0, -1, 1, [0, 97]])
  is(Buffer.of(0, 97, 0, 0, 97, 0).indexOf("a", "utf16le"), 4)
})

test("Buffer checks numbers and offsets", () => {
  const b = Buffer.alloc(9).subarray(1)
  is([b.writeIntBE(-2, 0, 6), b.readInt16LE(4), `${b.readBigInt64BE()}`], [6, -257, "-131072"])
  for (const f of [() => b.writeUInt8(256), () => b.readDoubleLE(1), () => b.readInt8(-1)]) {
    assert.throws(f, { code: "ERR_OUT_OF_RANGE" })
  }
})

test("StringDecoder joins split characters", () => {
  for (const [text, encoding] of [["a€😀", "utf8"], ["😀a", "utf16le"], ["YWJjZA==", "base64"]]) {
    const d = new StringDecoder(encoding)
    is([...Buffer.from(text, encoding)].map((n) => d.write(bytes(n))).join("") + d.end(), text)
  }
})

test("deep equality looks at contents", () => {
  const cycle = (n) => ((o) => o.self = o)({ n })
  for (const make of [(n) => new Set([{ n }]), (n) => new Map([[{}, n]]), (n) => new Date(n), cycle,
    (n) => new Error(n), bytes, Object, Array, (n) => Object.assign(bytes(), { n })]) {
    is([isDeepStrictEqual(make(1), make(1)), isDeepStrictEqual(make(1), make(2))], [true, false])
  }
  assert.deepStrictEqual({ a: NaN, b: 2 }, { b: 2, a: NaN })
  assert.throws(() => assert.deepStrictEqual({ a: undefined }, {}), assert.AssertionError)
})

test("assert.throws and rejects demand the expected error", async () => {
  for (const f of [() => assert.throws(() => {}), () => assert.throws(() => null.a, RangeError),
    () => assert.rejects(Promise.reject(new Error("a")), { message: /b/ })]) {
    is((await thrown(f)).slice(0, 14), "AssertionError")
  }
})

test("inspect and format show values", () => {
  class List extends Array { #n = 1; n = this.#n }
  is([Promise.resolve(1), new Proxy({ a: 1 }, { get: assert.fail }), List.of(2), Buffer.of(1),
    new Map([[1, { a: { b: {} } }]])].map((value) => inspect(value, { depth: 1 })),
  ["Promise { 1 }", "Proxy({ a: 1 })", "List(1) [ 2, n: 1 ]", "<Buffer 01>",
    "Map(1) { 1 => { a: [Object] } }"])
  is(inspect(new List(), { showHidden: true }), "List(0) [ [length]: 0, n: 1 ]")
  is(inspect(new Error("full")).split("\n")[0], "Error: full")
  is(util.format("%i%% %s", 3.5, "paid", { id: 1 }), "3% paid { id: 1 }")
  is(new util.MIMEType('A/B; x="1;\\"2"; x=3').params.get("x"), '1;"2')
  is([types.isMap(Object.create(Map.prototype)), types.isProxy(new Proxy({}, {}))], [false, true])
})

test("EventEmitter serves old and new code", async () => {
  function Old() { EventEmitter.call(this) }
  util.inherits(Old, EventEmitter)
  const e = new Old(), first = once(e, "a"), each = on(e, "a", { close: ["end"] })
  is([e.emit("a", 1), e.emit("a", 2), e.emit("end"), e.eventNames()], [true, true, true, []])
  is([await first, await all(each)], [[1], [[1], [2]]])
  is(await thrown(() => e.emit("error", new Error("lost"))), "Error: lost")
})

test("EventEmitter removes the last entry, also from a long list", () => {
  for (const others of [1, 100]) {
    const e = new EventEmitter().setMaxListeners(0), log = []
    const [a, b, c] = [..."abc"].map((name) => () => log.push(name))
    e.on("x", c).on("x", a).on("x", b)
    for (let i = 0; i < others; i++) e.on("x", () => {})
    e.off("x", c).once("x", a).on("x", b).on("x", () => {})
    e.off("x", a).off("x", b).off("x", c).emit("x")
    is([log.join(""), e.listenerCount("x")], ["ab", others + 3])
  }
})

// In quadratic time, this exceeds the CPU limit.
test("many waiters leave an EventEmitter", async () => {
  const e = new EventEmitter().setMaxListeners(0)
  const waiters = Array.from({ length: 20_000 }, () => once(e, "x"))
  e.emit("x", 1)
  is([await waiters.at(-1), e.eventNames()], [[1], []])
})

test("a hash is a stream without node:stream", async () => {
  const md5 = () => createHash("md5"), sum = md5().update("a").digest(), heard = []
  is(md5().end("a").read(), sum)
  is(await consumers.buffer(md5().end("a").pipe(md5())), md5().update(sum).digest())
  md5().setEncoding("hex").on("data", (d) => heard.push(d)).on("end", () => heard.push(0)).end("a")
  await turns()
  is(heard, [hex(sum), 0])
})

test("timers are objects, and can be promisified", async () => {
  timers.clearTimeout(timers.setTimeout(assert.fail, 0).unref())
  is(await util.promisify(timers.setTimeout)(1, "a"), "a")
})

test("paths are those of POSIX", () => {
  is([path.basename("a\\b"), path.isAbsolute("C:/"), path.join("a", "../../b/"),
    path.extname("a/.b"), path.relative("/a/b", "/a/c")], ["a\\b", false, "../b/", "", "../c"])
})

test("a tracing channel reaches subscribers by name", () => {
  const heard = []
  channels.subscribe("tracing:a:end", ({ result }) => heard.push(result))
  is([channels.tracingChannel("a").traceSync(() => 1), heard], [1, [1]])
})

test("a stream without node:stream serves a reader that pulls", async () => {
  const unzip = (size) => zlib.createGunzip().end(zlib.gzipSync(Buffer.alloc(size)))
  const large = unzip(300_000), sizes = []
  await once(large.on("readable", () => {
    for (let chunk; (chunk = large.read(200_000));) sizes.push(chunk.length)
  }), "end")
  is(sizes, [200_000, 100_000])
  await once(unzip(0), "readable")
  const peeked = unzip(3)
  await once(peeked, "readable")
  is([peeked.read(1).length, (await once(peeked, "data"))[0].length], [1, 2])
})

test("zlib exports its older constants by name", () => is(Z_MIN_CHUNK, 64))

test("the callback of end always runs", async () => {
  const end = (stream, data) => new Promise((done) => stream.end(data, (e) => done(e && e.code)))
  const bad = zlib.createGunzip().on("error", () => {}), good = createHash("md5")
  is([await end(bad, "junk"), await end(bad), await end(good), await end(good)],
    ["Z_DATA_ERROR", "ERR_STREAM_DESTROYED", null, "ERR_STREAM_ALREADY_FINISHED"])
})

test("CryptoKeys are compared by their bytes", async () => {
  const [a, same, other] = await Promise.all([1, 1, 2].map((n) =>
    crypto.subtle.importKey("raw", Buffer.alloc(16, n), "AES-GCM", false, ["encrypt"])))
  is([isDeepStrictEqual(a, same), isDeepStrictEqual(a, other)], [true, false])
})

test("a timer is the this of its callback", async () => {
  is(await new Promise((done) => {
    const timer = timers.setTimeout(function () { done(this === timer) })
  }), true)
})

test("one read returns all the output that is ready", async () => {
  const convert = async ({ readable, writable }, data, closes) => {
    const writer = writable.getWriter()
    await writer.write(data)
    await (closes ? writer.close() : turns())
    return (await readable.getReader().read()).value
  }
  const zipped = await convert(new CompressionStream("gzip"), bytes(1, 2), true)
  is([...zlib.gunzipSync(zipped)], [1, 2])
  is(await convert(new DecompressionStream("gzip"), zipped, false), [1, 2])
})

test("path.win32 writes backslashes", () => {
  const { win32 } = process.getBuiltinModule("path")
  is([win32.sep, win32.delimiter, win32.join("C:/a", "..", "b/"),
    win32.normalize("//srv/share/../a"),
    win32.resolve("D:\\x", "C:\\a", "b"), win32.relative("c:\\A\\b", "C:\\a\\c"),
    win32.dirname("C:\\a"), win32.basename("C:a.txt", ".txt"), win32.isAbsolute("C:a")],
  ["\\", ";", "C:\\b\\", "\\\\srv\\share\\a", "C:\\a\\b", "..\\c", "C:\\", "a", false])
})
