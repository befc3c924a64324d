// Compression streams and node:zlib. Compressed bytes differ between libraries, so none are shown.
import { Buffer } from "node:buffer"
import zlib from "node:zlib"

const [gzipped, deflated, brotli] = [
  "H4sIAAAAAAAAAyvKzEtXKCKSAABfHyROLQAAAA==",
  "eJwrysxLVygikgAAfUIQUQ==",
  "GywA+I1Utb9Mc5MrkLNwJwqQFQ=="
].map((text) => Buffer.from(text, "base64"))
const long = "ring ".repeat(80_000)
const read = (stream) => new Response(stream).text()
const gunzip = (...chunks) =>
  read(ReadableStream.from(chunks).pipeThrough(new DecompressionStream("gzip")))

export default {
  "data of Node": () => [zlib.unzipSync(gzipped), zlib.unzipSync(deflated),
    zlib.brotliDecompressSync(brotli)].map(String),
  "round trips": () => [["gzip", "gunzip"], ["deflate", "inflate", { windowBits: 9 }],
    ["deflate", "inflate", { dictionary: Buffer.from("ab") }], ["deflateRaw", "inflateRaw"],
    ["brotliCompress", "brotliDecompress"], ["zstdCompress", "zstdDecompress"]]
    .map(([to, from, o]) => `${zlib[`${from}Sync`](zlib[`${to}Sync`]("abab", o), o)}`),
  "two members": () => zlib.gunzipSync(Buffer.concat([gzipped, gzipped])).length,
  "maxOutputLength": () => new Promise((done) =>
    zlib.gunzip(gzipped, { maxOutputLength: 9 }, (e) => done(e.name))),
  "truncated": () => new Promise((done) =>
    zlib.inflate(deflated.subarray(0, 6), (e) => done(e.message))),
  "a flush delivers": () => new Promise((done) => {
    const gzip = zlib.createGzip()
    gzip.pipe(zlib.createGunzip()).on("data", (chunk) => done(`${chunk}`))
    gzip.write("early")
    gzip.flush()
  }),
  async "output beyond the buffer"() {
    let size = 0
    for await (const chunk of zlib.createGunzip().end(zlib.gzipSync(long))) size += chunk.length
    return size
  },
  "crc32": () => zlib.crc32("b", zlib.crc32("a")),
  "byte by byte": () => gunzip(...Array.from(gzipped, (byte) => Uint8Array.of(byte))),
  "trailing bytes!": () => gunzip(gzipped, gzipped),
  "missing bytes!": () => gunzip(gzipped.subarray(0, -1)),
  "Brotli": () => read(new Response(brotli).body.pipeThrough(new DecompressionStream("brotli"))),
  "another format": () => gunzip(deflated),
  "pipes": async () => long === await read(new Response(long).body
    .pipeThrough(new CompressionStream("deflate")).pipeThrough(new DecompressionStream("deflate"))),
  async "write, close, then read"() {
    const { readable, writable } = new DecompressionStream("gzip"), writer = writable.getWriter()
    await writer.write(zlib.gzipSync(long))
    await writer.close()
    return long === await read(readable)
  },
}
