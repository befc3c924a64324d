// node:console: the global one, and the class that writes to streams.
import { console as global } from "../console.js"
import { checkType } from "./node-errors.js"
import { format } from "./node-inspect.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @type {any} */
const Console = /** @type {Fn} */ (function Console(options, errors) {
  if (!new.target) return Reflect.construct(Console, [options, errors])
  const { stdout, stderr = errors ?? stdout } = options?.write ? { stdout: options } : options ?? {}
  checkType(stdout?.write, "stdout.write", "function")

  let indent = ""
  /** @param {any} stream @returns {Fn} */
  const writeTo = (stream) => (...args) =>
    void stream.write(`${format(...args).replace(/^/gm, indent)}\n`)
  const log = writeTo(stdout), error = writeTo(stderr), counts = new Map(), timers = new Map()

  /** @type {Fn} */
  const group = (...args) => {
    if (args.length > 0) log(...args)
    indent += "  "
  }
  /** @type {Fn} */
  const timeLog = (label = "default", ...args) => {
    if (timers.has(label)) log("%s: %dms", label, Date.now() - timers.get(label), ...args)
  }

  return Object.assign(this, /** @type {Record<string, Fn>} */ ({
    log, debug: log, dirxml: log, info: log, error, warn: error, group, groupCollapsed: group,
    timeLog,
    dir: (value) => log("%O", value),
    table: (rows) => log(rows),
    trace: (...args) => error(`Trace: ${format(...args)}`),
    clear() {},
    groupEnd() { indent = indent.slice(2) },
    assert(holds, ...args) {
      if (!holds) error(`Assertion failed${args.length > 0 ? `: ${format(...args)}` : ""}`)
    },
    count(label = "default") {
      counts.set(label, (counts.get(label) ?? 0) + 1)
      log("%s: %d", label, counts.get(label))
    },
    countReset: (label = "default") => void counts.delete(label),
    time: (label = "default") => void timers.set(label, Date.now()),
    timeEnd(label = "default") {
      timeLog(label)
      timers.delete(label)
    },
  }))
})

export const console = Object.assign(global, {
  Console,
  context: () => global,
  createTask: () => ({ run: (/** @type {Function} */ task) => task() }),
})
