// The Worker of --operations. POST /NAME/SIZE/TIMES prepares an operation once, runs it TIMES
// times, and returns the length of its results. With "check" for TIMES, it runs the operation once,
// and returns a digest of the whole result, which would cost too much to measure.
/* global HTMLRewriter */
import { DurableObject, WorkerEntrypoint, WorkflowEntrypoint, env } from "cloudflare:workers"

/**
 * An Operation takes a size, and returns the work to repeat. The work returns its result. If it
 * writes, it returns a function that reads the result back, which only a check calls.
 * @typedef {(size: number, storage?: any, ctx?: any) => Work | Promise<Work>} Operation
 * @typedef {() => any} Work
 */

const ROW_BYTES = 80 // as JSON
const encoder = new TextEncoder()

/** @param {number} n */
const range = (n) => Array.from({ length: n }, (_, i) => i)
/** @param {number} n */
const makeRows = (n) => range(n).map((id) =>
  ({ id, name: `customer ${id}`, email: `c${id}@example.com`, balance: id * 1.25 }))
/** @param {number} n */
const makeText = (n) => "a café sells tea. ".repeat(Math.ceil(n / 18)).slice(0, n)
/** @param {number} i */
const keyOf = (i) => `key ${String(i).padStart(6, "0")}`
/** @param {string} name */
const stubOf = (name) => env.BENCH.getByName(name)

/** Returns bytes that do not compress, and are the same everywhere. @param {number} n */
function makeBytes(n) {
  const words = new Uint32Array(Math.ceil(n / 4))
  for (let i = 0, x = 1; i < words.length; i++) words[i] = x = Math.imul(x, 1664525) + 1013904223
  return new Uint8Array(words.buffer.slice(0, n))
}

/** @param {unknown} value */
async function digest(value) {
  const isBinary = value instanceof ArrayBuffer || value instanceof Uint8Array
  const bytes = isBinary ? /** @type {BufferSource} */ (value)
    : encoder.encode(JSON.stringify(value))
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).join()
}

/** @param {unknown} stored @param {unknown} written */
async function expectSame(stored, written) {
  if (await digest(await stored) !== await digest(written)) throw new Error("a write is lost")
}

/** @param {any} result */
const lengthOf = (result) =>
  typeof result === "number" ? result : result.byteLength ?? result.length

/** @param {any} result */
const check = async (result) => digest(typeof result === "function" ? await result() : result)

/** @param {number} chunks */
function makeStream(chunks) {
  return new ReadableStream({
    pull(controller) {
      if (chunks-- > 0) controller.enqueue(new Uint8Array(1000).fill(chunks))
      else controller.close()
    },
  })
}

/** Returns the SQL that makes a table like makeRows. @param {string} table @param {number} n */
const makeTable = (table, n) => [
  `CREATE TABLE IF NOT EXISTS ${table} (id INTEGER PRIMARY KEY, name, email, balance)`,
  `WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i + 1 < ${n})
    REPLACE INTO ${table} SELECT i, 'customer ' || i, 'c' || i || '@example.com', i * 1.25 FROM s`,
]

/** Each repetition of these is one call of an object. @type {Record<string, Operation>} */
const inObject = {
  insert(n, storage) {
    const { sql } = storage, rows = makeRows(n)
    sql.exec(makeTable("t", n).join(";"))
    return () => {
      storage.transactionSync(() => {
        sql.exec("DELETE FROM t")
        for (const r of rows) {
          sql.exec("INSERT INTO t VALUES (?, ?, ?, ?)", r.id, r.name, r.email, ++r.balance)
        }
      })
      return () => expectSame(sql.exec("SELECT * FROM t").toArray(), rows)
    }
  },
  update(n, { sql }) {
    sql.exec(makeTable("t", n).join(";"))
    let times = 0
    return () => {
      for (let i = 0; i < n; i++) sql.exec("UPDATE t SET balance = balance + 1 WHERE id = ?", i)
      times++
      return () => sql.exec("SELECT balance - ? AS n FROM t", times).toArray()
    }
  },
  select(n, { sql }) {
    sql.exec(makeTable("t", n).join(";"))
    return () => sql.exec("SELECT * FROM t").toArray()
  },
  getRows(n, storage) {
    storage.kv.put("v", makeRows(n))
    return () => storage.get("v")
  },
  putRows(n, storage) {
    const rows = makeRows(n)
    return async () => {
      rows[0].balance++
      await storage.put("v", rows)
      return () => expectSame(storage.get("v"), rows)
    }
  },
  putBytes(n, storage) {
    const bytes = makeBytes(n)
    return async () => {
      bytes[0]++
      await storage.put("v", bytes)
      return () => expectSame(storage.get("v"), bytes)
    }
  },
  list(n, storage) {
    for (const row of makeRows(n)) storage.kv.put(keyOf(row.id), row)
    return async () => [...await storage.list()]
  },
  facetCall(n, _, ctx) {
    const facet = ctx.facets.get("echo", () => ({ class: ctx.exports.Facet }))
    return () => echoEach(facet, n)
  },
}

/** @param {number} n @param {"create" | "read"} method */
async function callDatabases(n, method) {
  for (let i = 0; i < n; i += 50) {
    await Promise.all(range(50).map((j) => stubOf(`database ${i + j}`)[method](i + j)))
  }
}

/**
 * Calls a stub n times, one call after another.
 * @param {any} stub
 * @param {number} n
 */
async function echoEach(stub, n) {
  let sum = 0
  for (let i = 0; i < n; i++) sum += await stub.echo(i)
  return sum
}

let loads = 0

/** Returns the code of a Worker like Echo, which no cache has seen. */
const makeCode = () => ({
  compatibilityDate: "2026-01-01", mainModule: "main.js", globalOutbound: null,
  modules: { "main.js": `import { WorkerEntrypoint } from "cloudflare:workers"
    export default class Echo${loads++} extends WorkerEntrypoint {
      echo(value) { return value }
    }` },
})

/** @type {Record<string, Operation>} */
const calls = {
  load: (n) => () => env.LOADER.load(makeCode()).getEntrypoint().echo(n),
  loadedCall: (n) => () => echoEach(env.LOADER.get("echo", makeCode).getEntrypoint(), n),
  serviceCall: (n) => () => echoEach(env.SERVICE, n),
  rpcBytes(n) {
    const bytes = makeBytes(n)
    return () => stubOf("echo").echo(bytes)
  },
  rpcRows(n) {
    const rows = makeRows(n)
    return () => stubOf("echo").echo(rows)
  },
  fetchBytes(n) {
    const request = { method: "POST", body: makeBytes(n) }
    return async () => (await stubOf("echo").fetch("http://echo/", request)).arrayBuffer()
  },
  async databases(n) {
    await callDatabases(n, "create")
    return async () => {
      const i = Math.floor(Math.random() * n)
      return await stubOf(`database ${i}`).read() - i
    }
  },
}

/** @type {Record<string, Operation>} */
const webAPIs = {
  pattern(n) {
    const routes = range(n).map((i) => new URLPattern({ pathname: `/r${i}/:id` }))
    let id = 0
    return () => {
      const url = `http://shop.example/r${n - 1}/${id++}`
      return routes.findIndex((route) => route.test(url))
    }
  },
  currency(n) {
    const format = new Intl.NumberFormat("en-US", { style: "currency", currency: "USD" })
    const amounts = range(n).map((i) => 1000.5 + 37 * i)
    return () => amounts.map((amount) => format.format(amount))
  },
  collate(n) {
    const names = range(n).map((i) => `${"aBcDéF"[i % 6]}name ${i * 7919 % n}`)
    return () => names.toSorted((a, b) => a.localeCompare(b))
  },
  parse(n) {
    const text = JSON.stringify(makeRows(Math.ceil(n / ROW_BYTES)))
    return () => JSON.parse(text)
  },
  stringify(n) {
    const rows = makeRows(Math.ceil(n / ROW_BYTES))
    return () => JSON.stringify(rows)
  },
  clone(n) {
    const rows = makeRows(n)
    return () => structuredClone(rows)
  },
  encode(n) {
    const text = makeText(n)
    return () => encoder.encode(text)
  },
  base64(n) {
    const text = makeText(n)
    return () => atob(btoa(text))
  },
  headers(n) {
    const fields = Object.fromEntries(range(n).map((i) => [`X-Field-${i}`, `value ${i}`]))
    return () => [...new Headers(fields)]
  },
  query(n) {
    const query = range(n).map((i) => `field${i}=caf%C3%A9+${i}`).join("&")
    return () => new URLSearchParams(query).toString()
  },
  async form(n) {
    const form = new FormData()
    form.set("title", "a file")
    form.set("file", new Blob([makeBytes(n)]), "file.bin")
    const sent = new Response(form), headers = [...sent.headers], body = await sent.arrayBuffer()
    return async () => {
      const received = await new Response(body, { headers }).formData()
      return /** @type {File} */ (received.get("file")).arrayBuffer()
    }
  },
  rewrite(n) {
    const page = range(n).map((i) => `<p>Item <a href="/items/${i}">${i}</a></p>`).join("")
    const links = { element: (/** @type {Element} */ a) => { a.setAttribute("rel", "next") } }
    return () => new HTMLRewriter().on("a", links).transform(new Response(page)).text()
  },
  read: (n) => async () => {
    let sum = 0
    for await (const chunk of /** @type {any} */ (makeStream(n))) sum += chunk[0]
    return sum
  },
  transform: (n) => () => new Response(makeStream(n).pipeThrough(new TransformStream({
    transform: (chunk, controller) => controller.enqueue(chunk),
  }))).arrayBuffer(),
  gzip(n) {
    const file = new Blob([JSON.stringify(makeRows(Math.ceil(n / ROW_BYTES)))])
    return () => new Response(file.stream().pipeThrough(new CompressionStream("gzip"))
      .pipeThrough(new DecompressionStream("gzip"))).arrayBuffer()
  },
  digest(n) {
    const bytes = makeBytes(n)
    return () => crypto.subtle.digest("SHA-256", bytes)
  },
  async hmac(n) {
    const bytes = makeBytes(n), algorithm = { name: "HMAC", hash: "SHA-256" }
    const key = await crypto.subtle.importKey("raw", makeBytes(32), algorithm, false, ["sign"])
    return () => crypto.subtle.sign("HMAC", key, bytes)
  },
  async encrypt(n) {
    const bytes = makeBytes(n), algorithm = { name: "AES-GCM", iv: makeBytes(12) }
    const key = await crypto.subtle.importKey("raw", makeBytes(32), "AES-GCM", false, ["encrypt"])
    return () => crypto.subtle.encrypt(algorithm, key, bytes)
  },
  async verify(n) {
    const bytes = makeBytes(n), algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }
    const keys = await crypto.subtle.generateKey(algorithm, false, ["sign", "verify"])
    const signature = await crypto.subtle.sign(algorithm, keys.privateKey, bytes)
    return async () =>
      Number(await crypto.subtle.verify(algorithm, keys.publicKey, signature, bytes))
  },
}

/** @param {string} table @param {number} rows */
const fillD1 = (table, rows) =>
  env.DB.batch(makeTable(table, rows).map((query) => env.DB.prepare(query)))

/** @type {Record<string, Operation>} */
const stores = {
  async kvGet(n) {
    await env.KV.put(`get ${n}`, "x".repeat(n))
    return () => env.KV.get(`get ${n}`)
  },
  kvPut(n) {
    const bytes = makeBytes(n)
    return async () => {
      bytes[0]++
      await env.KV.put(`put ${n}`, bytes)
      return () => expectSame(env.KV.get(`put ${n}`, "arrayBuffer"), bytes)
    }
  },
  async kvList(n) {
    const prefix = `list ${n} `
    for (const i of range(n)) await env.KV.put(prefix + keyOf(i), "x", { metadata: { i } })
    return async () => (await env.KV.list({ prefix })).keys
  },
  async r2Get(n) {
    await env.R2.put(`get ${n}`, makeBytes(n))
    return async () => (await env.R2.get(`get ${n}`)).arrayBuffer()
  },
  r2Put(n) {
    const bytes = makeBytes(n)
    return async () => {
      bytes[0]++
      await env.R2.put(`put ${n}`, bytes)
      return async () => expectSame((await env.R2.get(`put ${n}`)).arrayBuffer(), bytes)
    }
  },
  async r2List(n) {
    const prefix = `list ${n} `
    for (const i of range(n)) await env.R2.put(prefix + keyOf(i), `file ${i}`)
    return async () => (await env.R2.list({ prefix })).objects
      .map((/** @type {any} */ { key, size, etag }) => [key, size, etag])
  },
  async d1Query(n) {
    await fillD1(`query${n}`, n)
    return async () => (await env.DB.prepare(`SELECT * FROM query${n}`).all()).results
  },
  async d1Batch(n) {
    await fillD1(`batch${n}`, n)
    const query = `UPDATE batch${n} SET balance = balance + 1 WHERE id = ?`
    let times = 0
    return async () => {
      const update = env.DB.prepare(query)
      await env.DB.batch(range(n).map((id) => update.bind(id)))
      times++
      return () => env.DB.prepare(`SELECT balance - ? FROM batch${n}`).bind(times).raw()
    }
  },
  queueSend(n) {
    const body = { text: "x".repeat(n) }
    return async () => {
      await env.UNREAD.send(body)
      return n
    }
  },
  queueBatch(n) {
    const messages = makeRows(n).map((body) => ({ body }))
    return async () => {
      await env.UNREAD.sendBatch(messages)
      return n
    }
  },
  queueDelivery(n) {
    const messages = makeRows(n).map((body) => ({ body }))
    return async () => {
      await env.JOBS.sendBatch(messages)
      return stubOf("inbox").take(n)
    }
  },
  workflow: (steps) => async () => {
    await env.STEPS.create({ params: { steps } })
    return stubOf("inbox").take(1)
  },
}

export class Steps extends WorkflowEntrypoint {
  /** @param {{ payload: { steps: number } }} event @param {any} step */
  async run({ payload: { steps } }, step) {
    let n = 0
    for (let i = 1; i < steps; i++) n = await step.do(`step ${i}`, async () => n + i)
    await step.do("report", async () => { await stubOf("inbox").put([n]) })
  }
}

export class Echo extends WorkerEntrypoint {
  /** @param {unknown} value */
  echo(value) { return value }
}

export class Facet extends DurableObject {
  /** @param {unknown} value */
  echo(value) { return value }
}

export class Bench extends DurableObject {
  /** @type {Work | undefined} */
  #work
  /** @type {number[]} */
  #inbox = []
  #wake = () => {}

  /** @param {string} name @param {number} size */
  async run(name, size, checks = false) {
    this.#work ??= await inObject[name](size, this.ctx.storage, this.ctx)
    const result = await this.#work()
    return checks ? check(result) : lengthOf(result)
  }

  /** @param {number} n */
  create(n) { this.ctx.storage.sql.exec("CREATE TABLE t (n); INSERT INTO t VALUES (?)", n) }
  read() { return this.ctx.storage.sql.exec("SELECT n FROM t").one().n }

  /** @param {unknown} value */
  echo(value) { return value }
  /** @param {Request} request */
  async fetch(request) { return new Response(await request.arrayBuffer()) }

  // Background work reports to an inbox, because the cost of polling would depend on the machine.
  /** @param {number[]} numbers */
  put(numbers) {
    this.#inbox.push(...numbers)
    this.#wake()
  }
  /** @param {number} count */
  async take(count) {
    while (this.#inbox.length < count) await new Promise((wake) => { this.#wake = () => wake(0) })
    return this.#inbox.splice(0, count)
  }

  // These stand in for the Go classes that a node serves at /v1/objects/.
  /** @param {string} data */
  Echo(data) { return data }
  /** @param {string} data */
  async Write(data) {
    const version = ((await this.ctx.storage.get("state"))?.version ?? 0) + 1
    await this.ctx.storage.put("state", { version, data })
    return version
  }
}

const inWorker = { ...calls, ...webAPIs, ...stores }
/** @type {Record<string, Work>} */
const prepared = {}

/** @param {string} name @param {number} size @param {string} times */
async function repeat(name, size, times) {
  const id = `${name}/${size}`
  if (name in inObject && times === "check") return stubOf(id).run(name, size, true)
  const work = prepared[id] ??= name in inObject ? () => stubOf(id).run(name, size)
    : await inWorker[name](size)
  if (times === "check") return check(await work())
  if (times === "wake") return callDatabases(size, "read")

  let first
  for (let left = Number(times); left > 0; left--) {
    let result = work()
    if (typeof result.then === "function") result = await result
    const length = lengthOf(result)
    if (length !== (first ??= length)) throw new Error(`lengths of ${first} and ${length}`)
  }
  return first
}

export default {
  /** @param {Request} request */
  async fetch(request) {
    const [name, ...path] = request.url.split("/").slice(3)
    if (name === "probe") return new Response()
    if (name === "v1") return Response.json(await stubOf(path[2])[path[3]](await request.json()))
    return new Response(String(await repeat(name, Number(path[0]), path[1])))
  },
  /** @param {{ messages: { body: { id: number } }[] }} batch */
  async queue({ messages }) {
    await stubOf("inbox").put(messages.map(({ body }) => body.id))
  },
}
