// The colors, quotes and line breaks of util.inspect.

/** The codes that turn each style on and off. @type {Record<string, number[]>} */
export const colors = Object.assign(Object.create(null), {
  reset: [0, 0], bold: [1, 22], dim: [2, 22], italic: [3, 23], underline: [4, 24], blink: [5, 25],
  inverse: [7, 27], hidden: [8, 28], strikethrough: [9, 29], doubleunderline: [21, 24],
  framed: [51, 54], overlined: [53, 55],
})
"Black Red Green Yellow Blue Magenta Cyan White".split(" ").forEach((name, i) => {
  colors[name.toLowerCase()] = [30 + i, 39]
  colors[`bg${name}`] = [40 + i, 49]
  colors[i > 0 ? `${name.toLowerCase()}Bright` : "gray"] = [90 + i, 39]
  colors[i > 0 ? `bg${name}Bright` : "bgGray"] = [100 + i, 49]
})
for (const [alias, name] of Object.entries({ grey: "gray", blackBright: "gray", bgGrey: "bgGray",
  bgBlackBright: "bgGray", faint: "dim", crossedout: "strikethrough", conceal: "hidden" })) {
  Object.defineProperty(colors, alias, { get: () => colors[name], set(v) { colors[name] = v } })
}

/** @param {string} text @param {number[] | undefined} codes */
export const paint = (text, codes) => codes ? `\x1b[${codes[0]}m${text}\x1b[${codes[1]}m` : text

/* eslint-disable no-control-regex */
const sequences = /\x1b\][^\x07\x1b\x9c]*(\x07|\x1b\\|\x9c)|(\x1b\[|\x9b)[0-?]*[ -/]*[@-~]/g
const unprintable = /[\x00-\x1f\x7f-\x9f\\'\ud800-\udfff]/gu
/* eslint-enable no-control-regex */
const doubleWidth = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60]/g

/** @param {string} text */
export const stripColors = (text) => text.replace(sequences, "")

/** @param {string} text */
const measureWidth = (text) =>
  stripColors(text).replace(doubleWidth, "  ").replace(/\p{Mn}/gu, "").length

/** @param {string} text */
export const escapeText = (text, mark = "'") => text.replace(unprintable, (c) => {
  if (c === "'") return mark === c ? "\\'" : c
  const letter = "ntrbf\\"["\n\t\r\b\f\\".indexOf(c)], hex = c.charCodeAt(0).toString(16)
  if (letter) return `\\${letter}`
  return hex.length > 2 ? `\\u${hex}` : `\\x${hex.toUpperCase().padStart(2, "0")}`
})

/** @param {string} text */
export function quoteText(text) {
  const mark = !text.includes("'") ? "'" : !text.includes('"') ? '"'
    : /`|\${/.test(text) ? "'" : "`"
  return mark + escapeText(text, mark) + mark
}

/** Puts underscores between the thousands. @param {string} number */
export const groupDigits = (number) => /[eIN]/.test(number) ? number : number.split(".")
  .map((part, i) => part.replace(i > 0 ? /\d{3}(?!$)/g : /\d(?=(\d{3})+$)/g, "$&_")).join(".")

/** @typedef {{indent: number, options: Record<string, any>}} Place */

/**
 * Puts short items into rows, so that the whole is about square.
 * @param {string[]} parts @param {any} list @param {Place} place
 */
function arrangeRows(parts, list, { indent, options }) {
  const items = parts.length > (options.maxArrayLength ?? Infinity) ? parts.slice(0, -1) : parts
  const sizes = items.map((item) => measureWidth(item) + 2), room = options.breakLength - indent
  const total = sizes.reduce((a, b) => a + b), widest = sizes.reduce((a, b) => Math.max(a, b))
  if (widest * 3 >= room || (total / widest <= 5 && widest > 8)) return parts
  const biased = Math.max(widest - 3 - Math.sqrt(widest - total / parts.length), 1)
  const columns = Math.min(Math.round(Math.sqrt(2.5 * biased * items.length) / biased),
    Math.floor(room / widest), options.compact * 4, 15)
  if (columns <= 1) return parts
  const widths = Array(columns).fill(0), rows = []
  sizes.forEach((size, i) => { widths[i % columns] = Math.max(widths[i % columns], size) })
  const numbers = parts.every((_, i) => typeof list[i] === "number" || typeof list[i] === "bigint")
  const cells = items.map((item, i) => {
    const padding = " ".repeat(widths[i % columns] - sizes[i])
    return numbers ? `${padding}${item}, ` : `${item}, ${padding}`
  })
  for (let i = 0; i < cells.length; i += columns) {
    rows.push(cells.slice(i, i + columns).join("").trimEnd().slice(0, -1))
  }
  return [...rows, ...parts.slice(items.length)]
}

/**
 * Returns the entries of an object between its brackets, on one line if they fit.
 * @param {string[]} parts @param {Place} place
 * @param {{base: string, open: string, close: string, list?: unknown, height: number}} frame
 *   height counts the levels of objects within the last entry that has any
 */
export function joinParts(parts, place, { base, open, close, list, height }) {
  const { indent, options: { breakLength, colors, compact } } = place
  const newline = `\n${" ".repeat(indent)}`, between = `,${newline}  `
  const fits = (/** @type {number} */ used) => !base.includes("\n") && breakLength >=
    parts.reduce((sum, part) => sum + (colors ? stripColors(part) : part).length + 1, used)
  if (compact === true) {
    const start = base ? `${open} ${base}` : open
    if (fits(0)) return `${start} ${parts.join(", ")} ${close}`
    return `${start}${start.length === 1 ? " " : `${newline}  `}${parts.join(between)} ${close}`
  }
  const start = base ? `${base} ${open}` : open
  const rows = compact >= 1 && list && parts.length > 6 ? arrangeRows(parts, list, place) : parts
  if (compact >= 1 && height < compact && rows === parts &&
    fits(parts.length + indent + open.length + base.length + 10)) {
    const line = parts.join(", ")
    if (!line.includes("\n")) return `${start} ${line} ${close}`
  }
  return `${start}${newline}  ${rows.join(between)}${newline}${close}`
}
