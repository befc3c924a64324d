// Runs cases, and returns a line for each.

/** Shows all that a clone must keep: classes, order, holes, identity. */
export function show(v, seen = new Map()) {
  if (typeof v === "string") return JSON.stringify(v)
  if (typeof v === "bigint") return `${v}n`
  if (Object(v) !== v) return Object.is(v, -0) ? "-0" : String(v)
  if (seen.has(v)) return `#${seen.get(v)}`
  seen.set(v, seen.size)
  const all = (items) => [...items].map((item) => show(item, seen)).join(", ")
  const type = Object.getPrototypeOf(v)?.constructor.name
  if (v instanceof ArrayBuffer) return `${type}(${new Uint8Array(v)})`
  if (type === "Uint8Array") return `${type}(${v})`
  if (ArrayBuffer.isView(v)) return `${type}(${all([v.buffer, v.byteOffset, v.byteLength])})`
  if (v instanceof Map || v instanceof Set || type === "Headers") return `${type}(${all(v)})`
  if (v instanceof RegExp) return `${v}@${v.lastIndex}`
  if (v.valueOf && v.valueOf() !== v) return `${type}(${show(v.valueOf())})`
  const names = Object.keys(v).filter((name) => name !== "stack")
  const entries = names.map((name) =>
    `${JSON.stringify(name).slice(1, -1)}: ${show(v[name], seen)}`)
  if (v instanceof Error) return `${type}(${all([v.name, v.message])}){${entries.join(", ")}}`
  if (!Array.isArray(v)) return `${type === "Object" ? "" : type}{${entries.join(", ")}}`
  return names.length === v.length && names.every((name, i) => name === `${i}`)
    ? `[${entries.map((entry) => entry.replace(/^\d+: /, "")).join(", ")}]`
    : `${type}(${v.length}){${entries.join(", ")}}`
}

/**
 * A case may return {text}. An error shows its name and code, and its message only if the name of
 * the case ends with "!".
 */
export async function run(cases, ...args) {
  const lines = []
  for (const [name, fn] of Object.entries(cases)) {
    try {
      const result = await fn(...args)
      lines.push(`${name}: ${result?.text ?? show(result)}`)
    } catch (e) {
      const kind = typeof e.code === "string" ? `${e.name} ${e.code}` : e.name
      lines.push(`${name}: throws ${kind}${name.endsWith("!") ? ` ${e.message}` : ""}`)
    }
  }
  return lines.join("\n") + "\n"
}
