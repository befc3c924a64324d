// The synchronous functions of node:fs that open, read and write files. They lack the ending Sync.
import { current } from "../host.js"
import { process } from "../process.js"
import { Buffer } from "./node-buffer.js"
import { files } from "./node-constants.js"
import { abortError, integer, wrongType, wrongValue } from "./node-errors.js"
import { makeStats } from "./node-fs-stats.js"
import { Device, File, fileError, locate, put, readPath } from "./node-fs-tree.js"

/** @typedef {import("./node-errors.js").Fn} Fn */
/** @typedef {import("./node-fs-tree.js").Node} Node */
/** @typedef {{ node: Node, flags: number, position: number }} Descriptor */

const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = files

const MAX_OPEN = 4096

/** @param {{ write(bytes: Uint8Array): unknown }} stream @returns {Descriptor} */
const output = (stream) =>
  ({ node: new Device(() => 0, (bytes) => stream.write(bytes)), flags: O_WRONLY, position: 0 })

/** Those that the top level of the code has opened. All contexts see them. */
const shared = new Map([[0, { node: new Device(() => 0), flags: O_RDONLY, position: 0 }],
  [1, output(process.stdout)], [2, output(process.stderr)]])

/** The others end with their context, as their files do. @type {WeakMap<object, typeof shared>} */
const tables = new WeakMap()

/** A number that another context still has in a variable must not name one of our files. */
let lastNumber = 2

function openTable() {
  if (current.number === 0) return shared
  if (!tables.has(current)) tables.set(current, new Map())
  return /** @type {typeof shared} */ (tables.get(current))
}

/** @param {unknown} fd */
const checkNumber = (fd) => integer(fd, "fd", 0, Number.MAX_SAFE_INTEGER)

/** @param {any} fd @param {string} syscall */
function findDescriptor(fd, syscall) {
  const descriptor = openTable().get(checkNumber(fd)) ?? shared.get(fd)
  if (descriptor === undefined) throw fileError("EBADF", syscall)
  return descriptor
}

/** @param {any} flags */
function readFlags(flags) {
  if (typeof flags === "number") return flags
  const letters = `${flags}`.replace(/[sx+]/g, "")
  const mode = { r: O_RDONLY, w: O_CREAT | O_TRUNC, a: O_CREAT | O_APPEND }[letters]
  if (typeof mode !== "number" || letters === "r" && flags.includes("x")) {
    throw wrongValue("flags", flags)
  }
  const access = flags.includes("+") ? O_RDWR : letters === "r" ? O_RDONLY : O_WRONLY
  return mode | access | (flags.includes("x") ? O_EXCL : 0)
}

/** @param {unknown} path @param {unknown} given the flags @returns {Descriptor} */
function openPath(path, given) {
  const flags = readFlags(given), place = locate(path, "open", !(flags & (O_EXCL | O_NOFOLLOW)))
  /** @param {Parameters<typeof fileError>[0]} code */
  const fail = (code) => fileError(code, "open", readPath(path))
  if (place.node && flags & O_EXCL) throw fail("EEXIST")
  if (!place.node && !(flags & O_CREAT)) throw fail("ENOENT")

  const node = place.node ?? put(place, new File(), "open")
  if (node.type === files.S_IFLNK) throw fail("ELOOP")
  if (flags & (O_WRONLY | O_RDWR)) {
    if (!(node instanceof File)) throw fail("EISDIR")
    if (!node.isWritable) throw fail("EPERM")
    if (flags & O_TRUNC) node.resize(0)
  }
  return { node, flags, position: 0 }
}

/** @param {any} file a path, a number or a FileHandle @param {unknown} flags */
const openAny = (file, flags) => typeof (file?.fd ?? file) === "number"
  ? findDescriptor(file.fd ?? file, "open") : openPath(file, flags)

/** @param {Descriptor} descriptor @param {"read" | "write"} syscall */
function fileOf({ node, flags }, syscall) {
  if (!(node instanceof File)) throw fileError("EISDIR", syscall)
  if ((flags & 3) === (syscall === "read" ? O_WRONLY : O_RDONLY)) throw fileError("EBADF", syscall)
  return node
}

/** Returns undefined for the descriptor's own position. @param {unknown} position */
const readPosition = (position) => position == null || Number(position) === -1 ? undefined
  : integer(typeof position === "bigint" ? Number(position) : position, "position", 0,
    Number.MAX_SAFE_INTEGER)

/** @param {Descriptor} descriptor @param {Uint8Array} into @param {number} [position] */
function readAt(descriptor, into, position) {
  const count = fileOf(descriptor, "read").read(into, position ?? descriptor.position)
  if (position === undefined) descriptor.position += count
  return count
}

/** @param {Descriptor} descriptor @param {Uint8Array} bytes @param {number} [position] */
function writeAt(descriptor, bytes, position) {
  const file = fileOf(descriptor, "write")
  const start = descriptor.flags & O_APPEND ? file.size : position ?? descriptor.position
  file.write(bytes, start)
  if (position === undefined) descriptor.position = start + bytes.length
  return bytes.length
}

/** @param {unknown} view @param {any} [offset] @param {any} [length] @returns {Uint8Array} */
function sliceView(view, offset, length) {
  if (!ArrayBuffer.isView(view)) throw wrongType("buffer", "Buffer, TypedArray, or DataView", view)
  const start = integer(offset ?? 0, "offset", 0, view.byteLength), rest = view.byteLength - start
  return new Uint8Array(view.buffer, view.byteOffset + start,
    integer(length ?? rest, "length", 0, rest))
}

/** @param {unknown} data @param {string} [encoding] @returns {Uint8Array} */
export function toBytes(data, encoding) {
  if (typeof data === "string") return Buffer.from(data, encoding ?? "utf8")
  if (ArrayBuffer.isView(data)) return sliceView(data)
  throw wrongType("data", "string or an instance of Buffer, TypedArray, or DataView", data)
}

/** @param {any} given an encoding, or an object @returns {Record<string, any>} */
export function readOptions(given) {
  const options = typeof given === "string" ? { encoding: given } : given ?? {}
  if (typeof options !== "object") throw wrongType("options", "string or an object", given)

  const { encoding, signal } = options
  if (encoding && encoding !== "buffer" && !Buffer.isEncoding(encoding)) {
    throw wrongValue("encoding", encoding, "is invalid encoding")
  }
  if (signal?.aborted) throw abortError(signal.reason)
  return options
}

/** @param {Node} node @param {any} time a Date, or seconds @param {string} syscall */
export function setModified(node, time, syscall) {
  const ms = time instanceof Date ? time.getTime() : time * 1000
  if (!Number.isFinite(ms)) throw wrongType("time", "Date or a number of seconds", time)
  if (!node.isWritable) throw fileError("EPERM", syscall)
  if (!(node instanceof Device)) node.modified = Math.trunc(ms) // all contexts share the devices
}

/** @param {Descriptor} descriptor @param {number} size */
const resize = (descriptor, size) => fileOf(descriptor, "write")
  .resize(Math.max(integer(size, "len", -Infinity, Infinity), 0))

/** @param {(d: Descriptor, bytes: Uint8Array, position?: number) => number} move @returns {Fn} */
const vectored = (move) => (fd, views, given) => {
  const descriptor = findDescriptor(fd, move === readAt ? "read" : "write")
  const position = readPosition(given)
  let total = 0
  for (const view of views) {
    total += move(descriptor, sliceView(view), position === undefined ? position : position + total)
  }
  return total
}

/** @param {string} flag @returns {Fn} */
const writeWhole = (flag) => (file, data, given) => {
  const options = readOptions(given), bytes = toBytes(data, options.encoding)
  writeAt(openAny(file, options.flag ?? flag), bytes)
}

/** Files have no owners, modes or disk, so some functions only check. @param {string} syscall */
const onlyCheck = (syscall) => (/** @type {unknown} */ fd) => void findDescriptor(fd, syscall)

/** @type {Record<string, Fn>} */
export const fileFunctions = {
  open(path, flags) {
    const table = openTable()
    if (table.size >= MAX_OPEN) throw fileError("EMFILE", "open", readPath(path))
    table.set(lastNumber + 1, openPath(path, flags ?? "r"))
    return ++lastNumber
  },
  close(fd) { // as in workerd, a number that is not open is no error
    if (checkNumber(fd) > 2 && !openTable().delete(fd)) shared.delete(fd)
  },

  read(fd, view, offset, length, position) {
    if (typeof offset === "object" && offset !== null) ({ offset, length, position } = offset)
    return readAt(findDescriptor(fd, "read"), sliceView(view, offset, length),
      readPosition(position))
  },
  write(fd, data, offset, length, position) {
    const descriptor = findDescriptor(fd, "write")
    if (typeof data === "string") { // its arguments are a position and an encoding
      return writeAt(descriptor, toBytes(data, length), readPosition(offset))
    }
    if (typeof offset === "object" && offset !== null) ({ offset, length, position } = offset)
    return writeAt(descriptor, sliceView(data, offset, length), readPosition(position))
  },
  readv: vectored(readAt),
  writev: vectored(writeAt),

  readFile(file, given) {
    const { encoding, flag } = readOptions(given), descriptor = openAny(file, flag ?? "r")
    const bytes = Buffer.alloc(Math.max(descriptor.node.size - descriptor.position, 0))
    readAt(descriptor, bytes)
    return encoding && encoding !== "buffer" ? bytes.toString(encoding) : bytes
  },
  writeFile: writeWhole("w"),
  appendFile: writeWhole("a"),

  truncate: (path, size) => resize(openAny(path, "r+"), size ?? 0),
  ftruncate: (fd, size) => resize(findDescriptor(fd, "ftruncate"), size ?? 0),
  fstat: (fd, options) => makeStats(findDescriptor(fd, "fstat").node, options),
  futimes: (fd, _, time) => setModified(findDescriptor(fd, "futime").node, time, "futime"),
  fchmod: onlyCheck("fchmod"),
  fchown: onlyCheck("fchown"),
  fdatasync: onlyCheck("fdatasync"),
  fsync: onlyCheck("fsync"),
}
