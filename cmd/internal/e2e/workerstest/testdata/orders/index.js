// An application with every kind of store. An order leaves its ID in one store after the other.
import { DurableObject } from "cloudflare:workers"

export class Journal extends DurableObject {
  add(id) { this.ctx.storage.kv.put(String(id), id) }
  list() { return Array.from(this.ctx.storage.kv.list(), ([, id]) => id) }
}

// The three sizes are stored inline, in one part, and in several parts.
const makeContent = id => `${id} `.padEnd(10).repeat(id % 97 ? id % 7 ? 10 : 7000 : 120000)
const insert = (env, table, id) => env.DB.prepare(`INSERT INTO ${table} VALUES (?)`).bind(id)

const steps = {
  file: (env, id) => env.FILES.put(String(id), makeContent(id)),
  note: (env, id) => env.NOTES.put(String(id), makeContent(id)),
  batch: (env, id) => env.DB.batch([insert(env, "debits", id), insert(env, "credits", id)]),
  journal: (env, id) => env.JOURNAL.getByName("all").add(id),
  message: (env, id) => env.JOBS.send(id),
}

const select = async (env, query) => (await env.DB.prepare(query).raw()).flat()

// Lists a bucket or a namespace, and throws unless each entry has its full content.
async function listIntact(store, read) {
  const ids = []
  let cursor
  do {
    const page = await store.list({ cursor, limit: 50 })
    await Promise.all((page.objects ?? page.keys).map(async ({ key, name = key }) => {
      if (await read(name) !== makeContent(name)) throw new Error(`${name} is damaged`)
      ids.push(Number(name))
    }))
    cursor = page.cursor
  } while (cursor)
  return ids
}

const audits = {
  file: env => listIntact(env.FILES, async name => (await env.FILES.get(name)).text()),
  note: env => listIntact(env.NOTES, name => env.NOTES.get(name)),
  batch: env => select(env, "SELECT id FROM debits"),
  credit: env => select(env, "SELECT id FROM credits"),
  journal: env => env.JOURNAL.getByName("all").list(),
  message: env => select(env, "SELECT DISTINCT id FROM deliveries"), // delivery is at least once
}

export default {
  // /order/ID/STEP/STEP… places an order, and /audit/STEP lists the IDs that a step has stored.
  async fetch(request, env) {
    const [, action, subject, ...names] = new URL(request.url).pathname.split("/")
    let name = action
    try {
      if (action === "audit") return Response.json(await audits[subject](env))
      for (name of names) await steps[name](env, Number(subject))
      return new Response("placed")
    } catch (error) {
      return new Response(`${name}: ${error.message}`, { status: 500 })
    }
  },
  queue: ({ messages }, env) => env.DB.batch(messages.map(m => insert(env, "deliveries", m.body))),
}
