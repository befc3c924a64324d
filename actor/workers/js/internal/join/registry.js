// Finds modules by computed names. The joiner appends the Set `names`, and three Maps with those as
// keys. `imports` has functions that import a module, `values` has functions that require one, and
// `factories` has the function of each CommonJS module.
import process from "node:process"

/**
 * The twin of `find` in resolve.go.
 * @param {string} importer
 * @param {string} name
 */
function resolve(importer, name) {
  if (/^(node|cloudflare):/.test(name)) return name
  const parts = name.startsWith("/") ? [] : importer.split("/").slice(0, -1)
  for (const part of name.split("/")) {
    if (part === "..") {
      if (parts.pop() === undefined) throw new TypeError(`Invalid module specifier "${name}".`)
    } else if (part !== "" && part !== ".") {
      parts.push(part)
    }
  }
  return parts.join("/")
}

/**
 * @param {string} name
 * @param {string} path
 */
const isBuiltin = (name, path) =>
  !(name.includes(":") && names.has(path)) && process.getBuiltinModule(name) !== undefined

/** @param {string} path */
const missing = (path) => new Error(`No such module "${path}".`)

/**
 * @param {string} importer
 * @param {string} name
 */
export async function importFrom(importer, name) {
  const path = resolve(importer, name = `${name}`)
  if (isBuiltin(name, path)) return import(name)
  if (!imports.has(path)) throw missing(path)
  return imports.get(path)()
}

/** The CommonJS modules that have started, so that a cycle sees the exports so far. */
const started = new Map()

/**
 * @param {string} importer
 * @param {string} name
 */
export function requireFrom(importer, name) {
  const path = resolve(importer, name = `${name}`)
  if (isBuiltin(name, path)) return process.getBuiltinModule(name)
  if (started.has(path)) return started.get(path).exports
  if (values.has(path)) {
    const all = values.get(path)()
    return "default" in all ? all.default : all
  }
  if (!factories.has(path)) throw missing(path)

  const module = { exports: {} }
  const file = `/${path}`
  started.set(path, module)
  try {
    factories.get(path).call(module.exports, module, module.exports,
      (/** @type {string} */ next) => requireFrom(path, next),
      file, file.slice(0, file.lastIndexOf("/") || 1))
  } catch (error) {
    started.delete(path)
    throw error
  }
  return module.exports
}
