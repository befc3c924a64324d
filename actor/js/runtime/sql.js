// The SQL database of an object. A query has run, and all its rows are read, when exec returns.
import { host } from "./host.js"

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
    const [columns, rows, written] = host.sql(this.#n, `${query}`, args.map(argument))
    return new SqlStorageCursor(columns, rows, written)
  }

  get databaseSize() {
    const read = (/** @type {string} */ name) =>
      Number(host.sql(this.#n, `PRAGMA ${name}`, [])[1][0][0])
    return (read("page_count") - read("freelist_count")) * read("page_size")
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
  #columns
  #rows
  #written
  #at = 0

  /**
   * @param {string[]} columns
   * @param {any[][]} rows
   * @param {number} written
   */
  constructor(columns, rows, written) {
    this.#columns = columns
    this.#rows = rows
    this.#written = written
  }

  get columnNames() {
    return [...this.#columns]
  }

  get rowsRead() {
    return this.#rows.length
  }

  get rowsWritten() {
    return this.#written
  }

  #take() {
    const row = this.#rows[this.#at++], columns = this.#columns
    /** @type {Record<string, any>} */
    const named = {}
    for (let i = 0; i < columns.length; i++) named[columns[i]] = row[i]
    return named
  }

  next() {
    const done = this.#at >= this.#rows.length
    return { done, value: done ? undefined : this.#take() }
  }

  [Symbol.iterator]() {
    return this
  }

  toArray() {
    const all = []
    while (this.#at < this.#rows.length) all.push(this.#take())
    return all
  }

  one() {
    const left = this.#rows.length - this.#at
    if (left === 1) return this.#take()
    this.#at = this.#rows.length
    throw new Error("Expected exactly one result from SQL query, but got " +
      (left > 1 ? "multiple results." : "no results."))
  }

  * raw() {
    while (this.#at < this.#rows.length) yield this.#rows[this.#at++]
  }
}
