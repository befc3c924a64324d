// Values as text, in the format of Node's util.inspect, which the original's console has too.
import { host } from "./host.js"

const WIDTH = 80, ITEMS = 100, TEXT = 10_000
/** How many values one call shows. The other limits alone would allow a million. */
const VALUES = 10_000

const { getOwnPropertyDescriptor, getPrototypeOf } = Object
const custom = Symbol.for("nodejs.util.inspect.custom")
/** @type {Record<string, string>} */
const escapes = { "\n": "\\n", "\t": "\\t", "\r": "\\r", "\b": "\\b", "\f": "\\f", "\\": "\\\\" }

/**
 * @typedef {object} Walk
 * @property {number} depth how many levels of objects are shown below the first
 * @property {object[]} open the objects that are being shown, from the outside in
 * @property {object[]} circular those that contain themselves
 * @property {number} indent
 * @property {number} last the level of the object that was begun last
 * @property {number} left how many more values may be shown
 */

/**
 * Returns a value as people read it. It never throws.
 * @param {unknown} value
 * @param {{depth?: number | null}} [options]
 */
export function inspect(value, options) {
  const depth = options?.depth === null ? 100 : Math.min(options?.depth ?? 2, 100)
  return show(value, { depth, open: [], circular: [], indent: 0, last: 0, left: VALUES })
}

/** @param {any} value @param {Walk} w @returns {string} */
function show(value, w) {
  if (--w.left < 0) return "..."
  if (typeof value === "string") return showText(value, w)
  if (typeof value === "bigint") return `${value}n`
  if (Object(value) !== value) return Object.is(value, -0) ? "-0" : String(value)
  if (w.open.includes(value)) {
    if (!w.circular.includes(value)) w.circular.push(value)
    return `[Circular *${w.circular.indexOf(value) + 1}]`
  }
  const level = w.open.length, { indent } = w
  try {
    return showObject(value, w)
  } catch { // a proxy, a getter, or the prototype of a built-in class
    return "[object that cannot be shown]"
  } finally {
    w.open.length = level
    w.indent = indent
  }
}

/** @param {string} text */
function quote(text) {
  const mark = ["'", '"', "`"].find((m) => !text.includes(m)) ?? "'"
  // eslint-disable-next-line no-control-regex
  return mark + text.replace(/[\x00-\x1f\x7f-\x9f\\'\ud800-\udfff]/gu, (c) => {
    if (c === "'") return mark === c ? "\\'" : c
    const hex = c.charCodeAt(0).toString(16).toUpperCase()
    return escapes[c] ?? (hex.length > 2 ? `\\u${hex}` : `\\x${hex.padStart(2, "0")}`)
  }) + mark
}

/** @param {number} n @param {string} what */
const count = (n, what) => `${n} ${what}${n === 1 ? "" : "s"}`

/** @param {string} text @param {Walk} w */
function showText(text, w) {
  const more = text.length > TEXT ? `... ${count(text.length - TEXT, "more character")}` : ""
  text = text.slice(0, TEXT)
  w.left -= text.length >> 6
  const long = text.length > 16 && text.length > WIDTH - w.indent - 4
  const lines = long ? text.match(/[^\n]*\n|[^\n]+/g) ?? [] : [text]
  return lines.map(quote).join(` +\n${" ".repeat(w.indent + 2)}`) + more
}

/** @param {any} value @returns {string | null} */
function className(value) {
  for (let at = getPrototypeOf(value); at !== null; at = getPrototypeOf(at)) {
    if (at === Promise.prototype) return "Promise" // on V8, its constructor is a getter
    const name = getOwnPropertyDescriptor(at, "constructor")?.value?.name
    if (name) return String(name)
  }
  return null
}

/** @param {any} value @param {Walk} w */
function showObject(value, w) {
  const level = w.open.length, type = className(value)
  const own = getOwnPropertyDescriptor(value, "constructor")?.value?.prototype === value
  if (!own && custom in value && typeof value[custom] === "function") {
    const options = { depth: w.depth - level, stylize: String }
    const shown = value[custom](options.depth, options, inspect)
    if (typeof shown === "string") return shown.replaceAll("\n", `\n${" ".repeat(w.indent)}`)
    if (shown !== value) return show(shown, w)
  }
  const { name = "", base = "", list = false, size = 0, items, more = [] } =
    describe(value, type, w)
  /** @type {(string | symbol)[]} */
  let names = ArrayBuffer.isView(value) || value instanceof String || size > VALUES ? [] :
    Reflect.ownKeys(value).filter((n) => getOwnPropertyDescriptor(value, n)?.enumerable)
  if (list) names = names.filter((n) => typeof n === "symbol" || !/^(0|[1-9]\d*)$/.test(n))
  if (value instanceof Error) {
    names = names.filter((n) => n !== "stack" &&
      !((n === "name" || n === "message") && base.includes(value[n])))
  }
  names.push(...more.filter((n) => !names.includes(n)))
  const [open, close] = list ? [`${name}[`, "]"] : [`${name}{`, "}"]
  if (size === 0 && names.length === 0) return base || open + close
  if (level > w.depth) return type ? `[${type}]` : "[Object: null prototype]"

  w.open.push(value)
  w.last = level
  w.indent += 2
  let parts = items?.() ?? []
  for (const n of names) if (w.left >= 0) parts.push(showProperty(value, n, more.includes(n), w))
  w.indent -= 2
  const number = w.circular.indexOf(value) + 1, entries = parts.length
  const start = (number ? `<ref *${number}> ` : "") + (base ? `${base} ` : "") + open
  if (list && entries > 6 && names.length === 0) parts = inColumns(parts, value, w)
  const length = parts.reduce((sum, part) => sum + part.length + 2, start.length + w.indent + 10)
  if (w.last - level < 3 && parts.length === entries && length <= WIDTH) {
    const line = `${start} ${parts.join(", ")} ${close}`
    if (!line.includes("\n")) return line
  }
  const newline = `\n${" ".repeat(w.indent)}`
  return `${start}${newline}  ${parts.join(`,${newline}  `)}${newline}${close}`
}

/**
 * Says what an object shows besides its enumerable properties: a name before its brackets, or a
 * base that may stand without them; its items; and more properties.
 * @param {any} value @param {string | null} type @param {Walk} w
 * @returns {{name?: string, base?: string, list?: boolean, size?: number, items?: () => string[],
 *   more?: (string | symbol)[]}}
 */
function describe(value, type, w) {
  if (Array.isArray(value) || (ArrayBuffer.isView(value) && !(value instanceof DataView))) {
    const size = /** @type {any} */ (value).length
    const name = type === "Array" ? "" : `${type}(${size}) `
    return { name, list: true, size, items: () => showItems(value, w) }
  }
  if (value instanceof Map || value instanceof Set) {
    const { size } = value
    return { name: `${type}(${size}) `, size, items: () => showEntries(value, size, w) }
  }
  if (value instanceof Error) {
    const more = ["cause", "errors"].filter((n) => Object.hasOwn(value, n))
    return { base: showError(value, type, w), more }
  }
  if (typeof value === "function") return { base: showFunction(value, type) }
  if (value instanceof RegExp) return { base: String(value) }
  if (value instanceof Date) return { base: isNaN(+value) ? "Invalid Date" : value.toISOString() }
  if (value instanceof ArrayBuffer) {
    const size = value.byteLength
    const rest = size > ITEMS ? ` ... ${count(size - ITEMS, "more byte")}` : ""
    const hex = Array.from(new Uint8Array(value.slice(0, ITEMS)),
      (byte) => (256 + byte).toString(16).slice(1))
    const items = () => [`[Uint8Contents]: <${hex.join(" ")}${rest}>`, `byteLength: ${size}`]
    return { name: `${type} `, size: 1, items }
  }
  if ([Number, String, Boolean, BigInt, Symbol].some((box) => value instanceof box)) {
    return { base: `[${type}: ${show(value.valueOf(), w)}]` }
  }
  if (value instanceof WeakMap || value instanceof WeakSet) {
    return { name: `${type} `, size: 1, items: () => ["<items unknown>"] }
  }
  if (type === null) return { name: "[Object: null prototype] " }
  const listed = getOwnPropertyDescriptor(value, Symbol.toStringTag)?.enumerable
  const tag = Symbol.toStringTag in value && !listed ? value[Symbol.toStringTag] : ""
  const tagged = typeof tag === "string" && tag && tag !== type ? `[${tag}] ` : ""
  const name = type === "Object" && !tagged ? "" : `${type} ${tagged}`
  if (type === "Object" || Reflect.get(globalThis, type) !== value.constructor) return { name }
  // The runtime's own classes have their state in private fields.
  if (type === "Headers" || type === "URLSearchParams" || type === "FormData") {
    const size = [...value].length
    return { name: `${type}(${size}) `, size, items: () => showEntries(value, size, w) }
  }
  const getters = []
  for (let at = getPrototypeOf(value); at && at !== Object.prototype; at = getPrototypeOf(at)) {
    const names = Object.getOwnPropertyNames(at)
    getters.push(...names.filter((n) => getOwnPropertyDescriptor(at, n)?.get))
  }
  return { name, more: getters }
}

/** @param {any} on @param {string | symbol} name @param {boolean} read @param {Walk} w */
function showProperty(on, name, read, w) {
  const d = getOwnPropertyDescriptor(on, name)
  let label = String(name)
  if (d?.enumerable === false) label = `[${label}]`
  else if (typeof name === "string" && !/^[a-zA-Z_]\w*$/.test(name)) label = quote(name)
  if (read || !d || "value" in d) return `${label}: ${show(on[name], w)}`
  return `${label}: [${d.get && d.set ? "Getter/Setter" : d.get ? "Getter" : "Setter"}]`
}

/** @param {any} list @param {Walk} w */
function showItems(list, w) {
  const parts = []
  let i = 0, present
  while (i < list.length && parts.length < ITEMS && w.left >= 0) {
    if (i in list) {
      parts.push(show(list[i++], w))
    } else {
      present ??= Object.keys(list).map(Number)
      const next = present.find((index) => index > i) ?? list.length
      parts.push(`<${count(next - i, "empty item")}>`)
      i = next
    }
  }
  if (i < list.length) parts.push(`... ${count(list.length - i, "more item")}`)
  return parts
}

/** @param {Iterable<any>} entries @param {number} size @param {Walk} w */
function showEntries(entries, size, w) {
  const parts = []
  for (const e of entries) {
    if (parts.length === ITEMS || w.left < 0) break
    parts.push(entries instanceof Set ? show(e, w) : `${show(e[0], w)} => ${show(e[1], w)}`)
  }
  if (parts.length < size) parts.push(`... ${count(size - parts.length, "more item")}`)
  return parts
}

/** @param {any} error @param {string | null} type @param {Walk} w */
function showError(error, type, w) {
  const name = error.name === "Error" && type?.endsWith("Error") ? type : String(error.name)
  const head = error.message ? `${name}: ${error.message}` : name
  const frames = typeof error.stack === "string" ? error.stack.match(/^ +at .*$/gm) : null
  const stack = frames ? host.mapStack(frames.join("\n")).trimEnd() : ""
  return (stack ? `${head}\n${stack}` : `[${head}]`).replaceAll("\n", `\n${" ".repeat(w.indent)}`)
}

/** @param {Function} fn @param {string | null} type */
function showFunction(fn, type) {
  if (typeof fn.name === "function") return `[${type}]` // the name of a stub is a remote member
  if (!/^class\b/.test(Function.prototype.toString.call(fn))) {
    return `[${type}${fn.name ? `: ${fn.name}` : " (anonymous)"}]`
  }
  const parent = getPrototypeOf(fn)?.name
  return `[class ${fn.name || "(anonymous)"}${parent ? ` extends ${parent}` : ""}]`
}

/**
 * Puts short items into rows, so that the whole is about square.
 * @param {string[]} parts @param {any} list @param {Walk} w
 */
function inColumns(parts, list, w) {
  const items = parts.slice(0, ITEMS), lengths = items.map((item) => item.length + 2)
  const total = lengths.reduce((a, b) => a + b), widest = Math.max(...lengths)
  if (widest * 3 + w.indent >= WIDTH || (total / widest <= 5 && widest > 8)) return parts
  const biased = Math.max(widest - 3 - Math.sqrt(widest - total / parts.length), 1)
  const columns = Math.min(Math.round(Math.sqrt(2.5 * biased * items.length) / biased),
    Math.floor((WIDTH - w.indent) / widest), 12)
  if (columns <= 1) return parts
  const widths = Array.from({ length: columns },
    (_, column) => Math.max(...lengths.filter((_, i) => i % columns === column)))
  const numbers = parts.every((_, i) => typeof list[i] === "number" || typeof list[i] === "bigint")
  const rows = []
  for (let i = 0; i < items.length; i += columns) {
    const cells = items.slice(i, i + columns).map((item, column) =>
      numbers ? `${item}, `.padStart(widths[column]) : `${item}, `.padEnd(widths[column]))
    rows.push(cells.join("").trimEnd().slice(0, -1))
  }
  return [...rows, ...parts.slice(ITEMS)]
}
