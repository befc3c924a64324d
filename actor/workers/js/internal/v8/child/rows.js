// The twins of engine/rows.go. runtime/border.d.ts describes them.

const { defineProperty } = Object
const ORDINARY = { value: null, writable: true, enumerable: true, configurable: true }

/** @param {string[]} columns @param {unknown[][]} rows */
export function nameRows(columns, rows) {
  /** Its copies have each name as their own, so no setter runs, such as that of __proto__. */
  const blank = {}
  for (const name of columns) defineProperty(blank, name, ORDINARY)

  return rows.map((row) => {
    /** @type {Record<string, unknown>} */
    const named = { ...blank }
    for (let i = 0; i < columns.length; i++) named[columns[i]] = row[i]
    return named
  })
}

/** V8 converts the cells as fast as it could look at them. */
export const fitJSON = () => false
