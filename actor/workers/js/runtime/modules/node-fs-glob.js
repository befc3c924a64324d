// The patterns of fs.glob: *, **, ?, [classes] and {alternatives}.
import { checkType } from "./node-errors.js"
import { Directory, locate } from "./node-fs-tree.js"

/** @typedef {import("./node-fs-tree.js").Node} Node */

/** Returns the patterns without braces that a pattern stands for. @param {string} pattern */
function expandBraces(pattern) {
  const done = [], left = [checkType(pattern, "pattern", "string")]
  for (let next; (next = left.pop()) !== undefined;) {
    const [, before, choices, after] = /^(.*?)\{([^{}]*,[^{}]*)\}(.*)$/s.exec(next) ?? []
    if (choices === undefined) done.push(next)
    else left.push(...choices.split(",").reverse().map((choice) => before + choice + after))
  }
  return done
}

/** Wildcards match no dot at the start of a name. @param {string} part between two slashes */
function translatePart(part) {
  if (part === "**") return "(?:/(?!\\.)[^/]+)*"
  const body = part.replace(/\[!?[^\]]+\]|\*+|[^\w]/g, (token) => token[0] === "*" ? "[^/]*"
    : token === "?" ? "[^/]" : token.length > 1 ? token.replace("[!", "[^") : `\\${token}`)
  return `/${part[0] === "." ? "" : "(?!\\.)"}${body}`
}

/** @param {string} pattern */
const splitParts = (pattern) => pattern.split("/").filter((part) => part !== "" && part !== ".")

/** @param {string} pattern @returns {(path: string) => boolean} */
function compile(pattern) {
  const expression = new RegExp(`^${splitParts(pattern).map(translatePart).join("")}$`)
  return (path) => expression.test(path[0] === "/" ? path : `/${path}`)
}

/** Returns undefined for a path that leads nowhere. @param {string} path */
function findNode(path) {
  try {
    return locate(path, "glob").node
  } catch {
    return undefined
  }
}

/**
 * @template T
 * @param {string[]} patterns
 * @param {string} base the directory of relative patterns
 * @param {string[] | ((entry: T) => boolean) | undefined} exclude
 * @param {(path: string, node: Node) => T} describe
 */
export function findMatches(patterns, base, exclude, describe) {
  const excluded = Array.isArray(exclude) ? exclude.flatMap(expandBraces).map(compile) : []
  /** @type {Map<string, T>} */
  const found = new Map()

  /** @param {string} path @param {Node} node @param {(path: string) => boolean} matches */
  function visit(path, node, matches) {
    if (path !== "" && path !== "/") {
      const entry = describe(path, node)
      if (typeof exclude === "function" ? exclude(entry) : excluded.some((is) => is(path))) return
      if (matches(path)) found.set(path, entry)
    }
    if (!(node instanceof Directory)) return
    const prefix = path === "" || path === "/" ? path : `${path}/`
    for (const [name, entry] of node.entries) visit(prefix + name, entry, matches)
  }

  for (const pattern of patterns.flatMap(expandBraces)) {
    const parts = splitParts(pattern), firstWild = parts.findIndex((part) => /[*?[]/.test(part))
    const start = (pattern[0] === "/" ? "/" : "") +
      (firstWild < 0 ? parts : parts.slice(0, firstWild)).join("/")
    const node = findNode(pattern[0] === "/" ? start : `${base}/${start}`)
    if (node) visit(start, node, compile(pattern))
  }
  return [...found.values()]
}
