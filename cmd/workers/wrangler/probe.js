// Looks up the names that a project uses, in the real runtime: see unsupported.go.

const REFUSED = Symbol.for("ringfence.refused")
const REFUSAL = /is not supported by Ringfence|\[unenv\] .* is not implemented/

/**
 * Reports whether a value is a stand-in that only throws, of the runtime or of unenv.
 * @param {any} value
 */
function isRefused(value) {
  if (Object.hasOwn(Object(value), REFUSED)) return true
  return typeof value === "function" && ((value.__promisify__ ?? value).__unenv__ === true ||
    /^class [^]{0,200}\[unenv\] \$\{name\w*\} is/.test(Function.prototype.toString.call(value)))
}

/**
 * Finds the first part of a path that is undefined or refused. Its depth is 0 if there is none.
 * @param {any} root
 * @param {string[]} path
 */
function lookUp(root, path) {
  let value = root, depth = 0
  try {
    for (const name of path) {
      depth++
      value = value[name] ?? (depth === 2 ? value.default?.[name] : undefined)
      if (value === undefined || isRefused(value)) return { depth, refused: value !== undefined }
    }
  } catch (error) {
    if (REFUSAL.test(`${error}`)) return { depth, refused: true }
  }
  return { depth: 0, refused: false }
}

/**
 * Throws the results, since an exception is the only text that loading a module returns.
 * @param {Record<string, () => Promise<unknown>>} imports
 * @param {string[]} paths
 */
export async function probe(imports, paths) {
  /** @type {Record<string, unknown>} */
  const modules = {}
  for (const [name, load] of Object.entries(imports)) {
    modules[name] = await load().catch(() => undefined)
  }
  const results = paths.map((path) =>
    [path, lookUp(path.includes(":") ? modules : globalThis, path.split("."))])
  throw new Error("probed " + JSON.stringify(Object.fromEntries(results)))
}
