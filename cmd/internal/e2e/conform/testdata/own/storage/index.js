import { DurableObject } from "cloudflare:workers"
import { line, outcome, thrown } from "../cases.js"

const letters = { b: 2, a: 1, ab: 3, c: 4, é: 5, "😀": 6, "\uffff": 7 }
const far = 4e12

async function listed(storage, options) {
  await storage.put(letters)
  return [...(await storage.list(options)).values()]
}

const keys = {
  "put and get": async s => [await s.put("a", { b: [1] }), await s.get("a"), await s.get("none")],
  several: async s => [await s.put(letters), await s.get(["c", "none", "a"]), await s.get([])],
  delete: async s => [await s.put(letters), await s.delete("a"), await s.delete("a"),
    await s.delete(["b", "c", "none"])],
  "writes need no await": s => { s.put("a", 1); s.put("a", 2); return s.get("a") },
  "values are copies": async s => {
    const value = [1]
    s.put("a", value)
    value.push(2)
    return [await s.get("a"), await s.get("a") === await s.get("a")]
  },
  "rich values": async s => {
    await s.put("a", [new Map([[1n, new Set([null])]]), new Date(5), new Uint16Array([1]), -0, /a/g,
      new TypeError("kept"), undefined, new (class { x = 1 })()])
    return s.get("a")
  },
  "a number as a key": async s => [await s.put(1, "one"), await s.get("1"), await s.get(1)],
  undefined: s => s.put("a", undefined),
  "undefined among several": async s => [await s.put({ a: undefined, b: 1 }), await s.list()],
  "a function": s => thrown(() => s.put("a", () => {})),
  options: async s => [await s.put("a", 1, { allowUnconfirmed: true, noCache: true }),
    await s.get("a", { allowConcurrency: true }), await s.sync()],
  list: s => listed(s),
  "list a prefix": s => listed(s, { prefix: "a" }),
  "list a range": s => listed(s, { start: "ab", end: "c" }),
  "list after": s => listed(s, { startAfter: "a", limit: 2 }),
  "list in reverse": s => listed(s, { reverse: true, end: "c", limit: 2 }),
  "list a prefix in a range": s => listed(s, { prefix: "a", start: "aa", end: "z" }),
  "list an empty range": s => listed(s, { start: "c", end: "a" }),
  "list with two starts": s => s.list({ start: "a", startAfter: "a" }),
  "list none": s => s.list({ limit: 0 }),
  kv: async s => [s.kv.put("a", [1]), s.kv.get("a"), await s.get("a"), s.kv.get("none"),
    [...s.kv.list({ prefix: "a" })], s.kv.delete("a"), s.kv.delete("a")],
  "kv with undefined": s => [s.kv.put("a", undefined), [...s.kv.list()]],
  deleteAll: async s => {
    s.put("a", 1)
    s.setAlarm(far)
    s.sql.exec("create table t (a)")
    return [await s.deleteAll(), await s.list(), await s.getAlarm(),
      await outcome(() => s.sql.exec("select * from t"))]
  },
  alarm: async s => [await s.getAlarm(), await s.setAlarm(far), await s.getAlarm(),
    await s.setAlarm(new Date(far + 1)), await s.getAlarm(), await s.deleteAlarm(),
    await s.getAlarm()],
  "an alarm at 0": s => s.setAlarm(0),
  "an alarm at no time": s => thrown(() => s.setAlarm(NaN)),
}

const transactions = {
  commit: async s => [await s.transaction(async t => {
    await t.put({ a: 1, b: 2 })
    return [await t.delete("b"), await t.get("a"), await t.list()]
  }), await s.list()],
  exception: async s => [await outcome(() => s.transaction(async t => {
    await t.put("a", 1)
    await s.put("b", 1)
    await t.setAlarm(far)
    throw new RangeError("undo")
  })), await s.list(), await s.getAlarm()],
  rollback: async s => [await s.transaction(async t => {
    await t.put("a", 1)
    t.rollback()
    return outcome(() => t.get("a"))
  }), await s.list()],
  "use after the end": async s => (await s.transaction(async t => t)).get("a"),
  "a timer inside": async s => [await s.transaction(async t => {
    await scheduler.wait(1)
    await t.put("a", 1)
  }), await s.get("a")],
  "two at once": async s => {
    const add = () => s.transaction(async t => t.put("a", (await t.get("a") ?? 0) + 1))
    await Promise.all([add(), add()])
    return s.get("a")
  },
  "SQL inside": async s => {
    s.sql.exec("create table t (a)")
    await outcome(() => s.transaction(async () => {
      s.transactionSync(() => s.sql.exec("insert into t values (1)"))
      throw new Error("undo")
    }))
    return s.sql.exec("select * from t").toArray()
  },
  sync: s => [s.transactionSync(() => { s.kv.put("a", 1); return "result" }), s.kv.get("a")],
  "sync within sync": s => {
    s.sql.exec("create table t (a)")
    s.transactionSync(() => {
      s.sql.exec("insert into t values (1)")
      outcome(() => s.transactionSync(() => {
        s.sql.exec("insert into t values (2)")
        s.kv.put("a", 1)
        throw new Error("undo")
      }))
    })
    return [s.sql.exec("select * from t").toArray(), s.kv.get("a")]
  },
  "sync keeps what is thrown": async s => {
    const mine = { mine: true }
    return await outcome(() => s.transactionSync(() => { throw mine })) === mine
  },
}

const one = (query, ...args) => s => s.sql.exec(query, ...args).one()
const all = query => s => s.sql.exec(query).toArray()
const three = s => s.sql.exec("select column1 a, column2 b from (values (1, 2), (3, 4), (5, 6))")

const sql = {
  values: one("select 1 a, 1.5 b, 'ü' c, x'00ff' d, null e, 9007199254740993 f, x'' g"),
  bound: s => [1, 1.5, "a", null, undefined, true, new ArrayBuffer(1), new Uint8Array([7]), NaN]
    .map(value => [...s.sql.exec("select typeof(?1), ?1", value).raw()][0]),
  "bound objects": s => Promise.all([{}, [1, 2], 5n]
    .map(value => outcome(() => s.sql.exec("select ? a", value).one().a))),
  "a cursor": s => {
    const cursor = three(s)
    return [cursor.columnNames, cursor.next(), cursor.raw().next().value, [...cursor],
      cursor.next()]
  },
  "raw rows": s => three(s).raw().toArray(),
  "two columns of one name": one("select 1 a, 2 a"),
  "one of none": one("select 1 where 0"),
  "one of several": s => three(s).one(),
  "several statements": one("create table t (a); insert into t values (1); select a + ? b from t",
    1),
  "a parameter before the last": one("select ?; select 1", 1),
  "too few parameters": one("select ?, ?", 1),
  "too many parameters": one("select 1", 1),
  "a semicolon and spaces": one("select 1 a;\n  "),
  "no statement": all(""),
  "an unread cursor": s => {
    s.sql.exec("create table t (a); insert into t values (1), (2) returning a")
    return s.sql.exec("select count(*) n from t").one()
  },
  "rows written": s => {
    s.sql.exec("create table t (a)")
    return [s.sql.exec("insert into t values (1), (2)").rowsWritten,
      s.sql.exec("select changes() c, last_insert_rowid() r").one(),
      s.sql.exec("delete from t where a = 9").rowsWritten, s.sql.databaseSize > 0]
  },
  "text in double quotes": all(`create table t (a check (a <> "no")); insert into t values ("yes");
    select "a" from t where a = "yes"`),
  syntax: all("selec 1"),
  "no table": all("select * from none"),
  "no column": all("select none"),
  unique: all("create table t (a unique); insert into t values (1), (1)"),
  "primary key": all("create table t (a text primary key); insert into t values (1), (1)"),
  "not null": all("create table t (a not null); insert into t values (null)"),
  check: all("create table t (a check (a > 1)); insert into t values (1)"),
  "foreign key": all(`create table p (a primary key); create table c (a references p);
    insert into c values (1)`),
  begin: all("begin transaction"),
  savepoint: all("savepoint a"),
  attach: async s => /SQLITE_AUTH$/.test(await outcome(() => s.sql.exec("attach '' as other"))),
  "a trigger": all(`create table t (a); create table u (a);
    create trigger copy after insert on t begin insert into u values (new.a); end;
    insert into t values (4); select * from u`),
  "the schema": all(`create table t (a); create index i on t (a);
    select type, name from sqlite_master where name not like '\\_cf%' escape '\\'`),
  "pragma table_info": all("create table t (a text not null); pragma table_info(t)"),
  "pragma_table_info": all("create table t (a); select name from pragma_table_info('t')"),
  "pragma foreign_keys": all("pragma foreign_keys"),
  "pragma defer_foreign_keys": all("pragma defer_foreign_keys = on"),
  "pragma optimize": all("pragma optimize"),
  json: one("select json_extract('{\"a\":[1]}', '$.a') a, '{\"b\":2}' ->> 'b' b"),
  functions: one("select date(0, 'unixepoch') a, sqrt(4) b, upper('ü') c, unixepoch() > 0 d"),
  "full text": all(`create virtual table f using fts5(a); insert into f values ('red fox'), ('dog');
    select a from f where f match 'fox'`),
  "R*Tree": all(`create virtual table r using rtree(id, low, high); insert into r values (1, 0, 2);
    select id from r where low < 1`),
  recursion: all(`with recursive n(i) as (select 1 union all select i + 1 from n where i < 3)
    select sum(i) over (order by i) s from n`),
}

export class Store extends DurableObject {
  async run(group) {
    const lines = []
    for (const [name, fn] of Object.entries({ keys, transactions, sql }[group])) {
      lines.push(await line(name, () => fn(this.ctx.storage)))
      await this.ctx.storage.deleteAll()
    }
    return lines.join("\n")
  }

  alarm() {}
}

export default {
  async fetch(request, env) {
    const group = request.url.split("/").pop()
    return new Response(await env.STORE.getByName(group).run(group))
  },
}
