import { DurableObject } from "cloudflare:workers"
import { avg, count, desc, eq, inArray, like, relations, sql } from "drizzle-orm"
import { drizzle } from "drizzle-orm/durable-sqlite"
import { migrate } from "drizzle-orm/durable-sqlite/migrator"
import { blob, integer, real, sqliteTable, text } from "drizzle-orm/sqlite-core"
import m0000 from "./0000_first.sql"
import m0001 from "./0001_second.sql"

const authors = sqliteTable("authors", {
  id: integer().primaryKey({ autoIncrement: true }),
  name: text().notNull().unique(),
  active: integer({ mode: "boolean" }).notNull().default(true),
  born: integer({ mode: "timestamp_ms" }),
  extra: text({ mode: "json" }),
})
const books = sqliteTable("books", {
  id: integer().primaryKey(),
  author: integer().notNull(),
  title: text().notNull(),
  price: real(),
  cover: blob({ mode: "buffer" }),
  pages: integer().default(100),
})
const schema = {
  authors, books,
  written: relations(authors, ({ many }) => ({ books: many(books) })),
  writer: relations(books, ({ one }) =>
    ({ by: one(authors, { fields: [books.author], references: [authors.id] }) })),
}
const entries = ["first", "second"].map((tag, idx) => ({ idx, tag, when: 17e11 + idx, breakpoints: true }))
const migrations = { journal: { entries }, migrations: { m0000, m0001 } }

export class Library extends DurableObject {
  db = drizzle(this.ctx.storage, { schema })

  constructor(ctx: DurableObjectState, env: unknown) {
    super(ctx, env)
    ctx.blockConcurrencyWhile(() => this.migrate())
  }

  async migrate() {
    await migrate(this.db, migrations)
    return this.db.all(sql`select hash, created_at from __drizzle_migrations`)
  }
  author(name: string) {
    return this.db.insert(authors).values({ name, born: new Date(1e12), extra: { tags: [name] } })
      .returning().get()
  }
  async book(title: string) {
    return await this.db.insert(books)
      .values({ author: 1, title, price: title.length / 2, cover: Buffer.from(title) })
      .returning({ id: books.id, pages: books.pages })
  }
  orphan() { this.db.insert(books).values({ author: 99, title: "lost" }).run() }
  cover() { return this.db.select().from(books).get()!.cover!.toString("hex") }
  upsert(name: string) {
    return this.db.insert(authors).values({ name })
      .onConflictDoUpdate({ target: authors.name, set: { active: false } }).returning().all()
  }
  joined() {
    return this.db.select({ name: authors.name, books: count(books.id), price: avg(books.price) })
      .from(authors).leftJoin(books, eq(books.author, authors.id)).groupBy(authors.id)
      .orderBy(desc(authors.name)).limit(10).offset(0).all()
  }
  async nested() {
    return await this.db.query.authors.findMany({ with: { books: { columns: { cover: false } } } })
  }
  prepared(pattern: string) {
    return this.db.select({ title: books.title }).from(books)
      .where(like(books.title, sql.placeholder("pattern"))).prepare().all({ pattern })
  }
  undone(name: string) {
    this.db.transaction(tx => { tx.insert(authors).values({ name }).run(); tx.rollback() })
  }
  remove() {
    this.db.transaction(tx => tx.delete(authors).where(inArray(authors.id, [1, 7])).run())
    return this.db.select({ left: count() }).from(books).get()
  }
}

export default {
  async fetch(request: Request, env: any) {
    const [, method, arg] = new URL(request.url).pathname.split("/")
    try {
      return Response.json(await env.LIBRARY.getByName("town")[method](arg) ?? null)
    } catch (error: any) {
      return new Response(error.message, { status: 409 })
    }
  },
}
