// How util.inspect shows each class of the engine.
import { host } from "../host.js"
import { decodeAs } from "./node-buffer-text.js"

/**
 * @typedef {object} Shape how an object is shown, besides its properties
 * @property {string} [name] stands before the brackets
 * @property {string} [base] stands alone if there are no properties
 * @property {string} [style] of a base that stands alone
 * @property {boolean} [list] the brackets are square
 * @property {() => string[]} [items] absent if there are none
 *
 * @typedef {object} Subject
 * @property {any} value
 * @property {string} kind its class in the engine
 * @property {string | null} type the name of its constructor
 * @property {string} tag its Symbol.toStringTag, if that tells more
 * @property {PropertyKey[]} keys the properties to show; a Describe may change them
 *
 * @typedef {import("./node-inspect.js").Walk} Walk
 * @typedef {(subject: Subject, walk: Walk) => Shape} Describe
 */

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${n} ${noun}${n === 1 ? "" : "s"}`

/** @param {Subject} subject */
export function formatName({ kind, type, tag }, size = "") {
  const name = type === null ? `[${kind}${size}: null prototype]` : type + size
  return tag && tag !== (type ?? kind) ? `${name} [${tag}]` : name
}

/** Reads a member of a built-in class, whatever the prototype is. @param {Subject} s */
const readBuiltin = (s, name = "") =>
  Reflect.get(Reflect.get(globalThis, s.kind).prototype, name, s.value)

/** @param {any} list @param {number} length @param {Walk} w */
function showItems(list, length, w) {
  const parts = []
  let i = 0, present
  while (i < length && parts.length < w.maxItems) {
    if (Object.hasOwn(list, i)) {
      parts.push(w.showSlot(list, i++, 2))
      continue
    }
    present ??= Object.keys(list).filter((key) => /^[1-9]\d*$/.test(key)).map(Number)
    const next = present.find((index) => index > i && index < length) ?? length
    parts.push(w.stylize(`<${count(next - i, "empty item")}>`, "undefined"))
    i = next
  }
  return i < length ? [...parts, `... ${count(length - i, "more item")}`] : parts
}

/** @param {Iterable<any>} entries @param {number} size @param {boolean} pairs @param {Walk} w */
function showEntries(entries, size, pairs, w) {
  const parts = []
  for (const [key, value] of entries) {
    if (parts.length >= w.maxItems) break
    parts.push(pairs ? `${w.showInner(key)} => ${w.showInner(value)}` : w.showInner(key))
  }
  return parts.length < size ? [...parts, `... ${count(size - parts.length, "more item")}`] : parts
}

/** @type {Describe} */
function describeList(s, w) {
  const typed = ArrayBuffer.isView(s.value)
  const length = typed ? readBuiltin(s, "length") : s.value.length
  const hidden = typed && w.options.showHidden
    ? ["BYTES_PER_ELEMENT", "length", "byteLength", "byteOffset"] : []
  const items = () => [...showItems(s.value, length, w),
    ...hidden.map((key) => `[${key}]: ${w.showInner(s.value[key])}`),
    ...hidden.length > 0 ? [`[buffer]: ${host.classOf(s.value.buffer)} { byteLength: ${
      w.showInner(s.value.buffer.byteLength)} }`] : []]
  return { name: s.type === "Array" && !s.tag ? "" : formatName(s, `(${length})`), list: true,
    items: length + hidden.length > 0 ? items : undefined }
}

/** @type {Describe} */
function describeCollection(s, w) {
  const size = readBuiltin(s, "size"), entries = readBuiltin(s, "entries").call(s.value)
  return { name: formatName(s, `(${size})`),
    items: size > 0 ? () => showEntries(entries, size, s.kind === "Map", w) : undefined }
}

/** @type {Describe} */
function describeFunction({ value, kind, type, tag }) {
  const tagged = tag ? ` [${tag}]` : ""
  if (/^class\b(?!\s*\()/.test(Function.prototype.toString.call(value))) {
    const name = String((Object.hasOwn(value, "name") && value.name) || "(anonymous)")
    const parent = type === null ? "[null prototype]" : Object.getPrototypeOf(value).name
    return { style: "special", base: `[class ${name}${type && type !== kind ? ` [${type}]` : ""}` +
      `${tagged}${parent ? ` extends ${parent}` : ""}]` }
  }
  const name = value.name === "" ? " (anonymous)" : `: ${String(value.name)}`
  return { style: "special", base: `[${kind}${type === null ? " (null prototype)" : ""}${name}]` +
    `${type && type !== kind ? ` ${type}` : ""}${tagged}` }
}

/** @type {Describe} */
function describeError(s, w) {
  const { value } = s, head = Error.prototype.toString.call(value)
  let text = value.stack && typeof value.stack === "string" ? value.stack : head
  if (text.startsWith("    at ")) text = `${head}\n${text.trimEnd()}` // the engine has thrown it
  if (!w.options.showHidden) {
    s.keys = s.keys.filter((key) =>
      !/^(name|message|stack)$/.test(String(key)) || typeof value[key] !== "string" ||
      !text.includes(value[key]))
  }
  if ("cause" in value && !s.keys.includes("cause")) s.keys.push("cause")
  if (Array.isArray(value.errors) && !s.keys.includes("errors")) s.keys.push("errors")
  const stated = /^\w*Error(?=[:\n]|$)/.exec(text)?.[0]
  if (stated && (s.type === null || stated === value.name)) {
    const actual = formatName({ ...s, kind: stated })
    text = (actual.includes(stated) ? actual : `${actual} [${stated}]`) + text.slice(stated.length)
  }
  return { base: w.indentLines(text.includes("\n    at ") ? text : `[${text}]`) }
}

/** @type {Describe} */
function describeBox(s, w) {
  const { kind, type, tag } = s
  const other = type === kind ? "" : ` (${type ?? "null prototype"})`
  const inner = w.showPrimitive(readBuiltin(s, "valueOf").call(s.value), String)
  return { base: `[${kind}${other}: ${inner}]${tag ? ` [${tag}]` : ""}`, style: kind.toLowerCase() }
}

/** @param {Subject} s @param {string} text @returns {Shape} */
const describeLiteral = (s, text) => ({ style: s.kind.toLowerCase(),
  base: formatName(s) === s.kind ? text : `${formatName(s)} ${text}` })

/** @type {Describe} */
function describeBuffer(s, w) {
  s.keys.unshift("byteLength")
  return { name: formatName(s), items() {
    if (s.value.detached) return [w.stylize("(detached)", "special")]
    const bytes = new Uint8Array(s.value), more = bytes.length - w.maxItems
    const hex = decodeAs(bytes.subarray(0, w.maxItems), "hex").replace(/..(?!$)/g, "$& ")
    const rest = more > 0 ? ` ... ${count(more, "more byte")}` : ""
    return [`${w.stylize("[Uint8Contents]", "special")}: <${hex}${rest}>`]
  } }
}

/** @type {Describe} */
const describeOpaque = (s, w) => ({ items: () => [w.stylize("<items unknown>", "special")],
  name: s.kind.endsWith("Iterator") ? `[${s.kind}]` : formatName(s) })

/** The classes of the Web APIs have their state in private fields. @type {Describe} */
function describeOrdinary(s, w) {
  const { value, type } = s
  if (type === "Object") return { name: s.tag && formatName(s) }
  if (value instanceof Headers || value instanceof URLSearchParams || value instanceof FormData) {
    const all = [...value]
    return { name: formatName(s, `(${all.length})`),
      items: all.length > 0 ? () => showEntries(all, all.length, true, w) : undefined }
  }
  if ([URL, Request, Response, Blob, Event, AbortSignal].some((Type) => value instanceof Type)) {
    for (const key in value) {
      if (!s.keys.includes(key) && typeof value[key] !== "function") s.keys.push(key)
    }
  }
  return { name: formatName(s) }
}

/** @type {Record<string, Describe>} */
const byKind = {
  Array: describeList, Map: describeCollection, Set: describeCollection, Error: describeError,
  BigInt: describeBox, Boolean: describeBox, Number: describeBox, String: describeBox,
  Symbol: describeBox, ArrayBuffer: describeBuffer, SharedArrayBuffer: describeBuffer,
  WeakMap: describeOpaque, WeakSet: describeOpaque,
  "Map Iterator": describeOpaque, "Set Iterator": describeOpaque,
  Arguments: () => ({ name: "[Arguments]" }),
  RegExp: (s) => describeLiteral(s, String(new RegExp(s.value))),
  Date: (s) => describeLiteral(s, new Date(s.value).toJSON() ?? "Invalid Date"),
  WeakRef: (s, w) => ({ name: formatName(s), items: () => [w.showInner(s.value.deref())] }),
  DataView(s) {
    s.keys.unshift("byteLength", "byteOffset", "buffer")
    return { name: formatName(s) }
  },
  Promise: (s, w) => ({ name: formatName(s), items() {
    const [state, result] = host.peek(s.value), mark = w.stylize(`<${state}>`, "special")
    if (state === "pending") return [mark]
    return [(state === "rejected" ? `${mark} ` : "") + w.showInner(result)]
  } }),
}

/** @type {Describe} */
export function describe(s, w) {
  if (typeof s.value === "function") return describeFunction(s, w)
  if (byKind[s.kind]) return byKind[s.kind](s, w)
  if (ArrayBuffer.isView(s.value)) return describeList(s, w)
  return s.value instanceof Error ? describeError(s, w) : describeOrdinary(s, w)
}
