import { DurableObject } from "cloudflare:workers"
import { Client } from "pg"

const direct = "postgres://app:example@127.0.0.1:9432/postgres"

/** @param {string} connectionString */
async function query(connectionString) {
  if (typeof connectionString !== "string") throw new Error("there is no connection string")
  const client = new Client({ connectionString })
  await client.connect()
  const { rows } = await client.query(
    "SELECT $1::text AS word, sum(n)::int AS sum FROM generate_series(1, 100) n", ["é"])
  await client.end()
  return rows
}

export class Ledger extends DurableObject {
  query() { return query(direct) }
}

export default {
  async fetch(request, env) {
    const ways = {
      "/direct": () => query(direct),
      "/hyperdrive": () => query(env.HYPERDRIVE.connectionString),
      "/object": () => env.Ledger.getByName("l").query(),
    }
    try {
      return Response.json(await ways[new URL(request.url).pathname]())
    } catch (error) {
      return new Response(error.message, { status: 500 })
    }
  },
}
