import { DurableObject } from "cloudflare:workers"
import { bytes, hex, run } from "../cases.js"

const MiB = 1 << 20, LATER = 2_147_000_000

const streamOf = (...all) => new ReadableStream({
  start(controller) {
    for (const chunk of all) controller.enqueue(chunk)
    controller.close()
  },
})

/** Returns a case that writes a value and reads it back. */
const stored = (make, type, options) => async kv => {
  await kv.put("k", make(), options)
  return options ? kv.getWithMetadata("k", type) : kv.get("k", type)
}

const listed = options => async kv => {
  await kv.put("timed", "", options)
  return (await kv.list({ prefix: "timed" })).keys
}

const names = ({ keys }) => keys.map(key => key.name)

const cases = {
  class: kv => [kv.constructor.name, `${kv}`, Object.keys(kv), JSON.stringify(kv)],
  absent: async kv => [await kv.get("no"), await kv.get("no", "json"),
    await kv.get("no", "stream"), await kv.getWithMetadata("no")],
  results: async kv => [await kv.put("k", "v"), await kv.delete("k"), await kv.delete("k"),
    await kv.get("k")],
  text: stored(() => "grüße\0 🌍"),
  empty: stored(() => ""),
  "empty bytes": stored(() => new Uint8Array(), "arrayBuffer"),
  "byte-order mark": async kv => (await stored(() => "\ufeffa")(kv)).length,
  "invalid text": stored(() => new Uint8Array([97, 255, 98])),
  "lone surrogate": stored(() => "a\ud800", "arrayBuffer"),
  json: stored(() => '{"a":[1]}', { type: "json", cacheTtl: 60 }),
  "invalid json": kv => stored(() => "{", "json")(kv).catch(error => error.name),
  buffer: stored(() => bytes("abc").buffer, "arrayBuffer"),
  view: stored(() => new DataView(bytes("abcd").buffer, 1, 2)),
  stream: stored(() => streamOf(bytes("a"), bytes("b"))),
  body: stored(() => new Response("body").body),
  "stream of text": stored(() => streamOf("a")),
  "failing stream": stored(() => new ReadableStream({ pull: c => c.error(new Error("broke")) })),
  async "locked stream"(kv) {
    const stream = streamOf()
    stream.getReader()
    await kv.put("k", stream)
  },
  "as stream": async kv => new Response(await stored(() => "abc", "stream")(kv)).text(),
  async "changed after put"(kv) {
    const value = bytes("a"), done = kv.put("k", value)
    value[0]++
    await done
    return kv.get("k")
  },
  number: stored(() => 7),
  null: stored(() => null),
  undefined: stored(() => undefined),
  object: stored(() => ({})),
  blob: stored(() => new Blob(["a"])),
  "unknown type": stored(() => "a", "blob"),
  "unknown type of an absent key": kv => kv.get("no", "blob"),
  "null options": stored(() => "a", null, null),
  "short cacheTtl": kv => kv.get("k", { cacheTtl: 1 }),
  async large(kv) {
    const value = new Uint8Array(25 * MiB)
    for (let i = 0; i < value.length; i += 4099) value[i] = i % 251
    await kv.put("k", value)
    return hex(await crypto.subtle.digest("SHA-1", await kv.get("k", "arrayBuffer")))
  },
  "too large together": kv => kv.put("k2", "a").then(() => kv.get(["k", "k2"])).then(m => m.size),
  "too large": stored(() => new Uint8Array(25 * MiB + 1)),
  "too large stream": stored(() => streamOf(new Uint8Array(25 * MiB), bytes("a"))),

  "empty key": kv => kv.get(""),
  dot: kv => kv.put(".", ""),
  dots: kv => kv.delete(".."),
  "longest key": kv => kv.put("é".repeat(256), "a").then(() => kv.get("é".repeat(256))),
  "get a long key": kv => kv.get("é".repeat(257)),
  "put a long key": kv => kv.put("x".repeat(513), ""),
  "delete a long key": kv => kv.delete("x".repeat(513)),
  "number as key": kv => kv.put(1, "one").then(() => kv.get(1)),
  "null as key": kv => kv.put(null, "a").then(() => kv.get(null)),
  "undefined as key": kv => kv.get(undefined),
  "URL as key": kv =>
    kv.put("http://a/?b%20#c", "a").then(() => kv.get(new URL("http://a/?b%20#c"))),
  "get nothing": kv => kv.get(),
  "put no value": kv => kv.put("k"),
  "delete nothing": kv => kv.delete(),
  rejects: kv =>
    Promise.all([kv.get(""), kv.put("", ""), kv.delete("")].map(p => p.catch(() => 1))),

  metadata: stored(() => "1", "json", { metadata: { z: "é<", a: new Date(0), b: undefined } }),
  "metadata is replaced": stored(() => "1", "text", {}),
  "false metadata": listed({ metadata: false }),
  "null metadata": listed({ metadata: null }),
  "longest metadata": kv => kv.put("k", "", { metadata: "x".repeat(1022) }),
  "long metadata": listed({ metadata: "x".repeat(1023) }),
  expiration: listed({ expiration: LATER + 0.5, metadata: 1 }),
  "expiration as text": listed({ expiration: `${LATER}` }),
  "expiration is replaced": listed({ expiration: undefined, expirationTtl: undefined }),
  "past expiration": listed({ expiration: 5 }),
  "zero expiration": listed({ expiration: 0 }),
  "null expiration": listed({ expiration: null }),
  "near expiration": kv => kv.put("k", "", { expiration: Date.now() / 1000 + 50 })
    .catch(error => error.message.replace(/\d{10}/, "*")),
  milliseconds: listed({ expiration: LATER * 1000 }),
  async "TTL wins"(kv) {
    const [{ expiration }] = await listed({ expiration: 5, expirationTtl: 3600 })(kv)
    return Math.round((expiration - Date.now() / 1000) / 600)
  },
  "short TTL": listed({ expirationTtl: 59 }),
  "zero TTL": listed({ expirationTtl: 0 }),
  "NaN TTL": listed({ expirationTtl: NaN }),
  "infinite TTL": listed({ expirationTtl: Infinity }),
  "number as options": listed(60),

  async several(kv) {
    await Promise.all([kv.put("a", "1", { metadata: [1] }), kv.put("b", "{}"), kv.put("c", "{")])
    return kv.get(["b", "no", "a", "b"])
  },
  "several with metadata": kv => kv.getWithMetadata(["a", "b", "no"], "json"),
  "several numbers": kv => kv.get(["1"]),
  "several without json": kv => kv.get(["a", "c"], "json"),
  "several as bytes": kv => kv.get(["a"], "arrayBuffer"),
  "no keys": kv => kv.get([]),
  "too many keys": kv => kv.get(Array(101).fill("a")),
  "several with an empty key": kv => kv.get(["a", ""]),
  "several with a dot": kv => kv.get(["."]),
  "several with a long key": kv => kv.get(["x".repeat(513)]),

  async order(kv) {
    for (const key of ["🌍", "\uffee", "b", "B", "10", "9", "%", ""]) await kv.put(`l/${key}`, "")
    return [names(await kv.list({ prefix: "l/" })), names(await kv.list({ prefix: "l/%" }))]
  },
  async pages(kv) {
    const first = await kv.list({ prefix: "l/", limit: 4, cursor: null })
    await kv.delete(first.keys[3].name)
    return [first, await kv.list({ prefix: "l/", limit: 4, cursor: first.cursor })]
  },
  "empty list": (_, env) => env.OTHER.list(),
  "null prefix": async kv => names(await kv.list({ prefix: null, cursor: "", limit: "1" })),
  "no limit": async kv => [(await kv.list({ limit: 0 })).list_complete,
    (await kv.list({ limit: -1 })).list_complete, (await kv.list(null)).list_complete],
  "high limit": kv => kv.list({ limit: 1001 }),
  "long prefix": kv => kv.list({ prefix: "x".repeat(513) }),
  "text as options": kv => kv.list("l/"),
  "invalid cursor": kv => kv.list({ prefix: "b", cursor: "!" }),

  shared: async (_, env) => [await env.SAME.get("a"), await env.OTHER.get("a")],
  "in a constructor": (_, env) => env.READER.getByName("a").read(),
}

export class Reader extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env)
    ctx.blockConcurrencyWhile(async () => {
      await env.KV.put("started", "yes")
      this.started = await env.KV.get("started")
    })
  }

  read() {
    return this.started
  }
}

export default { fetch: (request, env) => run(cases, env.KV, env) }
