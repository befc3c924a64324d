// The synchronous functions of node:fs that list and change directories. They lack the ending Sync.
// As in workerd, mkdir accepts a directory that exists, and rm a path that does not.
import { Buffer } from "./node-buffer.js"
import { files } from "./node-constants.js"
import { nodeError } from "./node-errors.js"
import { fileFunctions, readOptions, setModified } from "./node-fs-files.js"
import { findMatches } from "./node-fs-glob.js"
import { Dir, Dirent, makeStats } from "./node-fs-stats.js"
import { Directory, fileError, find, Link, locate, put, readPath } from "./node-fs-tree.js"
import { dirname, join } from "./node-path.js"

/** @typedef {import("./node-errors.js").Fn} Fn */
/** @typedef {import("./node-fs-tree.js").Node} Node */

/** @param {string} name @param {unknown} options */
function encodeName(name, options) {
  const { encoding } = readOptions(options)
  if (!encoding) return name
  return encoding === "buffer" ? Buffer.from(name) : Buffer.from(name).toString(encoding)
}

/** Returns undefined if a part of the path is missing. @type {Fn} */
const tryToFind = (path, syscall, followsLast) => {
  try {
    return locate(path, syscall, followsLast).node
  } catch (/** @type {any} */ error) {
    if (error.code === "ENOENT" || error.code === "ENOTDIR") return undefined
    throw error
  }
}

/** @param {string} syscall @returns {Fn} */
const makeStat = (syscall) => (path, options) => {
  const followsLast = syscall === "stat"
  if (options?.throwIfNoEntry === false && !tryToFind(path, syscall, followsLast)) return undefined
  return makeStats(find(path, syscall, followsLast).node, options)
}

/** @param {unknown} path @param {Node} node @param {string} syscall */
function create(path, node, syscall) {
  const place = locate(path, syscall, false)
  if (place.node) throw fileError("EEXIST", syscall, readPath(path))
  put(place, node, syscall)
}

/** Returns the first directory that it has made. @param {string} path */
function makeDirectories(path) {
  const missing = []
  for (let at = path; !tryToFind(at, "mkdir") && at !== dirname(at); at = dirname(at)) {
    missing.unshift(at)
  }

  for (const at of missing) {
    if (!tryToFind(at, "mkdir")) create(at, new Directory(), "mkdir") // "a/b/.." exists by now
  }
  if (!(find(path, "mkdir").node instanceof Directory)) throw fileError("EEXIST", "mkdir", path)
  return missing.length > 0 ? find(missing[0], "mkdir").path : undefined
}

/**
 * Lists a directory, with the paths from there.
 * @param {Directory} directory @param {boolean} isRecursive
 * @returns {[string, Node][]}
 */
function listEntries(directory, isRecursive, prefix = "") {
  return [...directory.entries].flatMap(([name, node]) => {
    const descends = isRecursive && node instanceof Directory
    return [[prefix + name, node], ...descends ? listEntries(node, true, `${prefix}${name}/`) : []]
  })
}

/** @param {string} base @param {string} path below it @param {Node} node @param {any} [options] */
function makeDirent(base, path, node, options) {
  const slash = path.lastIndexOf("/")
  return new Dirent(encodeName(path.slice(slash + 1), options), node.type,
    slash < 0 ? base : join(base, path.slice(0, slash + 1), "."))
}

/** @type {Fn} */
const readdir = (path, given) => {
  const options = readOptions(given), { node } = find(path, "scandir")
  if (!(node instanceof Directory)) throw fileError("ENOTDIR", "scandir", readPath(path))
  return listEntries(node, options.recursive).map(([name, entry]) => options.withFileTypes
    ? makeDirent(readPath(path), name, entry, options) : encodeName(name, options))
}

/** @param {string} inner @param {string} outer */
const isWithin = (inner, outer) => `${inner}/`.startsWith(outer === "/" ? outer : `${outer}/`)

/** @type {Fn} */
const rename = (oldPath, newPath) => {
  const from = find(oldPath, "rename", false), to = locate(newPath, "rename", false)
  if (from.node === to.node) return

  const movesDirectory = from.node instanceof Directory
  if (!from.parent.isWritable) throw fileError("EPERM", "rename", from.path)
  if (movesDirectory && isWithin(to.path, from.path)) throw fileError("EINVAL", "rename", from.path)
  if (to.node instanceof Directory) {
    if (!movesDirectory) throw fileError("EISDIR", "rename", to.path)
    if (to.node.entries.size > 0) throw fileError("ENOTEMPTY", "rename", to.path)
  } else if (to.node && movesDirectory) {
    throw fileError("ENOTDIR", "rename", to.path)
  }

  put(to, from.node, "rename")
  put(from, undefined, "rename")
}

/** @type {Fn} */
const copyFile = (from, to, mode) => fileFunctions.writeFile(to, fileFunctions.readFile(from),
  { flag: mode & files.COPYFILE_EXCL ? "wx" : "w" })

/**
 * Copies a tree. It yields the results of the filter, and gets them back, so that the asynchronous
 * forms can await them.
 * @param {unknown} source @param {unknown} destination @param {Record<string, any>} [options]
 * @returns {Generator<unknown, void, unknown>}
 */
export function* copyTree(source, destination, options = {}) {
  const from = readPath(source, "src"), to = readPath(destination, "dest")
  if (options.filter && !(yield options.filter(from, to))) return

  const { node, path } = find(from, "cp", options.dereference === true)
  const isDirectory = node instanceof Directory
  if (isDirectory && !options.recursive) {
    throw nodeError(Error, "ERR_FS_EISDIR",
      `Recursive option is required to copy a directory: ${from}`)
  }

  makeDirectories(dirname(to))
  const place = locate(to, "cp", false)
  if (isWithin(place.path, path)) {
    throw nodeError(Error, "ERR_FS_CP_EINVAL", `Cannot copy ${from} to itself, or into itself`)
  }

  if (isDirectory) {
    makeDirectories(to)
    for (const name of [...node.entries.keys()]) {
      yield* copyTree(join(from, name), join(to, name), options)
    }
  } else if (place.node && options.force === false) {
    if (options.errorOnExist) throw nodeError(Error, "ERR_FS_CP_EEXIST", `${to} already exists`)
  } else if (node instanceof Link) {
    put(place, new Link(node.target), "cp")
  } else {
    copyFile(from, to, options.mode)
    if (options.preserveTimestamps) setModified(find(to, "cp").node, new Date(node.modified), "cp")
  }
}

/** Files have no owners or modes, so some functions only check. @type {Fn} */
const onlyCheck = (syscall, followsLast) =>
  (/** @type {unknown} */ path) => void find(path, syscall, followsLast)

let temporaries = 0

/** @type {Record<string, Fn>} */
export const pathFunctions = {
  readdir, rename, copyFile,
  stat: makeStat("stat"),
  lstat: makeStat("lstat"),
  statfs(path, options) {
    find(path, "statfs")
    return Object.fromEntries(["type", "bsize", "blocks", "bfree", "bavail", "files", "ffree"]
      .map((name) => [name, options?.bigint ? 0n : 0]))
  },
  access(path, mode) { // workerd also answers ENOENT for a right that is missing
    const { node } = find(path, "access")
    if (mode & files.X_OK || mode & files.W_OK && !node.isWritable) {
      throw fileError("ENOENT", "access", readPath(path))
    }
  },
  realpath: (path, options) => encodeName(find(path, "realpath").path, options),
  opendir: (path, options) =>
    new Dir(readPath(path), readdir(path, { ...readOptions(options), withFileTypes: true })),
  glob(patterns, options) {
    const base = readPath(options?.cwd ?? "/bundle", "options.cwd")
    return findMatches([patterns].flat(), base, options?.exclude,
      (path, node) => options?.withFileTypes ? makeDirent(path[0] === "/" ? "/" : base, path, node)
        : path)
  },

  mkdir(path, options) {
    if (options?.recursive) return makeDirectories(readPath(path))
    if (!(tryToFind(path, "mkdir") instanceof Directory)) create(path, new Directory(), "mkdir")
    return undefined
  },
  mkdtemp(prefix, options) {
    let path
    do path = readPath(prefix, "prefix") + (temporaries++).toString(36).padStart(6, "0")
    while (tryToFind(path, "mkdtemp", false))
    create(path, new Directory(), "mkdtemp")
    return encodeName(path, options)
  },
  link(existing, path) {
    const { node } = find(existing, "link")
    if (node instanceof Directory) throw fileError("EPERM", "link", readPath(existing))
    create(path, node, "link")
  },
  symlink: (target, path) => create(path, new Link(readPath(target, "target")), "symlink"),
  readlink(path, options) {
    const { node } = find(path, "readlink", false)
    if (!(node instanceof Link)) throw fileError("EINVAL", "readlink", readPath(path))
    return encodeName(node.target, options)
  },
  cp(from, to, options) {
    const steps = copyTree(from, to, options)
    for (let step = steps.next(); !step.done;) step = steps.next(step.value)
  },

  unlink(path) {
    const place = find(path, "unlink", false)
    if (place.node instanceof Directory) throw fileError("EISDIR", "unlink", readPath(path))
    put(place, undefined, "unlink")
  },
  rmdir(path, options) {
    if (!(find(path, "rmdir", false).node instanceof Directory)) {
      throw fileError("ENOTDIR", "rmdir", readPath(path))
    }
    pathFunctions.rm(path, options)
  },
  rm(path, options) {
    if (!tryToFind(path, "rm", false)) return
    const place = find(path, "rm", false)
    if (place.node instanceof Directory && place.node.entries.size > 0 && !options?.recursive) {
      throw fileError("ENOTEMPTY", "rm", readPath(path))
    }
    put(place, undefined, "rm")
  },

  utimes: (path, _, time) => setModified(find(path, "utime").node, time, "utime"),
  lutimes: (path, _, time) => setModified(find(path, "lutime", false).node, time, "lutime"),
  chmod: onlyCheck("chmod"),
  chown: onlyCheck("chown"),
  lchmod: onlyCheck("lchmod", false),
  lchown: onlyCheck("lchown", false),
}
