import { DurableObject } from "cloudflare:workers"
import { outcome, run, thrown } from "../cases.js"

export class Clerk extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env)
    ctx.blockConcurrencyWhile(async () => {
      this.row = await env.DB.prepare("INSERT INTO log VALUES ('clerk') RETURNING *").first()
    })
  }

  read() {
    return this.row
  }
}

const brief = ({ success, results, meta }) =>
  [success, results, meta.changes, meta.last_row_id, meta.changed_db]
const batch = async (db, ...texts) =>
  (await db.batch(texts.map(text => db.prepare(text)))).map(r => [r.results, r.meta.changes])
const echo = (db, ...values) =>
  Promise.all(values.map(async v => (await db.prepare("SELECT ?1, typeof(?1)").bind(v).raw())[0]))
const sql = (text, ...values) => async db => brief(await db.prepare(text).bind(...values).run())

const cases = {
  migrations: db => db.prepare("SELECT id, name, length(applied_at) FROM d1_migrations").raw(),
  "bad file": db => db.prepare("SELECT * FROM log").raw(),
  classes: db => [db, db.prepare(""), db.withSession()].map(v => v.constructor.name),
  statement: db => db.prepare("SELECT ?").bind(1).bind(true, "a"),
  insert: sql("INSERT INTO users (name, age) VALUES (?, ?), (?, ?)", "ada", 36, "bob", null),
  select: sql("SELECT * FROM users"),
  "last row ID": db => db.prepare("SELECT last_insert_rowid(), changes()").raw(),
  "no change": sql("UPDATE users SET age = 1 WHERE id = 9"),
  ignored: sql("INSERT OR IGNORE INTO users (name) VALUES ('ada')"),
  trigger: sql("INSERT INTO orders (user) VALUES (2) RETURNING *"),
  cascade: sql("WITH gone AS (SELECT 2) DELETE FROM users WHERE id IN gone"),
  create: sql("CREATE TABLE IF NOT EXISTS t (v TEXT)"),
  "create again": sql("CREATE TABLE IF NOT EXISTS t (v TEXT)"),
  "number in text": sql("INSERT INTO t VALUES (?) RETURNING v", 7),
  several: sql("SELECT 1; INSERT INTO t VALUES ('a'); SELECT count(*) + ? AS n FROM t;", 1),
  async keys(db) {
    const result = await db.prepare("SELECT 1").all()
    return [Object.keys(result), Object.entries(result.meta).map(([k, v]) => `${k} ${typeof v}`)]
  },
  first: db => Promise.all([1, 9].flatMap(id => [undefined, "name", "none"].map(column =>
    db.prepare("SELECT name, NULL AS none FROM users WHERE id = ?").bind(id).first(column)))),
  raw: db => Promise.all(["SELECT 1 a, 2 a", "SELECT 1 a WHERE 0", "DELETE FROM t WHERE 0"]
    .map(text => db.prepare(text).raw({ columnNames: true }))),
  columns: db => db.prepare('SELECT 1 a, 2 a, 3 __proto__, "text", 1 + 1').first(),
  numbers: db => echo(db, 1, 1.5, -0, NaN, Infinity, 2 ** 60, true, false, null),
  texts: db => echo(db, "", "é😀", "a\0b"),
  blobs: db => echo(db, [1, 255], new Uint8Array([1, 2, 3]).subarray(1), new ArrayBuffer(2),
    new Uint16Array([258]), new Uint8Array(0)),
  cells: db => db.prepare("SELECT 9007199254740993, 9e999, x'', CAST(x'61ff' AS TEXT)").raw(),
  parameters: db => Promise.all(["?2, ?1", "$2, $1", ":a, @b, :a"]
    .map(list => db.prepare(`SELECT ${list}`).bind("x", "y").raw())),
  limit: db => db.prepare("SELECT value FROM json_each(?) LIMIT ? OFFSET ?")
    .bind("[1,2,3]", 1, 1).raw(),
  batch: db => batch(db, "DELETE FROM t", "-- nothing", "SELECT count(*) n FROM t"),
  rollback: async db => [await thrown(() => batch(db, "INSERT INTO t VALUES (1)", "nonsense")),
    await batch(db, "SELECT * FROM t")],
  deferred: db => batch(db, "PRAGMA defer_foreign_keys = on", "INSERT INTO orders VALUES (5, 'a')",
    "INSERT INTO users (id, name) VALUES (5, 'eve')"),
  pragmas: db => batch(db, "PRAGMA table_info(t)", "PRAGMA foreign_keys", "PRAGMA quick_check"),
  search: async db => (await batch(db, "CREATE VIRTUAL TABLE f USING fts5(v)",
    "INSERT INTO f VALUES ('green tea')", "SELECT * FROM f('tea')"))[2],
  async exec(db) {
    const { count, duration } = await db.exec("\nDELETE FROM t;\n\n-- a\nSELECT 1; SELECT 2\n")
    return [count, typeof duration]
  },
  async session(db) {
    const session = db.withSession("first-primary"), before = session.getBookmark()
    const rows = await batch(session, "SELECT 1"), bookmark = session.getBookmark()
    return [before, rows, typeof bookmark, db.withSession(bookmark).getBookmark() === bookmark]
  },
  "other database": (_, env) => env.OTHER.prepare("SELECT * FROM users").all(),
  object: (_, { CLERK }) => CLERK.get(CLERK.idFromName("a")).read(),
}

const errors = {
  syntax: sql("SELEC 1"),
  column: sql("SELECT nothing_here FROM users"),
  unique: sql("INSERT INTO users (name) VALUES ('ada')"),
  "not null": sql("INSERT INTO users (name) VALUES (NULL)"),
  check: sql("UPDATE users SET age = 0"),
  mismatch: sql("UPDATE users SET id = 'a'"),
  "foreign key": sql("INSERT INTO orders (user) VALUES (77)"),
  "keys off": db => batch(db, "PRAGMA foreign_keys = OFF", "INSERT INTO orders (user) VALUES (77)"),
  JSON: sql("SELECT json('{')"),
  "too few": sql("SELECT ?"),
  "too many": sql("SELECT ?", 1, 2),
  early: sql("SELECT ?; SELECT 1", 1),
  empty: sql(" -- nothing"),
  semicolon: sql(";"),
  "empty batch": db => db.batch([]),
  begin: sql("BEGIN"),
  "refused pragma": sql("PRAGMA journal_mode = WAL"),
  types: db => Promise.all([undefined, 1n, {}, ["a"], [256]].map(v => outcome(() => echo(db, v)))),
  "no column": db => db.prepare("SELECT 1").first("a"),
  async cause(db) {
    const error = await outcome(() => batch(db, "SELECT * FROM nowhere"))
    return [Object.keys(error), error.cause]
  },
  "exec, broken line": db => db.exec("CREATE TABLE u (\n v)"),
  "exec, second line": db => db.exec("INSERT INTO t VALUES (1)\nSELECT * FROM nowhere"),
  "exec is atomic": db => batch(db, "SELECT * FROM t"),
  deferred: async db => [await thrown(() => batch(db, "PRAGMA defer_foreign_keys = on",
    "INSERT INTO orders (user) VALUES (77)")), await batch(db, "SELECT user FROM orders")],
}

export default {
  fetch: (request, env) => run(request.url.endsWith("/errors") ? errors : cases, env.DB, env),
}
