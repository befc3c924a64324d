import { DurableObject } from "cloudflare:workers"
import { bytes, outcome, run } from "../cases.js"

const cache = caches.default
const FRESH = { "cache-control": "max-age=600" }
const MONDAY = "Mon, 01 Jun 2026 00:00:00 GMT", TUESDAY = "Tue, 02 Jun 2026 00:00:00 GMT"

let keys = 0
const newKey = () => `https://cache.test/${++keys}`
const fresh = (body, headers) => new Response(body, { headers: { ...FRESH, ...headers } })
const read = async (key, from = cache, options) => (await from.match(key, options))?.text()

/** Stores ten digits, and returns the match for a request with the headers asked. */
async function roundTrip(headers, asked = {}, status = 200) {
  const key = newKey()
  await cache.put(key, new Response(status === 204 ? null : "0123456789", { headers, status }))
  return cache.match(new Request(key, { headers: asked }))
}

const isKept = async (headers, status) => !!await roundTrip(headers, {}, status)
const keeps = (...all) => Promise.all(all.map(value => isKept({ "cache-control": value })))

async function answer(asked, ...names) {
  const r = await roundTrip({ ...FRESH, etag: '"a"', "last-modified": MONDAY }, asked)
  return [r.status, await r.text(), ...names.map(name => r.headers.get(name))]
}

const range = value => answer({ range: value }, "content-range", "content-length")
const statuses = (name, ...all) =>
  Promise.all(all.map(async value => (await answer({ [name]: value }))[0]))

const streamOf = (...all) => new ReadableStream({
  pull: controller => all.length > 0 ? controller.enqueue(all.shift()) : controller.close(),
})

const zip = text => new Response(new Response(text).body.pipeThrough(new CompressionStream("gzip")))
  .arrayBuffer()

const cases = {
  classes: () => [String(caches), String(cache), cache === caches.default],
  miss: () => cache.match(newKey()),
  async hit() {
    const r = await roundTrip({ ...FRESH, "x-own": "a" })
    const headers = [...r.headers].map(([name, value]) => name === "date" ? name : [name, value])
    return [r.status, r.statusText, r.url, headers, await r.text()]
  },
  immutable: async () => (await roundTrip(FRESH)).headers.set("a", "b"),
  async "put uses the body at once"() {
    const response = fresh("a"), put = cache.put(newKey(), response)
    return [response.bodyUsed, await put]
  },
  kept: () => keeps("s-maxage=60", "max-age=0, s-maxage=60", "public, max-age=60", 'max-age="60"',
    "max-age=60, must-revalidate", "max-age=99999999999"),
  "not kept": () => keeps("no-store", "private, max-age=60", "no-cache, max-age=60", "max-age=0",
    "max-age=60, s-maxage=0", "max-age=-1", "max-age=x", "max-age=60, no-store"),
  expires: () => Promise.all([new Date(Date.now() + 6e5).toUTCString(), MONDAY.replace("26", "20"),
    "0"].map(expires => isKept({ expires }))),
  "max-age before expires": () => isKept({ ...FRESH, expires: "0" }),
  age: async () => [await isKept({ ...FRESH, age: "600" }),
    Math.floor((await roundTrip({ ...FRESH, age: "100" })).headers.get("age") / 100)],
  "default lifetimes": () => Promise.all([200, 301, 302, 404, 410].map(s => isKept({}, s))),
  "no default lifetime": () => Promise.all([201, 307, 403, 500].map(s => isKept({}, s))),
  statuses: () => Promise.all([301, 404].map(async s => (await roundTrip(FRESH, {}, s)).status)),
  "other statuses": () => Promise.all([204, 429, 500].map(s => isKept(FRESH, s))),
  "CDN-Cache-Control": () => isKept({ ...FRESH, "cdn-cache-control": "no-store" }),
  cookie: () => isKept({ ...FRESH, "set-cookie": "a=b" }),
  async "private cookie"() {
    const r = await roundTrip({ "cache-control": "max-age=60, private=Set-Cookie",
      "set-cookie": "a=b" })
    return [r.headers.get("set-cookie"), await r.text()]
  },
  authorization: () => Promise.all(["max-age=60", "public, max-age=60"].map(async value => {
    const key = new Request(newKey(), { headers: { authorization: "a" } })
    await cache.put(key, fresh("a", { "cache-control": value }))
    return read(key)
  })),
  "the request's Cache-Control": () => answer({ "cache-control": "no-store" }),
  async vary() {
    const key = newKey(), speaking = value => new Request(key, { headers: { language: value } })
    for (const value of ["de", "fr"]) {
      await cache.put(speaking(value), fresh(value, { vary: "Language" }))
    }
    return Promise.all(["de", "fr", "it"].map(value => read(speaking(value))))
  },
  "vary by encoding": async () =>
    !!await roundTrip({ ...FRESH, vary: "Accept-Encoding" }, { "accept-encoding": "br" }),
  ranges: () => Promise.all(["bytes=2-4", "bytes=7-", "bytes=-2", "bytes=8-99"].map(range)),
  "bad ranges": () => Promise.all(["bytes=10-", "bytes=5-2", "bytes=x"].map(range)),
  "a suffix of all": () => range("bytes=-99"),
  async "several ranges"() {
    const [status, text, type] = await answer({ range: "bytes=0-1, 8-9" }, "content-type")
    return [status, `${type} ${text}`.replaceAll(type.split("=")[1], "B")]
  },
  "If-None-Match": () => statuses("if-none-match", '"a"', 'W/"a"', '"b", "a"', "*", '"b"'),
  "If-Modified-Since": () =>
    statuses("if-modified-since", MONDAY, TUESDAY, "Sun, 31 May 2026 00:00:00 GMT", "x"),
  "not modified": () => answer({ "if-none-match": '"a"', range: "bytes=0-1" }, "etag"),
  "another tag of the same date": () =>
    answer({ "if-none-match": '"b"', "if-modified-since": MONDAY }),
  async methods() {
    const key = newKey(), post = new Request(key, { method: "POST" })
    await cache.put(key, fresh("a"))
    return [await read(post), await read(new Request(key, { method: "HEAD" })),
      await read(post, cache, { ignoreMethod: true }), await cache.delete(post),
      await cache.delete(post, { ignoreMethod: true }), await cache.delete(key), await read(key)]
  },
  async keys() {
    const key = newKey()
    await cache.put(new URL(`${key}?a`), fresh("a"))
    await cache.put(new Request(key, { cf: { cacheKey: `${key}/own` } }), fresh("b"))
    return Promise.all([`${key}?a`, `${key}?b`, key, `${key}?a#b`,
      new Request(newKey(), { cf: { cacheKey: `${key}/own` } })].map(other => read(other)))
  },
  async names() {
    const key = newKey()
    await (await caches.open("a")).put(key, fresh("a"))
    await cache.put(key, fresh("default"))
    return Promise.all(["a", "b", "default"].map(async name => read(key, await caches.open(name))))
  },
  replacing: () => Promise.all(["max-age=60", "max-age=0", "no-store"].map(async value => {
    const key = newKey()
    await cache.put(key, fresh("old"))
    await cache.put(key, fresh("new", { "cache-control": value }))
    return read(key)
  })),
  bodies: () => Promise.all([null, "", "grüße", bytes("a"), streamOf(bytes("a"), bytes("b"))]
    .map(async body => {
      const key = newKey()
      await cache.put(key, fresh(body))
      return read(key)
    })),
  async "a large clone"() {
    const key = newKey(), pieces = Array.from("abc", letter => bytes(letter.repeat(1e6)))
    const response = fresh(streamOf(...pieces))
    await cache.put(key, response.clone())
    const part = new Request(key, { headers: { range: "bytes=1999998-2000001" } })
    return [await response.text() === await read(key), await read(part)]
  },
  async "a stream that fails"() {
    const key = newKey(), body = new ReadableStream({ pull: c => c.error(new Error("broken")) })
    return [await outcome(() => cache.put(key, fresh(body))), await read(key)]
  },
  gzip: async () => Promise.all([["text", "automatic"], [await zip("text"), "manual"]]
    .map(async ([body, encodeBody]) => {
      const key = newKey(), headers = { ...FRESH, "content-encoding": "gzip" }
      await cache.put(key, new Response(body, { headers, encodeBody }))
      const r = await cache.match(key)
      return [r.headers.get("content-encoding"), await r.text() === "text"]
    })),
  async "status 304"() {
    const key = newKey()
    await cache.put(key, new Response(null, { status: 304, headers: FRESH }))
    return read(key)
  },
  refusals: () => Promise.all([
    () => cache.put(new Request(newKey(), { method: "POST" }), fresh("")),
    () => cache.put(newKey(), new Response("", { status: 206 })),
    () => cache.put(newKey(), fresh("", { vary: "*" })),
    () => cache.put(newKey(), Response.error()),
    () => cache.put(newKey(), "text"),
    () => cache.match(newKey(), { ignoreSearch: true }),
    () => cache.match(newKey(), { ignoreVary: true }),
    () => cache.match("data:,a"),
  ].map(outcome)),
  "a relative key": () => cache.match("/a"),
  async "an object shares the cache"(env) {
    const key = newKey()
    await cache.put(key, fresh("Worker"))
    return [await env.ROOM.getByName("a").swap(key), await read(key)]
  },
}

export class Room extends DurableObject {
  async swap(key) {
    const old = await read(key)
    this.ctx.storage.kv.put("key", key)
    await cache.put(key, fresh("object"))
    return old
  }
}

export default {
  async fetch(request, env, ctx) {
    if (new URL(request.url).pathname === "/") return run(cases, env)
    const key = "https://cache.test/page", found = await cache.match(key)
    if (found) return new Response(`again ${await found.text()}`)
    const response = fresh("page")
    ctx.waitUntil(cache.put(key, response.clone()))
    return response
  },
}
