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
  `CREATE TABLE tags (user, tag BLOB, name TEXT COLLATE NOCASE CHECK (name LIKE 'a%'), path TEXT,
    PRIMARY KEY (user, tag))`,
  "CREATE INDEX by_name ON tags (name)",
  "CREATE INDEX by_path ON tags (path)",
  "CREATE VIEW named AS SELECT name AS label, name LIKE '%b' AS ends FROM tags",
  "CREATE TABLE hits (n)",
  `CREATE TRIGGER count_hits AFTER INSERT ON hits WHEN x'61' LIKE 'a' BEGIN
    UPDATE hits SET n = (SELECT count(*) FROM tags WHERE name LIKE 'a%'); END`,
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
  compounds: perUser(`json_array((SELECT json_array(1) WHERE id = 1 UNION ALL SELECT json_array(2)),
    (SELECT json_array(title) ${OWN} UNION SELECT json_array(id) FROM posts),
    (SELECT json_array(1) EXCEPT SELECT json_array(id)), (VALUES (json_array(id))),
    (SELECT json_array(1) INTERSECT SELECT json_array(id)),
    (SELECT json_array(title) ${OWN} UNION ALL SELECT '[]' ORDER BY 1))`),
  "by its name": perUser(`json_array((SELECT json_array(title) j ${OWN} AND j = '["b"]'),
    (SELECT json_group_array(title) j ${OWN} HAVING j != '[]'))`),
  "through operators": perUser(`json_array(nullif((SELECT json_group_array(title) ${OWN}), '[]'),
    CAST((SELECT json('[]')) AS TEXT), +(SELECT json('[]')), (SELECT json('[]')) COLLATE NOCASE)`),
  "from a table": perUser(`json_array((SELECT j FROM (SELECT json_array(id) j)),
    (SELECT value FROM json_each('[[1]]')), (SELECT j FROM titles))`),

  "LIKE on blobs": file(`key LIKE 'a%', key GLOB 'a*', files.text LIKE 'A_', any NOT LIKE 'a%',
    NOT any LIKE 'a%', any LIKE 'a\\%' ESCAPE '\\', 'ab' LIKE key`),
  "LIKE on other values": file(`1 + 1 LIKE 2, NULL LIKE 'a', 'a' LIKE NULL, like('a%', path),
    name LIKE 'a%' AND key GLOB'a*'`),
  "LIKE as a name": rows("SELECT hex(like) FROM like WHERE like LIKE 'a'"),
  "an index serves LIKE": plan("files WHERE name LIKE 'a%'"),
  "an index serves GLOB": plan("files WHERE files.path GLOB 'a*'"),
  "a search index serves LIKE": plan("search WHERE body LIKE '%abc%'"),
  async "an index gains a blob"(query) {
    const counts = [], count = async (...args) => counts.push((await query(...args)).length - 1)
    for (const name of ["'ab'", "x'6162'"]) {
      await query(`INSERT INTO tags VALUES (1, hex(random()), ${name}, ${name})`)
      await count("SELECT 1 FROM tags WHERE name LIKE ?", "A%")
      await count("SELECT 1 FROM tags WHERE path GLOB 'a*'")
      await count("SELECT 1 FROM named WHERE label LIKE 'a%' ESCAPE '!' AND ends")
    }
    return counts
  },
  "LIKE in a trigger": async query =>
    (await query("INSERT INTO hits VALUES (0)"), query("SELECT n FROM hits")),
  "blobs later in an index": async query => (
    await query("INSERT INTO tags VALUES (2, x'6162', 'a', 'b')"),
    query("SELECT path FROM tags WHERE user = 2 AND tag GLOB 'a*'")),
  "an index still serves LIKE": plan("files WHERE name LIKE 'b%'"),
}

async function runCases(query) {
  for (const text of SCHEMA) await query(text)
  return run(cases, query)
}

// Programs ask whether a statement has written, and how many rows it has updated or deleted.
function countWrites(sql) {
  const written = text => sql.exec(text).rowsWritten
  sql.exec("CREATE TABLE jobs (id TEXT PRIMARY KEY, due, state); CREATE INDEX by_due ON jobs (due)")
  const insert = "INSERT OR IGNORE INTO jobs VALUES ('a', 1, 0), ('b', 1, 0), ('c', 2, 0)"
  const claim = "UPDATE jobs SET state = 1 WHERE id = 'a' AND state = 0"
  const upsert = `INSERT INTO jobs VALUES ('b', 1, 1)
    ON CONFLICT DO UPDATE SET state = 1 WHERE NOT state`
  const remove = "DELETE FROM jobs WHERE due = 1"
  const later = [insert, claim, claim, upsert, upsert, remove, remove]
  return [written(insert) > 0, ...later.map(written)]
}

export class Room extends DurableObject {
  fetch(request) {
    if (request.url.endsWith("/written")) return run({ countWrites }, this.ctx.storage.sql)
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
      case "/written":
      case "/object": return ROOM.getByName("a").fetch(request)
      case "/d1": return runCases(query)
      default: return run({ "an imported view": rows("SELECT * FROM imported") }, query)
    }
  },
}
