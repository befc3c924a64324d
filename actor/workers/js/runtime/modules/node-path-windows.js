// path.win32. A path is a root, followed by names that either kind of slash separates.
import { checkType } from "./node-errors.js"

export const sep = "\\", delimiter = ";"

const ROOT = /^(?:[\\/]{2}([^\\/]+)[\\/]+([^\\/]+)|([a-z]:))?([\\/]?)/i

/**
 * device is a drive or a share, root its spelling with the following slash, and rest what follows.
 * @param {any} path
 */
function splitRoot(path) {
  const [root, server, share, drive = "", slash] =
    /** @type {string[]} */ (ROOT.exec(checkType(path, "path", "string")))
  return { root, device: server ? `\\\\${server}\\${share}` : drive, rooted: !!(server || slash),
    rest: /** @type {string} */ (path.slice(root.length)) }
}

/** Returns the names of a path, with ".." only at the start. @param {string} rest */
function splitNames(rest, rooted = true) {
  const names = []
  for (const name of rest.split(/[\\/]/)) {
    if (name === ".." && (rooted || (names.length > 0 && names.at(-1) !== ".."))) names.pop()
    else if (name !== "" && name !== ".") names.push(name)
  }
  return names
}

/** @param {string} a @param {string} b */
const isSameName = (a, b) => a.toLowerCase() === b.toLowerCase()

/** @param {string} path */
export const isAbsolute = (path) => splitRoot(path).rooted

/** @param {string} path */
export function normalize(path) {
  const { device, rooted, rest } = splitRoot(path)
  const names = splitNames(rest, rooted).join(sep) || (rooted ? "" : ".")
  return device + (rooted ? sep : "") + names + (names && /[\\/]$/.test(path) ? sep : "")
}

/** @param {string[]} paths */
export function join(...paths) {
  const parts = paths.filter((path) => checkType(path, "path", "string")), joined = parts.join(sep)
  // Only the first part can begin a share.
  return normalize(/^[\\/]{2}[^\\/]/.test(parts[0]) ? joined : joined.replace(/^[\\/]+/, sep))
}

/** @param {string[]} paths */
export function resolve(...paths) {
  let device = "", rest = "", rooted = false
  for (const part of [sep, ...paths].map(splitRoot).reverse()) {
    if (device && part.device && !isSameName(device, part.device)) continue
    device ||= part.device
    if (!rooted) rest = part.rest + sep + rest
    rooted ||= part.rooted
  }
  return device + sep + splitNames(rest).join(sep)
}

/** @param {string} from @param {string} to */
export function relative(from, to) {
  const start = splitRoot(resolve(from)), end = splitRoot(resolve(to))
  if (!isSameName(start.device, end.device)) return resolve(to)

  const up = splitNames(start.rest), down = splitNames(end.rest)
  let shared = 0
  while (shared < up.length && isSameName(up[shared], down[shared] ?? "")) shared++
  return [...up.slice(shared).fill(".."), ...down.slice(shared)].join(sep)
}

/** @param {string} path */
export function parse(path) {
  const { root, rest } = splitRoot(path), trimmed = rest.replace(/(?<![\\/])[\\/]+$/, "")
  const slash = Math.max(trimmed.lastIndexOf("/"), trimmed.lastIndexOf(sep))
  const base = trimmed.slice(slash + 1), dot = base.lastIndexOf(".")
  const ext = dot > 0 && base !== ".." ? base.slice(dot) : ""
  return { root, dir: root + trimmed.slice(0, Math.max(slash, 0)), base, ext,
    name: base.slice(0, base.length - ext.length) }
}

/** @param {string} path */
export const dirname = (path) => parse(path).dir || "."

/** @param {string} path */
export const extname = (path) => parse(path).ext

/** A share counts as a name here. @param {string} path */
export function basename(path, suffix = "") {
  const base = checkType(path, "path", "string").replace(/^[a-z]:/i, "").split(/[\\/]/)
    .findLast(Boolean) ?? ""
  if (checkType(suffix, "suffix", "string") === path) return ""
  return suffix && base !== suffix && base.endsWith(suffix) ? base.slice(0, -suffix.length) : base
}

/** @param {object} parts */
export function format(parts) {
  const { root, dir, base, name, ext } = checkType(parts, "pathObject", "object")
  const file = base || `${name || ""}${ext && ext[0] !== "." ? "." : ""}${ext || ""}`
  return dir && dir !== root ? dir + sep + file : `${root || ""}${file}`
}

/** @param {string} path */
export function toNamespacedPath(path) {
  const full = typeof path === "string" ? resolve(path) : ""
  return /^\\\\[^?.]/.test(full) ? `\\\\?\\UNC${full.slice(1)}`
    : full[1] === ":" ? `\\\\?\\${full}` : path
}
export const _makeLong = toNamespacedPath
