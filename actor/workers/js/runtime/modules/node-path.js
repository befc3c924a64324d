// node:path. That of unenv takes backslashes and drive letters for those of Windows.
import { checkType } from "./node-errors.js"
import * as windows from "./node-path-windows.js"
import { refusedFunction } from "./refused.js"

export const sep = "/", delimiter = ":"

/** @param {unknown} path @returns {string} */
const checkPath = (path) => checkType(path, "path", "string")

/** @param {string} path */
export const isAbsolute = (path) => checkPath(path)[0] === "/"

/** Returns the names of a path, with ".." only at the start. @param {string} path */
function splitPath(path) {
  const names = [], rooted = isAbsolute(path)
  for (const name of path.split("/")) {
    if (name === ".." && (rooted || (names.length > 0 && names.at(-1) !== ".."))) names.pop()
    else if (name !== "" && name !== ".") names.push(name)
  }
  return names
}

/** @param {string} path */
export function normalize(path) {
  const clean = (isAbsolute(path) ? "/" : "") + splitPath(path).join("/") || "."
  return path.endsWith("/") && clean !== "/" ? `${clean}/` : clean
}

/** @param {string[]} paths */
export const join = (...paths) => normalize(paths.filter(checkPath).join("/"))

/** @param {string[]} paths */
export function resolve(...paths) {
  paths.unshift("/") // as in workerd, although process.cwd() is "/bundle"
  return `/${splitPath(paths.slice(paths.findLastIndex(isAbsolute)).join("/")).join("/")}`
}

/** @param {string} from @param {string} to */
export function relative(from, to) {
  const up = splitPath(resolve(from)), down = splitPath(resolve(to))
  let shared = 0
  while (shared < up.length && up[shared] === down[shared]) shared++
  return [...up.slice(shared).fill(".."), ...down.slice(shared)].join("/")
}

/** @param {string} path */
export function parse(path) {
  const root = isAbsolute(path) ? "/" : ""
  let end = path.length
  while (path[end - 1] === "/") end--
  const slash = path.lastIndexOf("/", end - 1), base = path.slice(slash + 1, end)
  const dot = base.lastIndexOf("."), ext = dot > 0 && base !== ".." ? base.slice(dot) : ""
  return { root, dir: slash > 0 ? path.slice(0, slash) : root, base, ext,
    name: base.slice(0, base.length - ext.length) }
}

/** @param {string} path */
export const dirname = (path) => /^\/\/[^/]+\/*$/.test(checkPath(path)) ? "//"
  : parse(path).dir || "."

/** @param {string} path */
export const extname = (path) => parse(path).ext

/** @param {string} path */
export function basename(path, suffix = "") {
  const { base } = parse(path)
  if (checkType(suffix, "suffix", "string") === path) return ""
  return suffix && base !== suffix && base.endsWith(suffix) ? base.slice(0, -suffix.length) : base
}

/** @param {object} parts */
export function format(parts) {
  const { root, dir, base, name, ext } = checkType(parts, "pathObject", "object")
  const file = base || `${name || ""}${ext && ext[0] !== "." ? "." : ""}${ext || ""}`
  return dir && dir !== root ? `${dir}/${file}` : `${root || ""}${file}`
}

/** @param {string} path */
export const toNamespacedPath = (path) => path
export const _makeLong = toNamespacedPath, matchesGlob = refusedFunction("path.matchesGlob")

/** @type {Record<string, any>} */
export const posix = { _makeLong, basename, delimiter, dirname, extname, format, isAbsolute, join,
  matchesGlob, normalize, parse, relative, resolve, sep, toNamespacedPath }

/** @type {typeof posix} */
export const win32 = { ...windows, matchesGlob }

Object.assign(win32, { posix, win32 })
export default Object.assign(posix, { posix, win32 })
