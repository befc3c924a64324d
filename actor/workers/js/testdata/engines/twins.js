// Uses each function that a child answers itself. Both engines must give the same lines.
import { DurableObject } from "cloudflare:workers"
import { Buffer, isAscii, isUtf8 } from "node:buffer"
import { createHmac, hash } from "node:crypto"
import { inspect, types } from "node:util"

let seed = 1
const pick = (list) => list[(seed = seed * 48271 % 2147483647) % list.length]
const mix = (parts, most) =>
  Array.from({ length: 1 + seed % most }, () => pick(parts)).join("")

const TEXT = ["a", "Z", "0", "f", "=", "==", "+", "/", "-", "_", " ", "\n", "\0", "é", "ÿ", "€",
  "😀", "\ud800", "\udc00", "\ufeff", "QUJD", "ff"]
const QUERY = ["a", "=", "&", "+", "%", "%20", "%C3", "%A9", "%ff", "%zz", "?", "é", "~", "*", ";"]
const URLS = ["http://", "https://", "a.test", "A.test", ":80", ":8", "/", "//", "\\", ".", "..",
  "%2e", "?", "#", "@", "u:p", " ", "é", "^", "|", "[::1]", "127.1", "x", "~", "`", "{"]
const BYTES = [0, 0x41, 0x7f, 0x80, 0xa9, 0xbb, 0xbf, 0xc3, 0xe2, 0xed, 0xef, 0xf0, 0x9f, 0xff]
const HASHES = ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"]
const ENCODINGS = ["utf8", "utf16le", "latin1", "ascii", "hex", "base64", "base64url"]

export class Test extends DurableObject {
  async run() {
    const lines = []
    const note = (name, input, f) => {
      let result
      try {
        result = f()
      } catch (e) {
        result = e.name
      }
      lines.push(JSON.stringify([name, input, result]))
    }
    for (let i = 0; i < 300; i++) {
      const text = mix(TEXT, 7), query = mix(QUERY, 9), url = pick(URLS.slice(0, 3)) + mix(URLS, 8)
      const list = Array.from({ length: seed % 9 }, () => pick(BYTES)), bytes = Buffer.from(list)
      for (const encoding of ENCODINGS) {
        note("from " + encoding, text, () => [...Buffer.from(text, encoding)])
        note("write " + encoding, text, () => {
          const target = Buffer.alloc(5)
          return [target.write(text, encoding), [...target]]
        })
        note("byteLength " + encoding, text, () => Buffer.byteLength(text, encoding))
        note("toString " + encoding, list, () => bytes.toString(encoding))
      }
      note("encode", text, () => [...new TextEncoder().encode(text)])
      note("encodeInto", text, () => new TextEncoder().encodeInto(text, new Uint8Array(5)))
      for (const options of [{}, { fatal: true }, { ignoreBOM: true }]) {
        note("decode", [list, options], () => new TextDecoder("utf-8", options).decode(bytes))
      }
      note("atob", text, () => atob(text))
      note("btoa", text, () => btoa(text))
      note("search", list, () => [isAscii(bytes), isUtf8(bytes), bytes.compare(Buffer.from("A")),
        ...[[], [0x41], [0xff, 0]].map((b) => Buffer.from(b)).flatMap((wanted) => [-2, 1, 99]
          .flatMap((from) => [bytes.indexOf(wanted, from), bytes.lastIndexOf(wanted, from)]))])
      note("swap", list, () => [...Buffer.from(list).swap16()])
      note("query", query, () => [...new URLSearchParams(query)])
      note("format", text, () => `${new URLSearchParams([[text, query]])}`)
      if (!/é/.test(url) || !/[~`{]/.test(url)) { // Go refuses a host that has both kinds
        note("url", url, () => new URL(url).href)
        note("relative", url, () => new URL(url.slice(7), "https://b.test/c/d").href)
      }
      note("hash", text, () => HASHES.map((name) => hash(name, text)))
      note("hmac", [list, text], () =>
        HASHES.map((name) => createHmac(name, bytes).update(text).digest("hex")))
      note("hmac of parts", [list, text], () =>
        createHmac("sha1", bytes).update(text).update(query).digest("hex"))
      note("equal", list, () =>
        [bytes, bytes.toReversed()].map((other) => crypto.subtle.timingSafeEqual(bytes, other)))
      note("id", text, () => `${this.env.Test.idFromName(text)}`)
    }
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    const rejected = Promise.reject(7)
    await rejected.catch(() => {})
    for (const value of [new Map(), new Set().values(), new WeakRef(Math), Object(1n), proxy,
      new Proxy([1], { get() { throw 1 } }), async function* f() {},
      new DataView(new ArrayBuffer(0)),
      Promise.resolve({ a: [1] }), rejected, new Promise(() => {}), (async () => "a")(),
      Object.assign([1], { b: 2 }), Object.assign(new Uint8Array(1), { c: 3 })]) {
      note("types", null, () => Object.keys(types).filter((name) => types[name](value)))
      note("inspect", null, () => inspect(value))
    }
    return lines
  }
}
