import { DurableObject } from "cloudflare:workers"
import { outcome, run } from "../cases.js"

// Each result has 4 MB, and so several batches.
const ALL = "SELECT n, bytes FROM parts ORDER BY n"

function sum(rows, between = () => {}) {
  let total = 0
  for (const { n, bytes } of rows) {
    total += n + bytes.byteLength
    between(n)
  }
  return total
}

const cases = {
  "row by row": ({ sql }) => sum(sql.exec(ALL)),
  "at once": ({ sql }) => [sql.exec(ALL).toArray().length, [...sql.exec(ALL).raw()].length],
  rowsRead({ sql }) {
    const cursor = sql.exec(ALL), seen = [cursor.rowsRead]
    sum(cursor, n => n % 11 === 0 && seen.push(cursor.rowsRead))
    return [...seen, cursor.rowsRead]
  },
  one: ({ sql }) => sql.exec(ALL).one(),
  "two cursors"({ sql }) {
    const other = sql.exec(`${ALL} DESC`)
    let total = 0
    return [sum(sql.exec(ALL), n => total += n * other.next().value.n), total]
  },
  "writes between rows": ({ sql }) => [
    sum(sql.exec(ALL), n => sql.exec("INSERT INTO notes VALUES (?)", n)),
    sql.exec("SELECT count(*) n FROM notes").one().n],
  "rollbacks between rows": storage => sum(storage.sql.exec(ALL), () => {
    try {
      storage.transactionSync(() => {
        storage.sql.exec("DELETE FROM notes")
        throw new Error("undo")
      })
    } catch {
      // The cursor continues.
    }
  }),
  async "across awaits"(storage) {
    let total = 0
    for (const { n } of storage.sql.exec(ALL)) {
      await storage.put("n", n)
      await scheduler.wait(1)
      total += n
    }
    return total
  },
  async "an endless query"({ sql }) {
    const cursor = sql.exec(
      "WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s) SELECT n FROM s")
    return [cursor.next().value, await outcome(() => cursor.one())]
  },
  "a change of a later row"({ sql }) {
    const cursor = sql.exec("SELECT n FROM notes")
    cursor.next()
    sql.exec("UPDATE notes SET n = 0 WHERE n = 40")
    return cursor.toArray().at(-1)
  },
  returning: ({ sql }) => sum(sql.exec("UPDATE parts SET n = n RETURNING n, bytes")),
  "deleting each row": ({ sql }) => [
    sum(sql.exec(ALL), n => sql.exec("DELETE FROM parts WHERE n = ?", n)),
    sql.exec(ALL).toArray()],
}

export class Room extends DurableObject {
  fetch() {
    const { storage } = this.ctx
    storage.sql.exec("CREATE TABLE parts (n INTEGER PRIMARY KEY, bytes); CREATE TABLE notes (n)")
    for (let n = 1; n <= 40; n++) {
      storage.sql.exec("INSERT INTO parts VALUES (?, ?)", n, new Uint8Array(1e5))
    }
    return run(cases, storage)
  }
}

export default { fetch: (request, env) => env.ROOM.getByName("a").fetch(request) }
