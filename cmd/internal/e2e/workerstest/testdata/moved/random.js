// Seeded values and tables, and descriptions of them that share no code with dump.js.

export function newRandom(seed) {
  const next = () => (seed = Math.imul(seed ^ seed >>> 15, 0x2c1b3c6d) + 0x297a2d39 >>> 0) / 2 ** 32
  const below = (n) => Math.floor(next() * n)
  const pick = (list) => list[below(list.length)]
  const some = (most, make) => Array.from({ length: below(most + 1) }, (_, i) => make(i))
  const bytes = (n) => Uint8Array.from({ length: n }, () => below(256))
  const real = () => pick([() => new Float64Array(bytes(8).buffer)[0], () => next() * 1000,
    () => below(9) - 4, () => pick([-0, 5e-324, 2 ** 53, 2 ** 63, 1.7976931348623157e308, 0.1])])()
  const pieces = ["a", "B", "é", "😀", "'", "\"", "\\n", "\n", "\r\n", "\0", "\ufeff", " ", "$", "%",
    ";", "--", "COMMIT;", "BEGIN TRANSACTION;", " END ", "__proto__", "word "]
  const text = () => some(6, () => pick(pieces)).join("")
  return { below, pick, some, bytes, real, text }
}

export function makeValue({ below, pick, some, bytes, real, text }) {
  const made = [], buffers = []
  const keep = (value) => (made.push(value), value)
  const string = () => text() + pick(["", "", "\ud83d", "\ude00x"])
  const buffer = () => buffers.length && below(2) ? pick(buffers)
    : buffers[buffers.push(bytes(8 * (1 + below(3))).buffer) - 1]
  const fill = (on, depth) => {
    some(3, () => Object.defineProperty(on, string(),
      { value: value(depth), enumerable: true, writable: true, configurable: true }))
    return on
  }
  const leaves = [() => null, () => undefined, () => !below(2), string, real,
    () => pick([NaN, Infinity, -Infinity]), () => BigInt(below(99) - 50) ** 21n,
    () => keep(new Date(pick([NaN, 8.64e15, -8.64e15, -1, below(2e12)]))),
    () => keep(new RegExp(pick(["a+/", "", "\\d"]), pick(["", "gi", "suy"]))),
    () => keep(Object(pick([real(), string(), false, 7n]))), buffer, () => keep(bytes(below(9))),
    () => keep(new (pick([Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array,
      Uint32Array, Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView]))(
      buffer(), pick([0, 8]))),
    () => made.length ? pick(made) : 0]
  const branches = [(depth) => fill(keep({}), depth),
    (depth) => {
      const list = keep([])
      some(4, () => list.push(value(depth)))
      if (!below(3)) list[list.length + 2] = value(depth)
      return below(4) ? list : Object.assign(list, { named: value(depth) })
    },
    (depth) => {
      const map = keep(new Map())
      some(3, () => map.set(value(depth), value(depth)))
      return map
    },
    (depth) => {
      const set = keep(new Set())
      some(3, () => set.add(value(depth)))
      return set
    },
    () => {
      const Type = pick([Error, TypeError, RangeError, SyntaxError, URIError])
      return keep(new Type(text(), below(2) ? { cause: { why: text() } } : undefined))
    },
    () => Array.from({ length: below(8) ? 2 : 150 }).reduce((inner) => [inner], 1)]
  const value = (depth) => depth > 0 && below(3) ? pick(branches)(depth - 1) : pick(leaves)()
  return value(4)
}

export function describeValue(root) {
  const seen = new Map()
  const units = (text) => Array.from({ length: text.length }, (_, i) => text.charCodeAt(i))
  return (function show(v) {
    if (typeof v === "string") return `"${units(v)}"`
    if (typeof v !== "object" || v === null) return `${typeof v}:${Object.is(v, -0) ? "-0" : v}`
    if (seen.has(v)) return `@${seen.get(v)}`
    seen.set(v, seen.size)
    const type = Object.prototype.toString.call(v).slice(8, -1)
    const parts = v instanceof Error ? [v.constructor.name, v.name, v.message, v.stack, v.cause]
      : v instanceof ArrayBuffer ? new Uint8Array(v)
      : ArrayBuffer.isView(v) ? [v.byteOffset, v.byteLength, v.buffer]
      : v instanceof RegExp ? [v.source, v.flags]
      : v instanceof Map ? [...v].flat() : v instanceof Set ? v
      : type === "Array" || type === "Object" ? [type === "Array" && v.length,
        ...Object.entries(v).flat()] : [v.valueOf()]
    return `${type}(${Array.from(parts, show)})`
  })(root)
}

const quote = (name) => `"${name.replaceAll('"', '""')}"`
const hex = (bytes) => bytes.toHex()

/** Returns statements, each with its parameters. */
export function makeTables({ below, pick, some, bytes, real, text }) {
  const all = [], run = (sql, ...params) => all.push([sql, params])
  const cell = (params, isKey) => pick([
    () => isKey ? "0" : "NULL", () => `${BigInt.asIntN(64, BigInt(below(2 ** 32)) ** 2n)}`,
    () => `${below(40)}`, () => pick(["9223372036854775807", "-9223372036854775808", "9e999"]),
    () => `x'${hex(bytes(below(9)))}'`, () => `CAST(x'${hex(bytes(below(5)))}' AS TEXT)`,
    () => `CAST(x'${hex(new TextEncoder().encode(text()))}' AS TEXT)`,
    () => params.length < 90 ? (params.push(real() || 0.5), "?") : "-0.0", () => "-0.0",
  ])()

  for (let n = 0, count = 1 + below(11); n < count; n++) {
    const table = quote(pick(["t", "Order", "a b", "q\"é"]) + n)
    const width = below(12) ? 2 + below(4) : 98
    const names = Array.from({ length: width }, (_, i) =>
      quote(i === 2 ? pick(["rowid", "_rowid_", "c2"]) : pick(["c", "select ", "1"]) + i))
    const columns = names.map((name) => `${name} ${pick(["", "TEXT", "INTEGER", "REAL", "BLOB",
      "NUMERIC", "TEXT COLLATE NOCASE"])}`)
    const shape = below(4), [a, b] = names
    if (shape === 1) columns.push("id INTEGER PRIMARY KEY AUTOINCREMENT")
    if (below(2)) columns.push(`made AS (typeof(${a})) ${pick(["STORED", "VIRTUAL"])}`)
    if (shape > 1) columns.push(`PRIMARY KEY (${b} ${pick(["", "DESC", "COLLATE BINARY"])}, ${a})`)
    run(`CREATE TABLE ${table} (${columns})${shape === 3 ? " WITHOUT ROWID" : ""}`)
    some(width > 9 ? 3 : 80, () => {
      const params = [], values = names.map((_, i) => cell(params, i < 2))
      run(`INSERT OR IGNORE INTO ${table} (${names}) VALUES (${values})`, ...params)
    })
    if (shape !== 3) run(`DELETE FROM ${table} WHERE oid % 3 = ${below(3)}`)
    if (below(2)) run(`CREATE INDEX i${n} ON ${table} (${b}) WHERE ${a} NOT NULL`)
    if (below(2)) run(`CREATE VIEW v${n} AS SELECT ${a} FROM ${table}`)
  }

  run("CREATE TABLE keys (k PRIMARY KEY) WITHOUT ROWID")
  run("INSERT INTO keys VALUES (hex(randomblob(30000))), (randomblob(60000))")
  run("CREATE TABLE users (id INTEGER PRIMARY KEY)")
  run("CREATE TABLE posts (id INTEGER PRIMARY KEY, user REFERENCES users, body TEXT, file)")
  run(`CREATE VIRTUAL TABLE search USING fts5 (body${pick(["", ", content = ''",
    ", content = posts, content_rowid = id", ", tokenize = porter"])})`)
  run(`CREATE TRIGGER added AFTER INSERT ON posts BEGIN
    INSERT INTO search (rowid, body) VALUES (new.id, new.body); END`)
  run("INSERT INTO users VALUES (1)")
  some(40, (i) => run("INSERT INTO posts (user, body) VALUES (1, ?)",
    `word w${i % 3} ${below(99)}`))
  run(`INSERT INTO posts (user, body, file) VALUES (1, 'word', randomblob(${pick([1, 60000,
    1_900_000])}))`)
  return all
}

/** ask runs a query, and returns its rows as lists. */
export async function describeTables(ask) {
  const schema = (await ask(
    "SELECT type, name, sql FROM sqlite_master WHERE sql NOT NULL ORDER BY 2"))
    .filter(([, name]) => !/^(_cf_|_ringfence|__miniflare|search_|sqlite_stat)/.test(name))
  const out = [schema.filter(([, name]) => name !== "sqlite_sequence")]
  for (const [type, name, sql] of schema) {
    if (name === "search") {
      out.push(await ask("SELECT rowid FROM search('word w1') ORDER BY 1"))
    } else if (name === "sqlite_sequence") {
      out.push(await ask("SELECT * FROM sqlite_sequence ORDER BY 1"))
    } else if (type === "table") {
      const columns = (await ask(`PRAGMA table_xinfo(${quote(name)})`)).map((c) => quote(c[1]))
      for (const c of sql.endsWith("WITHOUT ROWID") ? columns : ["oid", ...columns]) {
        out.push(name, c, await ask(`SELECT typeof(${c}) AS a, length(CAST(${c} AS BLOB)) > 0 AS b,
          iif(typeof(${c}) = 'real', iif(abs(${c}) = 9e999, 'inf', ${c}),
            hex(substr(CAST(${c} AS BLOB), 1, 99)) || hex(substr(CAST(${c} AS BLOB), 899990, 99)) ||
            hex(substr(CAST(${c} AS BLOB), -99))) AS c,
          iif(typeof(${c}) = 'real', atan2(${c}, -1) < 0, 0) AS d FROM ${quote(name)} NOT INDEXED`))
      }
    }
  }
  return out.filter((part) => part.length).map((part) => JSON.stringify(part)).join("\n")
}
