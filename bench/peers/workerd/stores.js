// The Worker of --stores. POST /NAME/COUNT runs an operation COUNT times, one after the other.
const ROWS = 1000, VALUE = "x".repeat(100)

const pickRow = () => Math.floor(Math.random() * ROWS)
/** @param {any} DB */
const increment = DB => DB.prepare("UPDATE items SET n = n + 1 WHERE id = ?").bind(pickRow())
/** @param {{meta: {changes: number}}} result */
const changedOne = ({ meta }) => meta.changes === 1

/**
 * Each operation reports whether its result is correct.
 * @type {Record<string, (env: any) => Promise<boolean>>}
 */
const operations = {
  async fill({ KV, DB }) {
    await DB.exec("CREATE TABLE items (id INTEGER PRIMARY KEY, n INTEGER, value TEXT)")
    const ids = [...Array(ROWS).keys()], insert = DB.prepare("INSERT INTO items VALUES (?, 0, ?)")
    for (const id of ids) await KV.put(`key${id}`, VALUE)
    return (await DB.batch(ids.map(id => insert.bind(id, VALUE)))).every(changedOne)
  },
  get: async ({ KV }) => await KV.get(`key${pickRow()}`) === VALUE,
  put: async ({ KV }) => await KV.put(`key${pickRow()}`, VALUE) === undefined,
  list: async ({ KV }) => (await KV.list({ limit: 100 })).keys.length === 100,
  select: async ({ DB }) =>
    await DB.prepare("SELECT * FROM items WHERE id = ?").bind(pickRow()).first("value") === VALUE,
  update: async ({ DB }) => changedOne(await increment(DB).run()),
  batch: async ({ DB }) =>
    (await DB.batch(Array.from({ length: 10 }, () => increment(DB)))).every(changedOne),
}

export default {
  /** @param {Request} request @param {unknown} env */
  async fetch(request, env) {
    const [, name, count] = new URL(request.url).pathname.split("/")
    for (let i = 0; i < Number(count); i++) {
      if (!await operations[name](env)) throw new Error(`${name} has a wrong result`)
    }
    return new Response()
  },
}
