// The application that the tests of `move` fill and read. A path is a job and its arguments.
import { DurableObject } from "cloudflare:workers"
import { dumpObject, keepName, serveDump } from "./dump.js"
import { describeTables, describeValue, makeTables, makeValue, newRandom } from "./random.js"

export class Counter extends DurableObject {
  dump(ask) { return dumpObject(this.ctx, ask) }

  constructor(ctx, env) {
    super(ctx, env)
    keepName(ctx, env)
  }

  async put(key, value) { await this.ctx.storage.put(key, value) }
  async get(key) { return `${await this.ctx.storage.get(key)}` }
  async keys() {
    const { storage } = this.ctx, options = { limit: 2 }
    const lists = [await storage.list(options), await storage.transaction((t) => t.list(options))]
    return `${new Set(lists.map((list) => `${[...list.keys()]}`)).values().toArray()}`
  }

  async putHalves() {
    for (let i = 0; i < 40; i++) await this.put(`t:${String.fromCharCode(0xd800 + i)}`, i)
  }

  async clear() { await this.ctx.storage.deleteAll() }
  async ring(at) { await this.ctx.storage.setAlarm(+at) }
  async alarm() { await this.put("rings", (await this.ctx.storage.get("rings") ?? 0) + 1) }
  async restart() { this.ctx.abort() }

  async fillValues(seed, count) {
    const random = newRandom(+seed)
    for (let i = 0; i < count; i++) await this.put(i + random.text(), makeValue(random) ?? null)
  }

  async describeValues() {
    const all = [...await this.ctx.storage.list()]
    return all.map(([key, value]) => `${JSON.stringify(key)} ${describeValue(value)}`).join("\n")
  }
}

export class Box extends Counter {
  async dump(ask) {
    if (await this.ctx.storage.get("broken") === "yes") throw new Error("this box is broken")
    return super.dump(ask)
  }

  sql(query) { return JSON.stringify([...this.ctx.storage.sql.exec(query).raw()]) }

  // It hides the name, as if the use were in a library.
  useFacet() { Reflect.get(this.ctx, "facets").get("inner", () => ({})) }

  fillTables(seed) {
    const { sql } = this.ctx.storage
    for (const [text, params] of makeTables(newRandom(+seed))) sql.exec(text, ...params)
  }

  describeTables() { return describeTables((query) => [...this.ctx.storage.sql.exec(query).raw()]) }
}

const range = (from, count) => Array.from({ length: +count }, (_, i) => +from + i)

const jobs = {
  name: (env, binding, name, method, ...args) => env[binding].getByName(name)[method](...args),
  id: (env, binding, id, method, ...args) =>
    env[binding].get(env[binding].idFromString(id))[method](...args),
  idOf: (env, binding, name) => env[binding].idFromName(name),
  unique: (env, binding) => env[binding].newUniqueId(),

  async sql(env, binding, query) { return JSON.stringify(await env[binding].prepare(query).raw()) },
  async fillTables(env, binding, seed) {
    const db = env[binding]
    await db.batch(makeTables(newRandom(+seed)).map(([sql, all]) => db.prepare(sql).bind(...all)))
    await db.batch(["PRAGMA defer_foreign_keys = on", "INSERT INTO posts (user) VALUES (9)",
      "PRAGMA defer_foreign_keys = off"].map((sql) => db.prepare(sql)))
  },
  describeTables: (env, binding) => describeTables((query) => env[binding].prepare(query).raw()),

  putKey: ({ KV }, key, value) => KV.put(key, value),
  getKey: ({ KV }, key) => KV.get(key),
  deleteKey: ({ KV }, key) => KV.delete(key),
  putFile: ({ FILES }, key, text) => FILES.put(key, text).then(() => {}),
  getFile: async ({ FILES }, key) => (await FILES.get(key))?.text() ?? null,
  deleteFile: ({ FILES }, key) => FILES.delete(key),

  async fillStores({ KV, FILES }, seed) {
    const { below, pick, bytes, text } = newRandom(+seed)
    const body = () => bytes(pick([0, 1, 99, 40_000, 70_000]))
    for (const key of ["../../up", "a", "a/b", "dir/", "e\u0301", "\u00e9", "/root", "%2e"]) {
      await KV.put(key, body(), pick([{}, { metadata: { [text()]: [text(), 1.5] } },
        { expiration: 2e9 + below(99) }]))
      const content = body()
      await FILES.put(key, content, pick([{}, { customMetadata: { z: "é\n", a: "" },
        sha256: await crypto.subtle.digest("SHA-256", content),
        httpMetadata: { contentType: "image/png", cacheExpiry: new Date(2e12) } }]))
    }
    const upload = await FILES.createMultipartUpload("parts")
    await upload.complete([await upload.uploadPart(1, new Uint8Array(5 << 20).fill(7)),
      await upload.uploadPart(2, "end")])
  },
  async describeStores({ KV, FILES }) {
    const sum = async (bytes) => new Uint8Array(await crypto.subtle.digest("SHA-1", bytes)).toHex()
    const lines = []
    for (const { name, metadata, expiration } of (await KV.list()).keys) {
      lines.push([name, metadata, expiration, await sum(await KV.get(name, "arrayBuffer"))])
    }
    for (const { key } of (await FILES.list()).objects) {
      const f = await FILES.get(key)
      lines.push([f.key, f.etag, f.uploaded, Object.entries(f.httpMetadata).sort(),
        f.customMetadata, Object.entries(f.checksums.toJSON()).sort(),
        await sum(await f.arrayBuffer())])
    }
    return lines.map((line) => JSON.stringify(line)).sort().join("\n")
  },

  async manyObjects({ BOX }, from, count) {
    return (await Promise.all(range(from, count).map(async (i) => {
      const box = BOX.getByName(`box ${i}`)
      await box.put("n", `${i}`)
      if (i % 10 === 0) await box.sql(`CREATE TABLE t (n); INSERT INTO t VALUES (${i})`)
      if (i % 100 === 0) await box.ring(4e12)
      return box.id
    }))).join("\n")
  },
  async manyKeys({ KV }, from, count) {
    await Promise.all(range(from, count).map((i) => KV.put(`key ${i}`, `value ${i}`,
      { metadata: { i } })))
  },
  async manyFiles({ FILES }, from, count) {
    await Promise.all(range(from, count).map((i) => FILES.put(`file ${i}`,
      `${i} `.repeat(i % 500 ? 400 : 2_000_000), { customMetadata: { i } })))
  },
}

export default {
  async fetch(request, env) {
    if (new URL(request.url).pathname === "/dump") return serveDump(request, env)
    const [job, ...args] = JSON.parse(new URL(request.url).searchParams.get("job"))
    try {
      return new Response(`${await jobs[job](env, ...args)}`)
    } catch (error) {
      return new Response(`${error.stack}`, { status: 500 })
    }
  },
}
