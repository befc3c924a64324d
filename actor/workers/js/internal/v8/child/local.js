// The functions that the child answers itself, because a round trip to Go takes far longer than
// their work. Each has a twin in Go, and TestV8AnswersAsGoDoes compares the two.
import { toBytes } from "./frames.js"
import * as node from "./node.js"

const { ArrayBuffer, Uint8Array } = globalThis, { apply } = Reflect, { fromCharCode } = String

const NOTHING = node.viewBytes(new ArrayBuffer(0), 0, 0)

/** Returns a Buffer of Node on the same memory. @param {any} value */
function view(value) {
  const bytes = toBytes(value)
  return bytes.length > 0 ? node.viewBytes(bytes.buffer, bytes.byteOffset, bytes.length) : NOTHING
}

/** Copies bytes of Node's context. @param {Uint8Array} bytes */
function copyBytes(bytes) {
  const copy = new ArrayBuffer(bytes.length)
  view(copy).set(bytes)
  return copy
}

/** Up to this length, a loop is faster than a call of Node. Parsers convert many such texts. */
const SHORT = 24

/** Returns short bytes as text if they are ASCII. @param {Uint8Array} bytes */
function readShort(bytes) {
  const { length } = bytes
  if (length > SHORT) return undefined
  for (let i = 0; i < length; i++) if (bytes[i] > 0x7f) return undefined
  return length > 0 ? apply(fromCharCode, undefined, bytes) : ""
}

/** Writes a short text that is ASCII and fits. @param {string} text @param {Uint8Array} target */
function writeShort(text, target) {
  const { length } = text
  if (length > SHORT || length > target.length) return false
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) > 0x7f) return false
  for (let i = 0; i < length; i++) target[i] = text.charCodeAt(i)
  return true
}

/** @param {(text: string) => string} convert */
const orNull = (convert) => (/** @type {string} */ text) => {
  try {
    return convert(text)
  } catch {
    return null
  }
}

/** These work on the Worker's own memory, and so could not cross. */
export const borrowing = {
  measureText: node.measureText,
  /** @param {string} text @param {BufferEncoding} encoding @param {Uint8Array} target */
  writeText: (text, encoding, target) => view(target).write(text, encoding),
  /** @param {Uint8Array} bytes @param {BufferEncoding} encoding */
  readText: (bytes, encoding) => view(bytes).toString(encoding),
  /** @param {string} text */
  encodeText(text) {
    const bytes = new ArrayBuffer(node.measureText(text, "utf8"))
    node.encodeInto(text, new Uint8Array(bytes))
    return bytes
  },
  /** @param {string} text @param {Uint8Array} target */
  encodeInto(text, target) {
    if (writeShort(text, target)) return [text.length, text.length]
    const { read, written } = node.encodeInto(text, target)
    return [read, written]
  },
  /** @param {Uint8Array} bytes @param {string} encoding */
  isEncoded: (bytes, encoding) => (encoding === "ascii" ? node.isASCII : node.isUTF8)(view(bytes)),
  /** @param {Uint8Array} a @param {Uint8Array} b */
  compareBytes: (a, b) => node.compareBytes(toBytes(a), toBytes(b)),
  /** @param {Uint8Array} bytes @param {Uint8Array} wanted @param {number} from */
  findBytes: (bytes, wanted, from, backward = false) =>
    view(bytes)[backward ? "lastIndexOf" : "indexOf"](view(wanted), Math.max(from, 0)),
  /** @param {Uint8Array} bytes @param {number} size */
  swapBytes(bytes, size) {
    view(bytes)[size === 2 ? "swap16" : size === 4 ? "swap32" : "swap64"]()
  },
}

/** The part of a URL from which Go's limits could apply: see internal/webapi/url.go. */
const LONG_URL = 8000

/** @type {Record<string, string>} */
const hashes = { "MD5": "md5", "SHA-1": "sha1", "SHA-256": "sha256", "SHA-384": "sha384",
  "SHA-512": "sha512" }

/**
 * Returns the functions that are the same in any step. They leave unusual arguments to Go.
 * @param {Record<string, Function>} go
 */
export const makePure = (go) => ({
  /** @param {Uint8Array} bytes @param {boolean} keepBOM @param {boolean} fatal */
  decodeText(bytes, keepBOM, fatal) {
    const short = readShort(toBytes(bytes))
    if (short !== undefined) return short
    const buffer = view(bytes)
    if (fatal && !node.isUTF8(buffer)) return null
    const text = buffer.toString()
    return !keepBOM && text.charCodeAt(0) === 0xfeff ? text.slice(1) : text
  },
  atob: orNull(node.atob),
  btoa: orNull(node.btoa),
  /** @param {string} url @param {string | null} base */
  parseURL(url, base) {
    if (url.length > LONG_URL || (base?.length ?? 0) > LONG_URL) return go.parseURL(url, base)
    const u = node.parseURL(url, base ?? undefined)
    return u && [u.href, u.protocol, u.username, u.password, u.hostname, u.port, u.pathname,
      u.search, u.hash]
  },
  /** @param {unknown} query */
  parseQuery(query) {
    // Node loses characters beyond ASCII beside an invalid escape.
    if (typeof query !== "string" || /[^ -~]/.test(query)) return go.parseQuery(query)
    const flat = node.parseQuery("?" + query), entries = []
    for (let i = 0; i < flat.length; i += 2) entries.push([flat[i], flat[i + 1]])
    return entries
  },
  /** @param {[string, string][]} entries */
  formatQuery: (entries) => node.formatQuery(entries.map((e) => e[0]), entries.map((e) => e[1])),
  /** @param {string} name @param {unknown} state @param {Uint8Array} [data] */
  hashSum: (name, state, data) => state === null && data && Object.hasOwn(hashes, name)
    ? copyBytes(node.hash(hashes[name], view(data))) : go.hashSum(name, state, data),
  /** @param {string} name @param {Uint8Array} key @param {Uint8Array[]} parts */
  hmac: (name, key, parts) => parts.length === 1 && Object.hasOwn(hashes, name)
    ? copyBytes(node.hmac(hashes[name], view(key), view(parts[0]))) : go.hmac(name, key, parts),
  /** @param {Uint8Array} a @param {Uint8Array} b */
  equalBytes: (a, b) => node.equalBytes(view(a), view(b)),
  /** @param {string} cls @param {string} name */
  keyOfName: (cls, name) => /^[\w.:@-]{1,100}$/.test(name) ? name : go.keyOfName(cls, name),
})
