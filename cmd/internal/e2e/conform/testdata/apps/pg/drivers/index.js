// Asks PostgreSQL through two drivers whether their connections have TLS.
import { DurableObject } from "cloudflare:workers"
import { Client } from "pg"
import postgres from "postgres"

const HAS_TLS = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"

/** @param {any} options */
async function askPG(options, query = HAS_TLS) {
  const client = new Client(options).on("error", () => {})
  await client.connect()
  const { rows } = await client.query(query)
  await client.end()
  return rows.length === 1 ? Object.values(rows[0])[0] : rows.length
}

/** @param {string} url */
async function askPostgres(url) {
  const sql = postgres(url, { max: 1 }), [{ ssl }] = await sql.unsafe(HAS_TLS)
  await sql.end()
  return ssl
}

export class Clerk extends DurableObject {
  /** Inserts rows for as long as it can. @param {string} connectionString */
  async begin(connectionString) {
    const client = new Client({ connectionString }).on("error", () => {})
    await client.connect()
    setInterval(() => client.query("INSERT INTO marks DEFAULT VALUES").catch(() => {}), 200)
  }
}

export default {
  /** @param {Request} request @param {any} env */
  async fetch(request, env) {
    const { pathname, search } = new URL(request.url), url = search.slice(1)
    /** @type {Record<string, () => Promise<unknown>>} */
    const ways = {
      "/pg": () => askPG(url || env.DB.connectionString),
      "/postgres": () => askPostgres(url || env.DB.connectionString),
      "/parts": () => askPG({ ...env.DB, connectionString: undefined }),
      "/rows": () => askPG(url, "SELECT repeat('x', 1000) FROM generate_series(1, 20000)"),
      "/log": async () => console.log("the password is", env.DB.password),
      async "/clerks"() {
        await askPG(url, "CREATE TABLE marks (at timestamptz DEFAULT clock_timestamp())")
        for (let i = 0; i < 24; i++) await env.Clerk.getByName(`${i}`).begin(url)
      },
    }
    return new Response(await Promise.resolve().then(ways[pathname]).then(String, String))
  },
}
