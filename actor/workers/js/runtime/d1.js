// The binding of a D1 database. Its class is in actor/workers/stores/d1.
import { host, unsupported } from "./host.js"

/**
 * @typedef {import("./store.js").Store} Store
 * @typedef {{sql: string, params?: unknown[]}} Statement
 * @typedef {{store: Store, bookmark: string | null}} Session
 * @typedef {{columns?: string[], rows?: any[][], changes?: number, id?: number | bigint,
 *   changed?: boolean, size?: number, ms?: number}} Result
 */

/** Every session reads from the owner, so no bookmark is newer than another. */
const BOOKMARK = "00000000-00000000-00000000-00000000000000000000000000000000"

/** @param {string} kind @param {string} text */
const createError = (kind, text, cause = text) =>
  new Error(`${kind}: ${text}`, { cause: new Error(cause) })

/** A guess, which the database checks. @param {Statement} statement */
const seemsQuery = ({ sql }) => /^\s*select\b/i.test(sql) && !sql.includes(";") ||
  /^\s*(select|with|values|explain|pragma|--|\/\*)/i.test(sql) &&
  !/\b(into|update|delete|create|alter|drop|optimize)\b/i.test(sql)

/**
 * @param {Session} session
 * @param {Statement[]} batch
 * @param {(failure: any) => Error} explain
 * @returns {Promise<Result[]>}
 */
async function runBatch(session, batch, explain = (e) => createError("D1_ERROR", e.message)) {
  for (let reads = batch.every(seemsQuery); ; reads = false) {
    try {
      const { store } = session
      const results = await (reads ? store.read("Query", batch) : store.write("Execute", batch))
      session.bookmark = BOOKMARK
      return results
    } catch (/** @type {any} */ failure) {
      if (failure.code === "writes") continue
      // The properties of a system error say whether to retry.
      throw Object.assign(explain(failure), failure.code ? null : failure)
    }
  }
}

/** @param {any} value */
function convertParameter(value) {
  const type = typeof value
  if (type === "string" || type === "number" || value === null) return value
  if (type === "boolean") return +value
  if (value instanceof ArrayBuffer) return new Uint8Array(value.slice(0))
  // D1 takes the elements of any view for bytes.
  if (ArrayBuffer.isView(value) ||
    Array.isArray(value) && value.every((n) => typeof n === "number" && n >= 0 && n < 256)) {
    return new Uint8Array(/** @type {any} */ (value))
  }
  throw createError("D1_TYPE_ERROR", `Type '${type}' not supported for value '${value}'`)
}

/** D1 sends JSON, which has no NaN, infinity or -0. @param {any} value */
function encodeParameter(value) {
  if (typeof value === "number") return Number.isFinite(value) ? value + 0 : null
  return typeof value === "string" ? /** @type {any} */ (value).toWellFormed() : value
}

/** @param {D1PreparedStatement} prepared @returns {Statement} */
function encodeStatement({ statement, params }) {
  if (typeof statement !== "string") {
    throw createError("D1_ERROR", "cannot run the statement: it has no SQL text; pass a string " +
      "to prepare(), and prepared statements to batch()")
  }
  return { sql: encodeParameter(statement), params: params.map(encodeParameter) }
}

/** What an element of an array takes in the engine, at most. */
const ELEMENT_BYTES = 16

/** The bytes of blobs between two looks at the free memory, and those since the last one. */
const LOOK_BYTES = 16384
let unseenBytes = 0

/**
 * D1 returns a blob as an array of numbers, which takes many times its size. Running out of memory
 * would terminate the isolate with all its requests, so only this query fails.
 * @param {Uint8Array} blob
 */
function expandBlob(blob) {
  if ((unseenBytes += blob.length) >= LOOK_BYTES) {
    unseenBytes = 0
    if (!host.hasRoom(blob.length * ELEMENT_BYTES)) {
      throw createError("D1_ERROR", "cannot return the blobs of the query: each byte takes " +
        `${ELEMENT_BYTES} bytes of the Worker's memory; ` +
        "select fewer rows, or use hex() or substr()")
    }
  }
  // Array.from would grow the array by half at a time.
  return /** @type {any} */ (Array.prototype).toSpliced.call(blob)
}

/** @param {any} value */
function decodeCell(value) {
  switch (typeof value) {
    case "number": return Number.isFinite(value) ? value + 0 : null
    case "bigint": return Number(value)
    case "object": return value && expandBlob(value)
  }
  return value
}

/** @param {any[][]} rows */
const decodeRows = (rows) => host.fitJSON(rows) ? rows : rows.map((row) => row.map(decodeCell))

/** @param {Result} result */
function describeResult(result) {
  const { columns = [], rows = [], changes = 0, id = 0, changed = false, size = 0, ms = 0 } = result
  return {
    success: true,
    meta: {
      served_by: "ringfence", served_by_primary: true, total_attempts: 1,
      timings: { sql_duration_ms: ms }, duration: ms, changes, last_row_id: Number(id),
      changed_db: changed, size_after: size, rows_read: rows.length, rows_written: changes,
    },
    results: host.nameRows(columns, decodeRows(rows)),
  }
}

class D1PreparedStatement {
  #session

  /** @param {Session} session @param {string} statement @param {unknown[]} params */
  constructor(session, statement, params) {
    this.#session = session
    this.statement = statement
    this.params = params
  }

  #send() {
    return runBatch(this.#session, [encodeStatement(this)])
  }

  /** @param {unknown[]} values */
  bind(...values) {
    return new D1PreparedStatement(this.#session, this.statement, values.map(convertParameter))
  }

  /** @param {string} [column] */
  async first(column) {
    const { columns = [], rows } = (await this.#send())[0]
    if (!rows?.length) return null
    const row = host.nameRows(columns, decodeRows([rows[0]]))[0]
    const value = column === undefined ? row : row[column]
    if (value !== undefined) return value
    throw createError("D1_COLUMN_NOTFOUND", `Column not found (${column})`, "Column not found")
  }

  async run() {
    return describeResult((await this.#send())[0])
  }

  async all() {
    return describeResult((await this.#send())[0])
  }

  /** @param {{columnNames?: boolean}} [options] */
  async raw(options) {
    const { columns = [], rows = [] } = (await this.#send())[0]
    const values = decodeRows(rows)
    return options?.columnNames ? [columns, ...values] : values
  }
}

class D1DatabaseSession {
  #session

  /** @param {Session} session */
  constructor(session) {
    this.#session = session
  }

  /** @param {string} sql */
  prepare(sql) {
    return new D1PreparedStatement(this.#session, sql, [])
  }

  /** @param {D1PreparedStatement[]} statements */
  async batch(statements) {
    return (await runBatch(this.#session, statements.map(encodeStatement))).map(describeResult)
  }

  getBookmark() {
    return this.#session.bookmark
  }
}

class D1Database {
  #session

  /** @param {Store} store */
  constructor(store) {
    this.#session = { store, bookmark: null }
  }

  /** @param {string} sql */
  prepare(sql) {
    return new D1PreparedStatement(this.#session, sql, [])
  }

  /** @param {D1PreparedStatement[]} statements */
  batch(statements) {
    return new D1DatabaseSession(this.#session).batch(statements)
  }

  /** Runs each line as a statement. @param {string} text */
  async exec(text) {
    const lines = text.trim().split("\n").map((sql) => ({ sql: encodeParameter(sql) }))
    const results = await runBatch(this.#session, lines, ({ code, message }) => {
      if (!code) return createError("D1_ERROR", message)
      const n = Number(/^statement-(\d+)$/.exec(code)?.[1] ?? 1)
      return createError("D1_EXEC_ERROR", `Error in line ${n}: ${lines[n - 1].sql}: ${message}`)
    })
    return { count: results.length, duration: results.reduce((sum, r) => sum + (r.ms ?? 0), 0) }
  }

  /** @param {string} [start] a constraint or a bookmark */
  withSession(start) {
    const bookmark = start?.trim().replace(/^first-(primary|unconstrained)$/, "") || null
    return new D1DatabaseSession({ store: this.#session.store, bookmark })
  }

  async dump() {
    throw unsupported("D1Database.dump", "use `export --db`")
  }
}

/** @param {Store} store */
export const bind = (store) => new D1Database(store)
