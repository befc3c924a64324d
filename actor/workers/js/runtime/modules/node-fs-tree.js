// The files of node:fs. They are values in the isolate's heap, which bounds them, and nothing here
// can name a real file.
//
// As in workerd, each request, each instance of an object, and the top level of the code has a /tmp
// of its own, which ends with it. So no request sees what another one has left behind.
import { current, host } from "../host.js"
import { load } from "../lazy.js"
import { URL } from "../url.js"
import { Buffer } from "./node-buffer.js"
import { errno, files } from "./node-constants.js"
import { nodeError, wrongType, wrongValue } from "./node-errors.js"

/** The largest file, as in workerd. */
const MAX_FILE = 128 << 20
const MAX_PATH = 4096
const MAX_LINKS = 40

/** @type {Record<string, string>} */
const reasons = {
  EBADF: "bad file descriptor", EEXIST: "file already exists", EINVAL: "invalid argument",
  EISDIR: "illegal operation on a directory", ELOOP: "too many symbolic links encountered",
  EMFILE: "too many open files", ENAMETOOLONG: "name too long",
  ENOENT: "no such file or directory", ENOTDIR: "not a directory",
  ENOTEMPTY: "directory not empty", EPERM: "operation not permitted",
}

/** @param {keyof typeof errno} code @param {string} syscall @param {string} [path] */
export function fileError(code, syscall, path) {
  const message = `${code}: ${reasons[code]}, ${syscall}${path === undefined ? "" : ` '${path}'`}`
  return Object.assign(nodeError(Error, code, message), { errno: -errno[code], syscall, path })
}

/** What all entries of a directory have. As in workerd, only utimes sets a time. */
export class Node {
  type = 0 // such as S_IFREG
  isWritable = true
  size = 0
  modified = 0
}

export class File extends Node {
  type = files.S_IFREG
  /** It may be longer than size, and then has zeros there. @type {Uint8Array} */
  bytes = new Uint8Array(0)

  /** @param {number} size */
  resize(size) {
    if (size > MAX_FILE) throw nodeError(Error, "EPERM", "File size limit exceeded")
    if (size > this.bytes.length || size < this.bytes.length / 2) {
      // A file that grows gets room for an eighth more, so that appending takes linear time.
      const room = size > this.size && this.size > 0 ? size >> 3 : 0
      const bytes = new Uint8Array(size + room)
      bytes.set(this.bytes.subarray(0, Math.min(size, this.size)))
      this.bytes = bytes
    } else if (size < this.size) {
      this.bytes.fill(0, size, this.size)
    }
    this.size = size
  }

  /** Returns how many bytes it has read. @param {Uint8Array} into @param {number} position */
  read(into, position) {
    const part = this.bytes.subarray(position, Math.min(this.size, position + into.length))
    into.set(part)
    return part.length
  }

  /** @param {Uint8Array} bytes @param {number} position */
  write(bytes, position) {
    if (bytes.length === 0) return
    this.resize(Math.max(this.size, position + bytes.length))
    this.bytes.set(bytes, position)
  }
}

/** It has no size, so readFile finds it empty. */
export class Device extends File {
  type = files.S_IFCHR

  /** @param {(into: Uint8Array) => number} read @param {(bytes: Uint8Array) => void} write */
  constructor(read, write = () => {}) {
    super()
    this.read = read
    this.write = write
  }

  resize() {}
}

export class Link extends Node {
  type = files.S_IFLNK

  /** @param {string} target */
  constructor(target) {
    super()
    this.target = target
  }
}

export class Directory extends Node {
  type = files.S_IFDIR

  /** @param {Record<string, Node>} [fixed] the entries of one that cannot be changed */
  constructor(fixed) {
    super()
    this.entries = new Map(Object.entries(fixed ?? {}))
    this.isWritable = fixed === undefined
  }
}

/** @param {Uint8Array} into */
const readZeros = (into) => into.fill(0).length

const devices = new Directory({
  null: new Device(() => 0),
  zero: new Device(readZeros),
  full: new Device(readZeros, () => {
    throw fileError("EPERM", "write", "/dev/full")
  }),
  random: new Device((into) => load("node:crypto").randomFillSync(into).length),
})

/** The content of a file of /bundle stays out of the heap until code asks for it. */
class BundledFile extends File {
  isWritable = false

  /** @param {() => Uint8Array} read */
  constructor(read) {
    super()
    /** @type {Uint8Array | undefined} */
    let bytes
    Object.defineProperties(this, {
      bytes: { get: () => bytes ??= read() },
      size: { get: () => this.bytes.length },
    })
  }
}

function makeBundle() {
  const bundle = new Directory({
    "worker.js": new BundledFile(() => new Uint8Array(host.readBundle())),
  })

  // The bundler sets this: see cmd/workers/wrangler/bundle_files.go.
  const added = Reflect.get(globalThis, Symbol.for("ringfence.files")) ?? []
  for (const [path, base64] of added) {
    const names = path.split("/"), last = names.pop()
    let directory = bundle
    for (const name of names) {
      if (!(directory.entries.get(name) instanceof Directory)) {
        directory.entries.set(name, new Directory({}))
      }
      directory = /** @type {Directory} */ (directory.entries.get(name))
    }
    directory.entries.set(last, new BundledFile(() => Buffer.from(base64, "base64")))
  }
  return bundle
}

/** @type {Directory | undefined} */
let bundle

/** The root directory of each context. @type {WeakMap<object, Directory>} */
const roots = new WeakMap()

function openRoot() {
  let root = roots.get(current)
  if (root === undefined) {
    root = new Directory({ bundle: bundle ??= makeBundle(), tmp: new Directory(), dev: devices })
    roots.set(current, root)
  }
  return root
}

/** Returns a path as text. @param {any} path a string, a Buffer or a file URL */
export function readPath(path, name = "path") {
  const text = path instanceof URL ? load("./modules/node-url.js").fileURLToPath(path)
    : path instanceof Uint8Array ? Buffer.from(path).toString() : path
  if (typeof text !== "string") throw wrongType(name, "string, Buffer or URL", path)
  if (text.includes("\0")) throw wrongValue(name, text, "must be a string without null bytes")
  return text
}

/**
 * @typedef {object} Place where a path leads
 * @property {string} path absolute, and without links
 * @property {Directory} parent
 * @property {string} name
 * @property {Node | undefined} node
 */

/**
 * Follows a path. Only its last name may be missing.
 * @param {unknown} given
 * @param {string} syscall for errors
 * @param {boolean} followsLast whether to follow a link at the end
 * @returns {Place}
 */
export function locate(given, syscall, followsLast = true) {
  const path = readPath(given), root = openRoot()
  if (path.length > MAX_PATH) throw fileError("ENAMETOOLONG", syscall, path)
  if (path === "") throw fileError("ENOENT", syscall, path)

  /** @param {string} text */
  const split = (text) => text.split("/").filter((name) => name !== "" && name !== ".").reverse()
  const left = split(path[0] === "/" ? path : `/bundle/${path}`)
  /** @type {Place[]} */
  const trail = [{ path: "", parent: root, name: "", node: root }]

  for (let links = 0, name; (name = left.pop()) !== undefined;) {
    const { node: parent, path: above } = trail[trail.length - 1]
    if (!(parent instanceof Directory)) {
      throw fileError(parent && syscall === "mkdir" ? "ENOTDIR" : "ENOENT", syscall, path)
    }

    const node = parent.entries.get(name)
    if (name === "..") {
      if (trail.length > 1) trail.pop()
    } else if (node instanceof Link && (followsLast || left.length > 0)) {
      if (++links > MAX_LINKS) throw fileError("ELOOP", syscall, path)
      if (node.target[0] === "/") trail.length = 1
      left.push(...split(node.target))
    } else {
      trail.push({ path: `${above}/${name}`, parent, name, node })
    }
  }

  const place = trail[trail.length - 1]
  return { ...place, path: place.path || "/" }
}

/**
 * Is locate for a path that must exist.
 * @param {unknown} path @param {string} syscall @param {boolean} [followsLast]
 */
export function find(path, syscall, followsLast) {
  const { node, ...place } = locate(path, syscall, followsLast)
  if (node === undefined) throw fileError("ENOENT", syscall, readPath(path))
  return { node, ...place }
}

/**
 * Puts a node at a place, or with undefined removes the one there.
 * @template {Node | undefined} T
 * @param {Place} place @param {T} node @param {string} syscall
 */
export function put({ parent, name, path }, node, syscall) {
  if (!parent.isWritable) throw fileError("EPERM", syscall, path)
  if (node === undefined) parent.entries.delete(name)
  else parent.entries.set(name, node)
  return node
}
