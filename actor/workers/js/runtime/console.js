// console. Its methods never throw.
import { host } from "./host.js"
import { inspect } from "./inspect.js"

export { inspect }

/** The most characters of one message. */
const LONGEST = 16 * 1024

/** @param {any} value @param {(value: any) => number} convert */
const numeric = (value, convert) =>
  inspect(typeof value === "bigint" ? value : typeof value === "symbol" ? NaN : convert(value))

/** @type {Record<string, (value: any) => string>} */
const directives = {
  s(value) {
    if (typeof value === "string" || typeof value === "function") return String(value)
    const described = typeof value === "object" && typeof value?.toString === "function" &&
      !String(value.toString).includes("[native code]")
    return described ? String(value) : inspect(value, { depth: 0 })
  },
  d: (value) => numeric(value, Number),
  i: (value) => numeric(value, parseInt),
  f: (value) => inspect(typeof value === "symbol" ? NaN : parseFloat(value)),
  j(value) {
    try {
      return String(JSON.stringify(value))
    } catch {
      return "[Circular]"
    }
  },
  o: (value) => inspect(value, { depth: 4 }),
  O: (value) => inspect(value),
  c: () => "",
}

/** @param {any[]} args */
function format(args) {
  if (args.length === 1 && typeof args[0] === "string") return args[0]
  const parts = []
  let i = 0
  if (typeof args[0] === "string" && args.length > 1 && args[0].includes("%")) {
    parts.push(args[i++].replace(/%[sdifjoOc%]/g, (/** @type {string} */ match) =>
      match === "%%" ? "%" : i < args.length ? directives[match[1]](args[i++]) : match))
  }
  for (let length = 0; i < args.length && length <= LONGEST; i++) {
    const text = typeof args[i] === "string" ? args[i] : inspect(args[i])
    length += text.length + 1
    parts.push(text)
  }
  return parts.join(" ")
}

/** @param {"debug" | "info" | "log" | "warn" | "error"} level @param {any[]} args */
function write(level, args) {
  try {
    const text = format(args)
    host.log(level, text.length > LONGEST ? `${text.slice(0, LONGEST)}... (cut)` : text)
  } catch {
    try {
      host.log(level, "[a message that cannot be shown]")
    } catch { /* the stack is full */ }
  }
}

/** @type {Map<unknown, number>} */
const counts = new Map()
/** @type {Map<unknown, number>} */
const timers = new Map()

/** @param {unknown} label @param {unknown[]} args */
function logTimer(label, args) {
  const start = timers.get(label)
  if (start !== undefined) write("log", ["%s: %dms", label, Date.now() - start, ...args])
}

/** @type {Record<string, (...args: any[]) => void>} */
export const console = {
  debug: (...args) => write("debug", args),
  error: (...args) => write("error", args),
  info: (...args) => write("info", args),
  log: (...args) => write("log", args),
  warn: (...args) => write("warn", args),
  dir: (value) => write("log", [value]),
  dirxml: (...args) => write("log", args),
  table: (rows) => write("log", [rows]),
  trace(...args) {
    const error = new Error()
    error.name = "Trace"
    write("log", [...args, error])
  },
  group: (...args) => void (args.length && write("log", args)),
  groupCollapsed: (...args) => void (args.length && write("log", args)),
  groupEnd() {},
  assert(holds, ...args) {
    if (!holds) write("error", args.length ? ["Assertion failed:", ...args] : ["Assertion failed"])
  },
  count(label = "default") {
    counts.set(label, (counts.get(label) ?? 0) + 1)
    write("log", ["%s: %d", label, counts.get(label)])
  },
  countReset: (label = "default") => void counts.delete(label),
  time: (label = "default") => void timers.set(label, Date.now()),
  timeLog: (label = "default", ...args) => logTimer(label, args),
  timeEnd(label = "default") {
    logTimer(label, [])
    timers.delete(label)
  },
  clear() {},
  profile() {},
  profileEnd() {},
  timeStamp() {},
}
