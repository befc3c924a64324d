// The twins of engine/rows.go. runtime/border.d.ts describes them.
import { setOwn } from "./frames.js"

/** @param {string[]} columns @param {unknown[][]} rows */
export function nameRows(columns, rows) {
  return rows.map((row) => {
    /** @type {Record<string, unknown>} */
    const named = {}
    for (let i = 0; i < columns.length; i++) setOwn(named, columns[i], row[i])
    return named
  })
}

/** V8 converts the cells as fast as it could look at them. */
export const fitJSON = () => false
