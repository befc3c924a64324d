import { DurableObject } from "cloudflare:workers"
import { count, eq, relations, sql } from "drizzle-orm"
import { drizzle as openD1 } from "drizzle-orm/d1"
import { drizzle as openStorage } from "drizzle-orm/durable-sqlite"
import { migrate } from "drizzle-orm/durable-sqlite/migrator"
import { blob, integer, sqliteTable, text } from "drizzle-orm/sqlite-core"
import m0000 from "./0000.sql"

const authors = sqliteTable("authors", {
  id: integer().primaryKey(),
  name: text(),
  active: integer({ mode: "boolean" }),
  born: integer({ mode: "timestamp_ms" }),
  tags: text({ mode: "json" }),
  photo: blob({ mode: "buffer" }),
})
const books = sqliteTable("books", { id: integer().primaryKey(), author: integer(), title: text() })
const schema = {
  authors,
  books,
  ofAuthors: relations(authors, ({ many }) => ({ books: many(books) })),
  ofBooks: relations(books, ({ one }) =>
    ({ by: one(authors, { fields: [books.author], references: [authors.id] }) })),
}

/** @type {Record<string, (db: any) => unknown>} */
const queries = {
  insert: db => db.insert(authors).values({
    name: "a", active: true, born: new Date(1e12), tags: ["x"], photo: Buffer.from([0, 255]),
  }).returning(),
  many: db => db.insert(books)
    .values([{ id: 7, author: 1, title: "one" }, { id: 8, author: 1, title: "two" }]).returning(),
  join: db => db.select({ a: authors.id, b: books.id }).from(authors)
    .leftJoin(books, eq(books.author, authors.id)),
  relational: db =>
    db.query.authors.findMany({ columns: { name: true }, with: { books: { limit: 5 } } }),
  upsert: db => db.insert(books).values({ id: 7 })
    .onConflictDoUpdate({ target: books.id, set: { title: sql`title || ${1}` } }).returning(),
  unique: db => db.insert(authors).values({ name: "a" }).returning(),
  foreign: db => db.insert(books).values({ author: 99 }).returning(),
  rollback(db) {
    if (db.batch) return db.batch([db.delete(books), db.insert(authors).values({ name: "a" })])
    return db.transaction(tx => {
      tx.delete(books).run()
      tx.rollback()
    })
  },
  count: db => db.select({ n: count() }).from(books),
  async cascade(db) {
    await db.delete(authors)
    return db.$count(books)
  },
}

/**
 * @param {string} name
 * @param {unknown} db
 */
async function runQuery(name, db) {
  try {
    return JSON.stringify(await queries[name](db))
  } catch (error) {
    return (error.cause ?? error).message
  }
}

const journal = { entries: [{ idx: 0, when: 1, tag: "0000", breakpoints: true }] }

export class Shelf extends DurableObject {
  db = openStorage(this.ctx.storage, { schema })
  ready = this.ctx.blockConcurrencyWhile(() => migrate(this.db, { journal, migrations: { m0000 } }))

  run(name) { return runQuery(name, this.db) }
}

export default {
  async fetch(request, env) {
    const [, where, name] = new URL(request.url).pathname.split("/")
    if (where === "d1") return new Response(await runQuery(name, openD1(env.DB, { schema })))
    if (where === "object") return new Response(await env.Shelf.getByName("s").run(name))
    await env.DB.batch(m0000.split("--> statement-breakpoint").map(part => env.DB.prepare(part)))
    return Response.json(Object.keys(queries))
  },
}
