// The SQL database of an object. A statement has made all its changes when exec returns. Its rows
// come in batches, as the cursor advances.
import { iterator } from "./entries.js"
import { host } from "./host.js"
import { dispose } from "./language.js"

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
    for (let i = 0; i < args.length; i++) {
      if (typeof args[i] !== "string") args[i] = argument(args[i])
    }
    return new SqlStorageCursor(this.#n, host.sql(this.#n, query, args, turn))
  }

  get databaseSize() {
    const read = (/** @type {string} */ name) =>
      Number(host.sql(this.#n, `PRAGMA ${name}`, [])[1][0][0])
    return (read("page_count") - read("freelist_count")) * read("page_size") +
      host.keyBytes(this.#n)
  }
}

/**
 * Returns an argument as workerd binds it: true is the text "true".
 * @param {any} value
 */
function argument(value) {
  if (value == null || value !== value) return null // SQLite has no NaN
  if (typeof value === "bigint") throw new TypeError("Cannot convert a BigInt value to a number")
  if (typeof value === "number" || value instanceof ArrayBuffer) return value
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  }
  return `${value}`
}

class SqlStorageCursor {
  #context
  #columns
  /** @type {string[] | undefined} the copy of #columns that the code may change */
  #names
  #written
  /** The current batch. */
  #rows
  #at = 0
  /** The number of rows in earlier batches. */
  #earlier = 0
  /** Names the later batches, if there may be any. */
  #rest

  /**
   * @param {number} context
   * @param {ReturnType<typeof host.sql>} result
   */
  constructor(context, result) {
    this.#context = context
    this.#columns = result[0]
    this.#rows = result[1]
    this.#written = result[2]
    this.#rest = result[3] ? host.takeRows(context) : null
  }

  get columnNames() {
    return this.#names ??= [...this.#columns]
  }

  /** As in workerd, a query is one row ahead of its cursor. */
  get rowsRead() {
    if (this.#written > 0) return this.#earlier + this.#rows.length
    const ahead = this.#hasRow() ? 1 : 0
    return this.#earlier + this.#at + ahead
  }

  get rowsWritten() {
    return this.#written
  }

  #hasRow() {
    if (this.#at < this.#rows.length) return true
    if (this.#rest === null) return false

    this.#earlier += this.#rows.length
    this.#rows = [] // the next batch may need its memory
    this.#at = 0
    this.#rows = host.readRows(this.#context, this.#rest)
    if (this.#rows.length === 0) this.#rest = null
    return this.#rest !== null
  }

  #take() {
    const row = this.#rows[this.#at++], columns = this.#columns
    /** @type {Record<string, any>} */
    const named = {}
    for (let i = 0; i < columns.length; i++) named[columns[i]] = row[i]
    return named
  }

  next() {
    const done = this.#at >= this.#rows.length && !this.#hasRow()
    return { done, value: done ? undefined : this.#take() }
  }

  [Symbol.iterator]() {
    return iterator(() => this.next())
  }

  toArray() {
    const all = []
    do {
      while (this.#at < this.#rows.length) all.push(this.#take())
    } while (this.#rest !== null && this.#hasRow())
    return all
  }

  one() {
    const row = this.#at < this.#rows.length || this.#hasRow() ? this.#take() : null
    if (row !== null && !this.#hasRow()) return row

    this.close()
    throw new Error("Expected exactly one result from SQL query, but got " +
      (row ? "multiple results." : "no results."))
  }

  raw() {
    return iterator(() => {
      const done = this.#at >= this.#rows.length && !this.#hasRow()
      return { done, value: done ? undefined : this.#rows[this.#at++] }
    })
  }

  close() {
    if (this.#rest !== null) host.closeRows(this.#context, this.#rest)
    this.#rest = null
    this.#at = this.#rows.length
  }

  [dispose]() {
    this.close()
  }
}
