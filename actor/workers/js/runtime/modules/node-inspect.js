// util.inspect with its options, and util.format. The console has a smaller form in ../inspect.js,
// which every isolate loads, which bounds its output, and which never throws.
import { host } from "../host.js"
import { checkType } from "./node-errors.js"
import { colors, escapeText, groupDigits, joinParts, paint, quoteText }
  from "./node-inspect-layout.js"
import { count, describe, formatName } from "./node-inspect-shapes.js"

const { getOwnPropertyDescriptor, getPrototypeOf, prototype: { propertyIsEnumerable } } = Object
const custom = Symbol.for("nodejs.util.inspect.custom")

/** @type {Record<string, any>} */
const defaults = Object.seal({ showHidden: false, depth: 2, colors: false, customInspect: true,
  showProxy: false, maxArrayLength: 100, maxStringLength: 10_000, breakLength: 80, compact: 3,
  sorted: false, getters: false, numericSeparator: false })

/** @param {unknown} value @param {any[]} args options, or showHidden, depth and colors */
export function inspect(value, ...args) {
  const options = { ...defaults }
  if (args[1] !== undefined) options.depth = args[1]
  if (args[2] !== undefined) options.colors = args[2]
  Object.assign(options, typeof args[0] === "boolean" ? { showHidden: args[0] } : args[0])
  return new Walk(options).show(value)
}

inspect.custom = custom
inspect.colors = colors
inspect.styles = Object.assign(Object.create(null), { special: "cyan", number: "yellow",
  bigint: "yellow", boolean: "yellow", undefined: "grey", null: "bold", string: "green",
  symbol: "green", date: "magenta", regexp: "red", module: "underline" })
Object.defineProperty(inspect, "defaultOptions", {
  get: () => defaults,
  set(options) { Object.assign(defaults, checkType(options, "options", "object")) },
})

/** Libraries that harden the built-in classes turn their property constructor into a getter. */
const constructors = new Map([Array, ArrayBuffer, Boolean, DataView, Date, Error, Function, Map,
  Number, Object, Promise, RegExp, Set, String].map((Type) => [Type.prototype, Type]))

/** @param {object} prototype */
const findConstructor = (prototype) =>
  getOwnPropertyDescriptor(prototype, "constructor")?.value ?? constructors.get(prototype)

/** @param {object} prototype */
function isBuiltin(prototype) {
  const Type = findConstructor(prototype)
  return typeof Type === "function" && (Type.name === "TypedArray" || Type.name === "Buffer" ||
    getOwnPropertyDescriptor(globalThis, Type.name)?.value === Type)
}

/** Returns the name of an object's constructor. @param {any} value @returns {string | null} */
function findTypeName(value) {
  for (let at = value; at !== null; at = getPrototypeOf(at)) {
    const Type = findConstructor(at)
    if (typeof Type === "function" && Type.name !== "" && Type.prototype &&
      Object.prototype.isPrototypeOf.call(Type.prototype, value)) return String(Type.name)
  }
  const parent = getPrototypeOf(value)
  return parent &&
    `${host.classOf(value)} <${inspect(parent, { depth: -1, customInspect: false })}>`
}

/** One call of inspect. */
export class Walk {
  /** The objects that are being shown, from the outside in. @type {object[]} */ open = []
  /** Those that contain themselves. @type {object[]} */ circular = []
  indent = 0
  lastLevel = 0 // of the object that was begun last

  /** @param {Record<string, any>} options */
  constructor(options) {
    this.options = options
    this.depth = options.depth ?? Infinity
    this.maxItems = Math.max(options.maxArrayLength ?? Infinity, 0)
    /** @type {(text: string, style: string) => string} */
    this.stylize = options.colors ? (text, style) => paint(text, colors[inspect.styles[style]])
      : options.stylize ?? String
  }

  /** @param {string} text */
  indentLines(text) { return text.replaceAll("\n", `\n${" ".repeat(this.indent)}`) }

  /** @param {unknown} value */
  showInner(value, indent = 2) {
    this.indent += indent
    const text = this.show(value)
    this.indent -= indent
    return text
  }

  /** @param {any} value @returns {string} */
  show(value, receiver = value) {
    if (Object(value) !== value) return this.showPrimitive(value)
    const { options } = this
    if (host.classOf(value) === "Proxy") { // no trap is called
      const parts = host.peek(value)
      if (parts.length === 0) return this.stylize("<Revoked Proxy>", "special")
      if (options.showProxy) return this.showProxy(parts)
      const inner = this.show(parts[0], receiver)
      return this.stylize("Proxy(", "special") + inner + this.stylize(")", "special")
    }
    const own = options.customInspect && value[custom]
    if (typeof own === "function" && own !== inspect &&
      findConstructor(value)?.prototype !== value) {
      const depth = options.depth === null ? null : this.depth - this.open.length
      const shown = own.call(receiver, depth, { stylize: this.stylize, ...options, depth }, inspect)
      if (typeof shown === "string") return this.indentLines(shown)
      if (shown !== receiver) return this.show(shown)
    }
    if (!this.open.includes(value)) return this.showObject(value)
    const number = this.circular.indexOf(value) + 1 || this.circular.push(value)
    return this.stylize(`[Circular *${number}]`, "special")
  }

  /** @param {any} value */
  showPrimitive(value, stylize = this.stylize) {
    const { breakLength, compact, maxStringLength, numericSeparator } = this.options
    const type = value === null ? "null" : typeof value
    if (type !== "string") {
      let text = Object.is(value, -0) ? "-0" : String(value)
      if (numericSeparator && (type === "number" || type === "bigint")) text = groupDigits(text)
      return stylize(type === "bigint" ? `${text}n` : text, type)
    }
    const text = `${value}`.slice(0, maxStringLength ?? Infinity), more = value.length - text.length
    const long = compact !== true && text.length > Math.max(16, breakLength - this.indent - 4)
    return (long ? text.match(/[^\n]*\n|[^\n]+/g) ?? [] : [text])
      .map((line) => stylize(quoteText(line), type)).join(this.indentLines(" +\n  ")) +
      (more > 0 ? `... ${count(more, "more character")}` : "")
  }

  /** @param {unknown[]} pair the target and the handler */
  showProxy(pair) {
    if (this.open.length > this.depth) return this.stylize("Proxy [Array]", "special")
    const level = this.open.push(pair), parts = pair.map((part) => this.showInner(part))
    this.open.pop()
    return joinParts(parts, this,
      { base: "", open: "Proxy [", close: "]", height: this.lastLevel - level })
  }

  /** @param {any} value */
  showObject(value) {
    const { compact, showHidden, sorted } = this.options, level = this.open.length
    const kind = host.classOf(value), type = findTypeName(value)
    const keys = (/Array$|^String$/.test(kind) ? host.namedKeys(value) : Reflect.ownKeys(value))
      .filter((key) => showHidden || propertyIsEnumerable.call(value, key))
    let tag = keys.includes(Symbol.toStringTag) ? "" : value[Symbol.toStringTag]
    if (typeof tag !== "string" || tag === type) tag = ""
    const subject = { value, kind, type, tag, keys }
    const { name, base = "", style, list, items } = describe(subject, this)
    const open = (name ? `${name} ` : "") + (list ? "[" : "{"), close = list ? "]" : "}"
    const inherited = showHidden && level <= this.depth ? listInherited(value) : []
    const empty = !items && subject.keys.length + inherited.length === 0
    if (empty || (level > this.depth && kind === "RegExp")) {
      return style ? this.stylize(base, style) : base || open + close
    }
    if (level > this.depth) {
      const label = formatName(subject)
      return this.stylize(type === null ? label : `[${label}]`, "special")
    }

    this.open.push(value)
    this.lastLevel = level
    const parts = items?.() ?? [], unsorted = list ? parts.length : 0
    const indent = compact === true && !list ? 3 : 2
    for (const key of subject.keys) parts.push(this.showProperty(value, key, indent))
    for (const [owner, key] of inherited) {
      parts.push(paint(this.showProperty(owner, key, indent, value),
        this.options.colors ? colors.dim : undefined))
    }
    this.open.pop()
    const rest = sorted ? parts.splice(unsorted).sort(sorted === true ? undefined : sorted) : []
    const frame = { base, open, close, list: list && value, height: this.lastLevel - level }
    if (this.circular.includes(value)) {
      const mark = this.stylize(`<ref *${this.circular.indexOf(value) + 1}>`, "special")
      const before = compact === true ? "open" : "base"
      frame[before] = `${mark} ${frame[before]}`.trimEnd()
    }
    return joinParts(parts.concat(rest), this, frame)
  }

  /** @param {any} owner @param {string | symbol} key @param {number} indent */
  showProperty(owner, key, indent, receiver = owner) {
    const text = this.showSlot(owner, key, indent, receiver)
    const hidden = getOwnPropertyDescriptor(owner, key)?.enumerable === false
    let label
    if (typeof key === "symbol") label = this.stylize(escapeText(String(key)), "symbol")
    else if (key === "__proto__" && !hidden) label = "['__proto__']"
    else if (/^[a-zA-Z_]\w*$/.test(key)) label = this.stylize(key, "name")
    else label = this.stylize(quoteText(key), "string")
    const below = indent === 3 && text.replaceAll("\n", "").length > this.options.breakLength
    return `${hidden ? `[${label}]` : label}:${below ? this.indentLines("\n   ") : " "}${text}`
  }

  /** @param {any} owner @param {PropertyKey} key @param {number} indent */
  showSlot(owner, key, indent, receiver = owner) {
    const { get, set, value } = getOwnPropertyDescriptor(owner, key) ?? { value: owner[key] }
    if (!get && !set) return this.showInner(value, indent)
    const label = get && set ? "Getter/Setter" : get ? "Getter" : "Setter"
    const { getters } = this.options, mark = (text = "") => this.stylize(text, "special")
    if (!get || (getters !== true && getters !== (set ? "set" : "get"))) return mark(`[${label}]`)
    let got
    try {
      got = get.call(receiver)
    } catch (/** @type {any} */ error) {
      return `${mark(`[${label}:`)} <Inspection threw (${error?.message})>${mark("]")}`
    }
    return Object(got) === got ? `${mark(`[${label}]`)} ${this.showInner(got)}`
      : `${mark(`[${label}:`)} ${this.showInner(got)}${mark("]")}`
  }
}

/** Returns the properties of up to three prototypes, without methods. @param {object} value */
function listInherited(value) {
  /** @type {[owner: object, key: string | symbol][]} */
  const found = []
  let owner = value
  for (let i = 0; i < 3 && (owner = getPrototypeOf(owner)) && !isBuiltin(owner); i++) {
    for (const key of Reflect.ownKeys(owner)) {
      if (Object.hasOwn(value, key) || found.some((entry) => entry[1] === key)) continue
      if (typeof getOwnPropertyDescriptor(owner, key)?.value === "function") continue
      found.push([owner, key])
    }
  }
  return found
}

/** Reports whether the program has given an object its conversion to text. @param {any} value */
function hasCustomText(value) {
  while (host.classOf(value) === "Proxy") value = host.peek(value)[0]
  if (value instanceof URL || value instanceof URLSearchParams) return true
  for (let at = value; at; at = getPrototypeOf(at)) {
    const key = ["toString", Symbol.toPrimitive].find((key) => Object.hasOwn(at, key))
    if (key) return typeof at[key] === "function" && (!isBuiltin(at) || "utf8Slice" in at)
  }
  return false
}

/** @param {string} letter @param {any} value @param {object} options */
function formatDirective(letter, value, options) {
  const plain = { ...options, colors: false }, type = typeof value
  switch (letter) {
  case "c": return ""
  case "O": return inspect(value, options)
  case "o": return inspect(value, { ...options, showHidden: true, showProxy: true, depth: 4 })
  case "s":
    return type === "number" || type === "bigint" || (type === "object" && !hasCustomText(value))
      ? inspect(value, { ...plain, depth: 0, compact: 3 }) : String(value)
  case "j":
    try {
      return `${JSON.stringify(value)}`
    } catch (error) {
      if (error instanceof TypeError && /circular/.test(error.message)) return "[Circular]"
      throw error
    }
  }
  if (type === "symbol") return "NaN"
  if (letter === "f") return inspect(parseFloat(value), plain)
  if (type === "bigint") return inspect(value, plain)
  return inspect(letter === "i" ? parseInt(value) : Number(value), plain)
}

/** @param {object} options @param {unknown[]} args */
export function formatWithOptions(options, ...args) {
  checkType(options, "inspectOptions", "object")
  if (typeof args[0] === "string" && args.length > 1) {
    args[0] = args[0].replace(/%([sdifjoOc%])/g, (match, letter) => letter === "%" ? "%"
      : args.length > 1 ? formatDirective(letter, args.splice(1, 1)[0], options) : match)
  }
  return args.map((arg) => typeof arg === "string" ? arg : inspect(arg, options)).join(" ")
}

/** @param {unknown[]} args */
export const format = (...args) => formatWithOptions({}, ...args)
