// The banks of bank_classes_test.go in JavaScript and in D1, and the shelves in KV and R2.
import { DurableObject } from "cloudflare:workers"

/** @typedef {{do: string, table: string, id: number, end: number, value: number}} Step */
/** @typedef {{steps: Step[], sql: string[], careless: boolean}} BankEvent */
/** @typedef {{id: number, value: number}} Entry */

/** @type {(table: string, id: number) => string} */
const entryKey = (table, id) => `${table}/${String(id).padStart(9, "0")}`

/**
 * Runs the steps of an event, without await or transaction.
 * @template T
 * @param {T[]} steps
 * @param {boolean} careless
 * @param {(step: T) => Entry[]} run
 */
function runAll(steps, careless, run) {
  if (!careless) return steps.flatMap(run)
  return steps.flatMap((step) => {
    try {
      return run(step)
    } catch {
      return []
    }
  })
}

export class JSSQL extends DurableObject {
  /** @param {BankEvent} event */
  Run({ sql, careless }) {
    return runAll(sql, careless, (query) => this.ctx.storage.sql.exec(query).toArray())
  }
}

export class JSKeys extends DurableObject {
  /** @param {BankEvent} event */
  Run({ steps, careless }) {
    return runAll(steps, careless, (step) => this.#do(step))
  }

  /** @param {Step} step */
  #do({ do: what, table, id, end, value }) {
    const { kv } = this.ctx.storage
    const key = entryKey(table, id)
    switch (what) {
      case "note":
        id = (kv.get("length") ?? 0) + 1
        kv.put("length", id)
        kv.put(entryKey(table, id), { value })
        return [{ id, value }]
      case "at":
        return [{ id: kv.get("length") ?? 0, value: 0 }]
      case "add":
        value += kv.get(key)?.value ?? 0
        kv.put(key, { filler: "x".repeat(id % 64 === 0 ? 33 << 10 : 900), value })
        return [{ id, value }]
      case "drop":
        this.ctx.storage.delete(key) // a write needs no await
        return []
      default:
        return Array.from(kv.list({ start: key, end: entryKey(table, end) }),
          ([key, { value }]) => ({ id: Number(key.split("/")[1]), value }))
    }
  }
}

/**
 * Serves /CLASS/KEY, /D1/NUMBER, /KV/KEY and /R2/KEY.
 * @param {Request} request
 * @param {any} env
 */
async function serve(request, env) {
  const [, kind, key] = new URL(request.url).pathname.split("/")
  if (kind === "KV" || kind === "R2") return serveShelf(request, env, kind, key)

  const event = await request.json()
  if (kind !== "D1") return Response.json(await env[kind].getByName(key).Run(event))

  const db = env[`D1_${key}`]
  const batch = await db.batch(event.sql.map((query) => db.prepare(query)))
  return Response.json(batch.flatMap(({ results }) => results))
}

/**
 * Answers with an empty body if the key is missing.
 * @param {Request} request
 * @param {any} env
 * @param {"KV" | "R2"} kind
 * @param {string} key
 */
async function serveShelf(request, env, kind, key) {
  const store = env[kind]
  if (request.method === "GET") {
    return new Response(kind === "KV" ? await store.get(key) : await (await store.get(key))?.text())
  }
  await (request.method === "PUT" ? store.put(key, await request.text()) : store.delete(key))
  return new Response()
}

export default {
  /** @type {typeof serve} */
  fetch: (request, env) =>
    serve(request, env).catch((error) => new Response(error.message, { status: 500 })),
}
