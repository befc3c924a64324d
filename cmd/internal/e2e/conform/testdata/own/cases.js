// A case is a function with a name. Its result, or what it throws, is one line of a transcript.

/** Returns a value as one line that keeps what JSON loses. */
export function show(value, above = []) {
  if (typeof value === "string") return JSON.stringify(value)
  if (typeof value === "bigint") return `${value}n`
  if (typeof value === "function") return "function"
  if (Object.is(value, -0)) return "-0"
  if (value === null || typeof value !== "object") return String(value)
  if (above.includes(value)) return "cycle"
  const inner = item => show(item, [...above, value]), kind = value.constructor?.name
  const list = items => `[${Array.from(items, inner).join(", ")}]`
  if (value instanceof Error) return `${value.name}(${value.message})`
  if (value instanceof Date) return `Date(${value.getTime()})`
  if (value instanceof RegExp) return String(value)
  if (value instanceof ArrayBuffer) return `ArrayBuffer(${hex(value)})`
  if (ArrayBuffer.isView(value)) return `${kind}(${hex(value)})`
  if (Array.isArray(value)) return list(value)
  if (value instanceof Map || value instanceof Set) return kind + list(value)
  return `{${Object.entries(value).map(([key, item]) => `${key}: ${inner(item)}`).join(", ")}}`
}

export function hex(data) {
  const bytes = new Uint8Array(data.buffer ?? data, data.byteOffset, data.byteLength)
  return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("")
}

/** Returns what fn returns or throws. */
export async function outcome(fn) {
  try {
    return await fn()
  } catch (error) {
    return error
  }
}

/** Returns the name of what fn throws, for errors whose text belongs to the engine. */
export async function thrown(fn) {
  const error = await outcome(fn)
  return error instanceof Error ? error.name : "nothing"
}

export async function line(name, fn) {
  try {
    return `${name}: ${show(await fn())}`.replaceAll("\n", "\\n")
  } catch (error) {
    return `${name}: throws ${show(error)}`.replaceAll("\n", "\\n")
  }
}

/** Runs cases one after the other, and answers with their lines. */
export async function run(cases, ...args) {
  const lines = []
  for (const [name, fn] of Object.entries(cases)) lines.push(await line(name, () => fn(...args)))
  return new Response(lines.join("\n"))
}

/** Returns all chunks of a stream. */
export async function chunks(stream) {
  const all = []
  for await (const chunk of stream) all.push(chunk)
  return all
}

export const bytes = text => new TextEncoder().encode(text)
