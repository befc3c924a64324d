// The SQL database of an object. A statement has made all its changes when exec returns. Its rows
// come in batches, as the cursor advances.
import { iterator } from "./entries.js"
import { host } from "./host.js"
import { dispose } from "./language.js"

/** @typedef {import("./border.js").Query} Query */
/** @typedef {import("./border.js").QueryResult} QueryResult */

/** Counts the waits that end a callback in workerd, and commit its writes, but end no step here. */
let turn = 1

export const noteTurn = () => { turn = turn % 2 ** 30 + 1 }

export class SqlStorage {
  #n

  /** @param {number} context */
  constructor(context) {
    this.#n = context
  }

  /**
   * @param {string} query
   * @param {any[]} args
   */
  exec(query, ...args) {
    query = `${query}`
    // Most arguments need no conversion, and the engine sees that faster than a loop here.
    if (args.length > 0 && !host.fitJSON([args])) args = args.map(argument)
    return new SqlStorageCursor(this.#n, host.sql(this.#n, query, args, turn))
  }

  get databaseSize() {
    const read = (/** @type {string} */ name) =>
      Number(/** @type {QueryResult} */ (host.sql(this.#n, `PRAGMA ${name}`, []))[1][0][0])
    // In workerd, even an empty database has its first page.
    const pages = Math.max(read("page_count") - read("freelist_count"), 1)
    return pages * read("page_size") + host.keyBytes(this.#n)
  }
}

/**
 * Returns an argument as workerd binds it: true is the text "true".
 * @param {any} value
 */
function argument(value) {
  if (typeof value === "string") return value
  if (value == null || value !== value) return null // SQLite has no NaN
  if (typeof value === "bigint") throw new TypeError("Cannot convert a BigInt value to a number")
  if (typeof value === "number" || value instanceof ArrayBuffer) return value
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  }
  return `${value}`
}

/** Stands for all statements without columns. Nothing changes it. @type {Query} */
const NO_ROWS = { columns: [], rows: [], hasMore: false, at: 0, earlier: 0, named: null }

/** Reports whether a row follows, and reads the next batch if necessary. @param {Query} query */
function hasRow(query) {
  if (query.at < query.rows.length) return true
  if (!query.hasMore) return false

  query.earlier += query.rows.length
  query.rows = [] // the next batch may need its memory
  query.named = null
  query.at = 0
  query.rows = host.readRows(query.context, query.rest)
  return query.hasMore = query.rows.length > 0
}

/** Returns the current batch as objects. @param {Query} query */
function nameBatch(query) {
  const named = query.named = host.nameRows(query.columns, query.rows)
  if (!query.columns.includes("__proto__")) return named

  for (const row of named) { // workerd assigns the cells, so this one goes to the setter
    const cell = row.__proto__
    delete row.__proto__
    row.__proto__ = cell
  }
  return named
}

/** @param {Query} query */
function nextRow(query) {
  const done = query.at >= query.rows.length && !hasRow(query)
  return { done, value: done ? undefined : (query.named ?? nameBatch(query))[query.at++] }
}

/** Returns the rest of the current batch, which has a row. @param {Query} query */
function takeBatch(query) {
  const named = query.named ?? nameBatch(query), { at } = query
  query.at = named.length
  return at === 0 ? named : named.slice(at)
}

/** Every statement pays for each field and private method here, so there are few. */
class SqlStorageCursor {
  #query
  #written

  /**
   * @param {number} context
   * @param {ReturnType<typeof host.sql>} result
   */
  constructor(context, result) {
    if (typeof result === "number") {
      this.#query = NO_ROWS
      this.#written = result
    } else {
      const hasMore = result[3]
      this.#query = { columns: result[0], rows: result[1], hasMore, at: 0, earlier: 0, named: null }
      this.#written = result[2]
      if (hasMore) Object.assign(this.#query, { context, rest: host.takeRows(context) })
    }
  }

  get columnNames() {
    const query = this.#query
    return query === NO_ROWS ? [] : query.names ??= [...query.columns]
  }

  /** As in workerd, a query is one row ahead of its cursor. */
  get rowsRead() {
    const query = this.#query
    if (this.#written > 0) return query.earlier + query.rows.length
    const ahead = hasRow(query) ? 1 : 0
    return query.earlier + query.at + ahead
  }

  get rowsWritten() {
    return this.#written
  }

  next() {
    return nextRow(this.#query)
  }

  [Symbol.iterator]() {
    const query = this.#query
    return iterator(() => nextRow(query))
  }

  toArray() {
    const query = this.#query, first = hasRow(query) ? takeBatch(query) : []
    if (!query.hasMore) return first

    const batches = [first]
    while (hasRow(query)) batches.push(takeBatch(query))
    return batches.flat()
  }

  one() {
    const query = this.#query, rows = hasRow(query) ? takeBatch(query) : []
    if (rows.length === 1 && !hasRow(query)) return rows[0]

    this.close()
    throw new Error("Expected exactly one result from SQL query, but got " +
      (rows.length > 0 ? "multiple results." : "no results."))
  }

  raw() {
    const query = this.#query
    return iterator(() => {
      const done = query.at >= query.rows.length && !hasRow(query)
      return { done, value: done ? undefined : query.rows[query.at++] }
    })
  }

  close() {
    const query = this.#query
    if (query.hasMore) host.closeRows(query.context, query.rest)
    query.hasMore = false
    query.at = query.rows.length
  }

  [dispose]() {
    this.close()
  }
}
