// Finds modules by computed names. The joiner appends the code that fills the tables.
import process from "node:process"

/** @type {Map<string, () => Promise<any>>} imports each module, by its clean name */
const imports = new Map()
/** @type {Map<string, () => any>} requires a module that is not CommonJS */
const values = new Map()
/** @type {Map<string, Function>} runs a CommonJS module */
const factories = new Map()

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
  !(name.includes(":") && imports.has(path)) && process.getBuiltinModule(name) !== undefined

/** @param {string} path */
const missing = (path) => new Error(`No such module "${path}".`)

/**
 * @param {string} importer
 * @param {string} name
 */
export async function importFrom(importer, name) {
  const path = resolve(importer, name = `${name}`)
  if (isBuiltin(name, path)) return import(name)
  const load = imports.get(path)
  if (!load) throw missing(path)
  return load()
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
  const all = values.get(path)?.()
  if (all) return "default" in all ? all.default : all
  const factory = factories.get(path)
  if (!factory) throw missing(path)

  const module = { exports: {} }
  const file = `/${path}`
  started.set(path, module)
  try {
    factory.call(module.exports, module, module.exports,
      (/** @type {string} */ next) => requireFrom(path, next),
      file, file.slice(0, file.lastIndexOf("/") || 1))
  } catch (error) {
    started.delete(path)
    throw error
  }
  return module.exports
}
