// node:module. Its require finds only the built-in modules: all others are inside the bundle.
import { getBuiltinModule, listModules } from "../process.js"
import { URL } from "../url.js"
import { nodeError, wrongValue } from "./node-errors.js"

/** The modules that have no name without "node:". */
const prefixed = ["node:sea", "node:sqlite", "node:test", "node:test/reporters"]

const builtinModules = listModules().filter((name) => name.startsWith("node:"))
  .map((name) => prefixed.includes(name) ? name : name.slice("node:".length)).sort()

/** @param {string} name */
const isBuiltin = (name) => builtinModules.includes(name) ||
  typeof name === "string" && name.startsWith("node:") && listModules().includes(name)

/** @param {string} name */
function resolve(name) {
  if (isBuiltin(name) || listModules().includes(name)) return name
  throw nodeError(Error, "MODULE_NOT_FOUND", `No such module "${name}".`)
}

/** @param {string} name */
const requireBuiltin = (name) => getBuiltinModule(resolve(name))

/**
 * It accepts undefined, which import.meta.url is in a bundle. Libraries call it with that while
 * they load.
 * @param {unknown} path
 */
function createRequire(path) {
  if (path !== undefined && !(path instanceof URL) && !/^(\/|file:)/.test(`${path}`)) {
    throw wrongValue("filename", path,
      "must be a file URL object, file URL string, or absolute path string")
  }
  return Object.assign((/** @type {string} */ name) => requireBuiltin(name),
    { resolve, cache: {}, extensions: {}, main: undefined })
}

function Module() {}
Module.prototype.require = requireBuiltin

export const module = Object.assign(Module, {
  Module, builtinModules, createRequire, isBuiltin,
  _cache: {}, _extensions: {}, _pathCache: {}, globalPaths: [],
  constants: { compileCacheStatus: { FAILED: 0, ENABLED: 1, ALREADY_ENABLED: 2, DISABLED: 3 } },
  enableCompileCache: () => ({ status: 0, message: "a Worker has no compile cache" }),
  findSourceMap: () => undefined,
  flushCompileCache() {},
  getCompileCacheDir: () => undefined,
  getSourceMapsSupport: () => ({ enabled: false, nodeModules: false, generatedCode: false }),
})
