// Statements whose results depend on how SQLite was built, in an object and in D1.
import { DurableObject } from "cloudflare:workers"
import { run } from "../cases.js"

const SCHEMA = [
  "CREATE TABLE users (id INTEGER PRIMARY KEY)",
  "CREATE TABLE posts (id INTEGER PRIMARY KEY, user, title, data)",
  "CREATE TABLE log (entry)",
  `CREATE VIEW titles AS SELECT json_array((SELECT json_group_array(title) FROM posts)) AS j`,
  `CREATE TRIGGER note AFTER INSERT ON users BEGIN
    SELECT 1; INSERT INTO log VALUES (json_array((SELECT json_group_array(id) FROM users))); END`,
  "INSERT INTO users VALUES (1), (2)",
  `INSERT INTO posts VALUES (1, 1, 'a', '{"a":[1],"s":"null","n":10}'), (2, 1, 'b', '{"n":9}')`,
  `CREATE TABLE files (key BLOB PRIMARY KEY, text TEXT, any, name TEXT COLLATE NOCASE UNIQUE,
    path TEXT UNIQUE)`,
  "INSERT INTO files VALUES (x'6162', x'6162', x'6162', 'ab', 'ab')",
  "CREATE TABLE like (like)",
  "INSERT INTO like VALUES (x'61')",
  "CREATE VIRTUAL TABLE search USING fts5(body, tokenize = trigram)",
]

const rows = (text, ...values) => query => query(text, ...values)
const perUser = value => async query => (await query(`SELECT ${value} FROM users`)).slice(1).flat()
const file = values => async query => (await query(`SELECT ${values} FROM files`))[1]
const plan = from => async query => (await query(`EXPLAIN QUERY PLAN SELECT * FROM ${from}`))[1][3]
const OWN = "FROM posts WHERE user = users.id"

const cases = {
  "JSON from a subquery": perUser(`json_object('p', (SELECT json_group_array(title) ${OWN}))`),
  "as Drizzle nests it": perUser(`json_array((SELECT coalesce(json_group_array(json_array(title,
    (SELECT coalesce(json_group_array(json_array(u.id)), json_array()) AS "data" FROM users u
      WHERE u.id = p.user))), json_array()) AS "data" FROM (SELECT * ${OWN} ORDER BY title) p))`),
  "as Kysely nests it": perUser(`json_object('p', (SELECT coalesce(json_group_array(
    json_object('t', agg.title)), '[]') FROM (SELECT * ${OWN}) AS agg))`),
  "with a default": perUser(`json_array(coalesce((SELECT json_array(title) r ${OWN}), 'none'),
    coalesce((SELECT json_extract(data, '$.none') ${OWN}), 'none'))`),
  "in index order": perUser(`json_array((SELECT json_array(id) ${OWN} ORDER BY id DESC))`),
  sorted: perUser(`json_array((SELECT json_array(id) ${OWN} ORDER BY title DESC))`),
  "only JSON is embedded": perUser(`json_array((SELECT json_extract(data, '$.a') ${OWN}),
    (SELECT json_extract(data, '$.s') ${OWN}), (SELECT data -> 'a' ${OWN}),
    (SELECT data ->> 'a' ${OWN}), (SELECT data ${OWN}), (SELECT json('[]')) || '',
    (SELECT json_array_length(data, '$.a') * 1.5 ${OWN}))`),
  "by the result": perUser(`json_array((SELECT json_extract(data, '$.n') n ${OWN} ORDER BY n),
    (SELECT json_extract(data, '$.n') ${OWN} ORDER BY 1))`),
  "labels and paths": perUser(`json_set(json_object((SELECT json_extract('["a"]', '$[0]')), 1),
    (SELECT json_extract('["$.z"]', '$[0]')), (SELECT json_array(id)))`),
  branches: perUser(`json_array(CASE WHEN id = 1 THEN (SELECT json('true'))
    ELSE CASE id WHEN 2 THEN (SELECT json('[]')) END END,
    iif((SELECT json_extract('["1"]', '$[0]')), (SELECT json('{}')), 0))`),
  "other forms": perUser(`json_array(((SELECT (SELECT json('[]')))), (SELECT DISTINCT json('[]')),
    (WITH w AS (SELECT 1 a) SELECT json_array(a) FROM w), (SELECT jsonb_array(2)),
    (SELECT json_valid(title) IS DISTINCT FROM 1 ${OWN}),
    (SELECT json_group_array((SELECT json_array(title)) ORDER BY title DESC) ${OWN}))`),
  "a view": rows("SELECT * FROM titles"),
  "a trigger": rows("SELECT * FROM log"),
  "names and parameters": rows("SELECT json_array(?, (SELECT json_array(?)))", "a", "b"),
  "with LIMIT": rows(`UPDATE log SET entry = json_array((SELECT json_array(?)))
    RETURNING entry LIMIT 1`, "a"),

  "LIKE on blobs": file(`key LIKE 'a%', key GLOB 'a*', files.text LIKE 'A_', any NOT LIKE 'a%',
    NOT any LIKE 'a%', any LIKE 'a\\%' ESCAPE '\\', 'ab' LIKE key`),
  "LIKE on other values": file(`1 + 1 LIKE 2, NULL LIKE 'a', 'a' LIKE NULL, like('a%', path),
    name LIKE 'a%' AND key GLOB'a*'`),
  "LIKE as a name": rows("SELECT hex(like) FROM like WHERE like LIKE 'a'"),
  "an index serves LIKE": plan("files WHERE name LIKE 'a%'"),
  "an index serves GLOB": plan("files WHERE files.path GLOB 'a*'"),
  "a search index serves LIKE": plan("search WHERE body LIKE '%abc%'"),
}

async function runCases(query) {
  for (const text of SCHEMA) await query(text)
  return run(cases, query)
}

export class Room extends DurableObject {
  fetch() {
    return runCases((text, ...values) => {
      const cursor = this.ctx.storage.sql.exec(text, ...values)
      return [cursor.columnNames, ...cursor.raw()]
    })
  }
}

export default {
  async fetch(request, { DB, ROOM }) {
    const query = (text, ...values) => DB.prepare(text).bind(...values).raw({ columnNames: true })
    switch (new URL(request.url).pathname) {
      case "/object": return ROOM.getByName("a").fetch(request)
      case "/d1": return runCases(query)
      default: return run({ "an imported view": rows("SELECT * FROM imported") }, query)
    }
  },
}
