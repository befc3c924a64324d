import { DurableObject } from "cloudflare:workers"
import { bytes, chunks, hex, outcome, run, thrown } from "../cases.js"

const MiB = 1 << 20, ETAG = "781e5e245d69b566979b86e28d23f2c7" // of DIGITS
const DIGITS = "0123456789"

/** Returns an object's properties, without those that differ from run to run. */
const view = file => file && {
  ...file, class: file.constructor.name, version: file.version.length,
  uploaded: file.uploaded instanceof Date, storageClass: typeof file.storageClass,
}
const digest = (name, data) => crypto.subtle.digest(name, data)
const md5 = async data => hex(await digest("MD5", data))

/** Returns bytes whose period divides no power of two. */
function pattern(size) {
  const data = new Uint8Array(size)
  for (let i = 0; i < 251; i++) data[i] = i
  for (let n = 251; n < size; n *= 2) data.copyWithin(n, 0, n)
  return data
}

function fixed(length, ...pieces) {
  const { readable, writable } = new FixedLengthStream(length), writer = writable.getWriter()
  Promise.all([...pieces.map(piece => writer.write(piece)), writer.close()]).catch(() => {})
  return readable
}

/** Makes one case of each input. */
const each = (inputs, fn) => Object.fromEntries(Object.entries(inputs)
  .map(([name, input]) => [name, (...args) => fn(input, ...args)]))

const metadata = {
  httpMetadata: {
    contentType: "text/x", contentLanguage: "de", contentDisposition: "inline",
    contentEncoding: "identity", cacheControl: "no-store", cacheExpiry: new Date(1e12), other: 1,
  },
  customMetadata: { z: "ä", n: 1, u: undefined },
}

const files = {
  binding: b => [b.constructor.name, Object.keys(b), `${b}`],
  put: async b => view(await b.put("digits", DIGITS)),
  head: async b => view(await b.head("digits")),
  get: async b => view(await b.get("digits")),
  json: async b => JSON.stringify(view(await b.get("digits"))),
  "default class": async b => (await b.head("digits")).storageClass,
  missing: async b => [await b.head("no"), await b.get("no"), await b.delete("no")],
  "other bindings": async (b, env) =>
    [(await env.SAME.head("digits")).size, await env.TREE.head("digits")],
  metadata: async b => view(await b.put("meta", "[1]", metadata)),
  async writeHttpMetadata(b) {
    const headers = new Headers({ "content-type": "old" })
    ;(await b.head("meta")).writeHttpMetadata(headers)
    return [...headers]
  },
  "writeHttpMetadata of no headers": async b => (await b.head("meta")).writeHttpMetadata({}),
  "metadata from headers": async b => (await b.put("k", "", { httpMetadata: new Headers({
    "content-type": "a/b", expires: "Sun, 09 Sep 2001 01:46:40 GMT", other: "x",
  }) })).httpMetadata,
  async readers(b) {
    const get = () => b.get("meta"), blob = await (await get()).blob()
    return [await (await get()).json(), await (await get()).arrayBuffer(), blob.type, blob.size,
      await (await get()).bytes(), await chunks((await get()).body)]
  },
  async "read twice"(b) {
    const file = await b.get("meta")
    return [file.bodyUsed, await file.text(), file.bodyUsed, await outcome(() => file.text())]
  },
  "new version": async b => (await b.put("k", "")).version !== (await b.put("k", "")).version,
  ...each({
    null: () => null, undefined: () => undefined, number: () => 5, object: () => ({}),
    buffer: () => bytes("ab").buffer, view: () => new DataView(bytes("abcd").buffer, 1, 2),
    blob: () => new Blob(["ab"], { type: "a/b" }), response: () => new Response("ab").body,
    "stream of a blob": () => new Blob(["ab"]).stream(), fixed: () => fixed(3, "a", "bc"),
    "unknown length": () => new Response("ab").body.pipeThrough(new TransformStream()),
    tee: () => new Response("ab").body.tee()[0], clone: () => new Response("ab").clone().body,
    copy: async b => (await b.get("digits")).body,
  }, async (make, b) => {
    const { size, httpMetadata } = await b.put("k", await make(b))
    return [size, httpMetadata.contentType, await (await b.get("k")).text()]
  }),
  "short stream": async b =>
    [await thrown(() => b.put("short", fixed(3, "a"))) !== "nothing", await b.head("short")],
  ...each({ "empty key": "", "numeric key": 7, "odd key": "/ä/../ %00?", "no key": undefined,
    "longest key": "ä".repeat(512), "long key": "ä".repeat(513),
  }, async (key, b) => [(await b.put(key, "x")).key.slice(0, 12), (await b.head(key)).size]),
  "long key elsewhere": b =>
    Promise.all(["head", "get", "delete"].map(m => outcome(() => b[m]("k".repeat(1025))))),
  ...each({
    "null options": null, "bad options": 1, "bad httpMetadata": { httpMetadata: "x" },
    "null metadata": { httpMetadata: null }, "bad customMetadata": { customMetadata: "x" },
    "null customMetadata": { customMetadata: null },
    "null type": { httpMetadata: { contentType: null } },
    "most metadata": { customMetadata: { k: "x".repeat(8191) } },
    "too much metadata": { customMetadata: { k: "x".repeat(8192) } },
    "storage class": { storageClass: "Standard" }, "own key": { ssecKey: "0".repeat(64) },
  }, async (options, b) => (await b.put("k", "x", options)).httpMetadata.contentType),
  ...each({ md5: "MD5", sha1: "SHA-1", sha256: "SHA-256", sha384: "SHA-384", sha512: "SHA-512" },
    async (name, b) => {
      const sum = await digest(name, bytes("x")), field = name.replace("-", "").toLowerCase()
      await b.put("k", "x", { [field]: hex(sum).toUpperCase() })
      return [await outcome(() => b.put("k", "y", { [field]: sum })),
        await outcome(() => b.put("k", "y", { [field]: "00" })),
        await outcome(() => b.put("k", "y", { [field]: new Uint8Array(1) })),
        await outcome(() => b.put("k", "y", { [field]: "z".repeat(2 * sum.byteLength) })),
        (await b.head("k")).checksums.toJSON()]
    }),
  "two checksums": b => b.put("k", "", { md5: ETAG, sha1: "0".repeat(40) }),
  "delete several": async b =>
    [await b.delete(["k", "meta", "k"]), await b.delete([]), await b.head("meta")],
  "delete too many": b => b.delete(Array(1001).fill("k")),
}

const header = (name, value) => new Headers({ [name]: value })

const ranges = () => each({
  offset: { offset: 7 }, length: { length: 2 }, both: { offset: 2, length: 3 }, empty: {},
  "past the end": { offset: 8, length: 9 }, "at the end": { offset: 10 }, beyond: { offset: 11 },
  suffix: { suffix: 3 }, "long suffix": { suffix: 30 }, "zero suffix": { suffix: 0 },
  "zero length": { length: 0 }, "negative offset": { offset: -1 }, fraction: { offset: 1.5 },
  "negative length": { length: -1 }, "fractional length": { length: 1.5 },
  "negative suffix": { suffix: -1 }, "fractional suffix": { suffix: 1.5 }, null: null,
  "suffix and offset": { suffix: 1, offset: 1 }, "suffix and length": { suffix: 1, length: 1 },
  text: "bytes=1-2", digits: { offset: "8" }, NaN: { offset: NaN }, "no header": new Headers(),
  ...Object.fromEntries(["bytes=2-4", "bytes=7-", "bytes=-2", "bytes=8-99", "bytes=0-1,4-5",
    "bytes=20-", "bytes=4-2", "bytes=-0", "lines=1-2"].map(text => [text, header("range", text)])),
}, async (range, b) => {
  const file = await b.get("digits", { range })
  return [file.size, file.range, await file.text()]
})

const past = new Date(1e12), future = new Date(4e12)

const conditions = () => each({
  none: {}, matches: { etagMatches: ETAG }, "matches not": { etagMatches: "x" },
  any: { etagMatches: "*" }, absent: { etagDoesNotMatch: "*" }, null: null,
  differs: { etagDoesNotMatch: "x" }, "differs not": { etagDoesNotMatch: ETAG },
  quoted: { etagMatches: `"${ETAG}"` }, "null ETag": { etagDoesNotMatch: null },
  before: { uploadedBefore: future }, "not before": { uploadedBefore: past },
  after: { uploadedAfter: past }, "not after": { uploadedAfter: future },
  "no date": { uploadedAfter: "x" }, "number as date": { uploadedAfter: 5 },
  "match beats date": { etagMatches: ETAG, uploadedBefore: past },
  "difference beats date": { etagDoesNotMatch: "x", uploadedAfter: future },
  list: header("if-match", `"a,b", "${ETAG}"`), weak: header("if-match", `W/"${ETAG}"`),
  "weak none": header("if-none-match", `W/"${ETAG}"`), star: header("if-none-match", "*"),
  unquoted: header("if-match", ETAG), unclosed: header("if-none-match", `"a`),
  "empty header": header("if-match", ""),
  modified: header("if-modified-since", future.toUTCString()),
  unmodified: header("if-unmodified-since", future.toUTCString()),
}, async (onlyIf, b) => {
  await b.delete("new")
  return ["body" in await b.get("digits", { onlyIf }),
    await b.put("digits", DIGITS, { onlyIf }) !== null, await b.put("new", "", { onlyIf }) !== null]
})

const lists = {
  async fill(_, { TREE }) {
    const keys = ["a", "a/", "a/1", "a/b/2", "a/b/3", "a0", "b--1", "b/1", "\uffee", "😀"]
    for (const key of keys) await TREE.put(key, key, metadata)
  },
  ...each({
    all: undefined, prefix: { prefix: "a/" }, pages: { limit: 5 }, folders: { delimiter: "/" },
    folder: { prefix: "a/", delimiter: "/" }, "pages of folders": { delimiter: "/", limit: 2 },
    "long delimiter": { prefix: "b", delimiter: "--" }, after: { startAfter: "a0", limit: 3 },
    "after in a folder": { startAfter: "a/1", delimiter: "/" }, nothing: { prefix: "z" },
    zero: { limit: 0 }, negative: { limit: -1 }, "too many": { limit: 1001 },
    "null prefix": { prefix: null }, "null cursor": { cursor: null }, "null limit": { limit: null },
    "numeric prefix": { prefix: 1 }, "empty cursor": { cursor: "", prefix: "b" },
    "bad include": { include: ["x"] },
  }, async (options, _, { TREE }) => {
    const pages = [await TREE.list(options)]
    while (pages.at(-1).truncated) {
      pages.push(await TREE.list({ ...options, cursor: pages.at(-1).cursor }))
    }
    return pages.map(page => `${page.objects.map(file => file.key)} | ${page.delimitedPrefixes}`)
  }),
  shape: (_, { TREE }) => TREE.list({ prefix: "z" }),
  ...each({ bare: undefined, http: ["httpMetadata"], custom: ["customMetadata"] },
    async (include, _, { TREE }) => view((await TREE.list({ include })).objects[0])),
  "no options": async (_, { TREE }) => view((await TREE.list()).objects[0]),
  "headers of a bare entry": async (_, { TREE }) =>
    (await TREE.list({})).objects[0].writeHttpMetadata(new Headers()),
}

async function upload(bucket, ...sizes) {
  const started = await bucket.createMultipartUpload("parts", metadata)
  const parts = sizes.map((size, i) => started.uploadPart(i + 1, pattern(size)))
  return [bucket.resumeMultipartUpload("parts", started.uploadId), await Promise.all(parts)]
}

const large = {
  ...each({ inline: 64 << 10, blob: (64 << 10) + 1, piece: MiB, pieces: 2 * MiB + 5 },
    async (size, b) => {
      const data = pattern(size), sha256 = await digest("SHA-256", data)
      const { etag } = await b.put("large", data, { sha256 })
      await b.put("copy", (await b.get("large")).body)
      return [etag, await md5(await (await b.get("copy")).arrayBuffer())]
    }),
  across: async b => (await b.get("large", { range: { offset: MiB - 2, length: 4 } })).bytes(),
  refused: b => b.put("large", pattern(MiB), { onlyIf: { etagMatches: "x" } }),
  async "own buffer"(b) {
    const reader = (await b.get("large")).body.getReader({ mode: "byob" })
    return [(await reader.read(new Uint8Array(3))).value, await reader.cancel()]
  },
  async "read after delete"(b) {
    const file = await b.get("copy")
    await b.delete("copy")
    return [await md5(await file.bytes()), file.bodyUsed]
  },
  async multipart(b) {
    const [started, parts] = await upload(b, 5 * MiB, 3, 1)
    const file = await started.complete(parts.slice(0, 2))
    return [started.constructor.name, Object.keys(started), Object.keys(parts[0]), view(file),
      await (await b.get("parts", { range: { suffix: 5 } })).bytes(),
      await outcome(() => started.complete(parts)), await started.abort(),
      await outcome(() => started.uploadPart(1, "x"))]
  },
  ...each({
    "small part": (u, parts) => u.complete(parts),
    "wrong ETag": u => u.complete([{ partNumber: 1, etag: "x" }]),
    "part twice": (u, parts) => u.complete([parts[0], parts[0]]),
    "no parts": async u => (await u.complete([])).etag, "no list": u => u.complete(),
    "part 0": u => u.uploadPart(0, "x"), "part 10001": u => u.uploadPart(10001, "x"),
    "complete part 0": u => u.complete([{ partNumber: 0, etag: "x" }]),
    "null part": u => u.uploadPart(1, null),
    "part again": async u => (await u.complete([await u.uploadPart(1, "again")])).size,
    aborted: async (u, parts) => [await u.abort(), await u.abort(),
      await outcome(() => u.complete(parts))],
    "other key": (u, _, b) => b.resumeMultipartUpload("k", u.uploadId).uploadPart(1, "x"),
  }, async (fn, b) => fn(...await upload(b, 1, 2), b)),
  async "unequal parts"(b) {
    const [started, parts] = await upload(b, 5 * MiB, 5 * MiB + 1)
    return started.complete(parts)
  },
  "complete unknown": b => b.resumeMultipartUpload("k", "x").complete([]),
  "abort unknown": b => b.resumeMultipartUpload("k", "x").abort(),
}

const results = {
  put: b => b.put("rpc", DIGITS,
    { httpMetadata: { contentType: "a/b" }, customMetadata: { x: "y" } }),
  head: b => b.head("rpc"),
  list: async b => (await b.list({ prefix: "rpc" })).objects,
  range: b => b.get("rpc", { range: { offset: 2, length: 3 } }),
  unmet: b => b.get("rpc", { onlyIf: { etagMatches: "z" } }),
  checksums: async b => (await b.head("rpc")).checksums,
  large: b => b.get("album"),
  async used(b) {
    const file = await b.get("rpc")
    await file.text()
    return file
  },
  upload: b => b.createMultipartUpload("rpc"),
}
const album = env => env.ALBUM.get(env.ALBUM.idFromName("a"))
const ask = (env, name) => album(env).result(name)

const rpc = {
  ...each({ put: "put", head: "head", unmet: "unmet" },
    async (name, _, env) => view(await ask(env, name))),
  list: async (_, env) => (await ask(env, "list")).map(file => [file.key, file.constructor.name]),
  checksums: async (_, env) => (await ask(env, "checksums")).toJSON(),
  async range(_, env) {
    const file = await ask(env, "range"), headers = new Headers()
    file.writeHttpMetadata(headers)
    return [view(file), [...headers], file.bodyUsed, await file.text(), file.bodyUsed]
  },
  large: async (_, env) => md5(await (await ask(env, "large")).arrayBuffer()),
  copy: async (b, env) => (await b.put("rpc copy", (await ask(env, "large")).body)).etag,
  argument: async (b, env) => album(env).describe(await b.get("rpc")),
  used: (_, env) => thrown(() => ask(env, "used")).then(name => name !== "nothing"),
  upload: (_, env) => thrown(() => ask(env, "upload")),
}

export class Album extends DurableObject {
  constructor(state, env) {
    super(state, env)
    this.bucket = env.FILES
    state.blockConcurrencyWhile(() => this.bucket.put("album", pattern(MiB + 1)))
  }

  result(name) {
    return results[name](this.bucket)
  }

  async describe(file) {
    return [file.key, await file.text()]
  }

  async fetch() {
    return new Response((await this.bucket.get("album")).body)
  }
}

export default {
  async fetch(request, env) {
    const key = new URL(request.url).pathname.slice(1), { headers } = request
    const cases = { files, ranges: ranges(), conditions: conditions(), lists, large, rpc }[key]
    if (cases) return run(cases, env.FILES, env)
    if (key === "album") {
      const response = await env.ALBUM.get(env.ALBUM.idFromName("a")).fetch(request)
      return new Response(await md5(await response.arrayBuffer()))
    }
    if (request.method === "PUT") {
      return new Response((await env.FILES.put(key, request.body, { httpMetadata: headers })).etag)
    }
    const file = await env.FILES.get(key, { range: headers, onlyIf: headers })
    if (!file) return new Response(null, { status: 404 })
    if (!file.body) return new Response(null, { status: 304 })
    const response = new Response(file.body)
    file.writeHttpMetadata(response.headers)
    return response
  },
}
