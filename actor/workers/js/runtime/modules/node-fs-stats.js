// What node:fs says about files: Stats, Dirent and Dir.
import { nextTick } from "../process.js"
import { files } from "./node-constants.js"
import { nodeError } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */
/** @typedef {import("./node-fs-tree.js").Node} Node */

/** @param {object} prototype @param {(value: any) => number} typeOf */
function addTests(prototype, typeOf) {
  for (const [name, type] of Object.entries({
    isBlockDevice: files.S_IFBLK, isCharacterDevice: files.S_IFCHR, isDirectory: files.S_IFDIR,
    isFIFO: files.S_IFIFO, isFile: files.S_IFREG, isSocket: files.S_IFSOCK,
    isSymbolicLink: files.S_IFLNK,
  })) {
    Object.assign(prototype, { [name]() { return typeOf(this) === type } })
  }
}

export class Stats {}
addTests(Stats.prototype, (stats) => Number(stats.mode) & files.S_IFMT)

/** @param {Node} node @param {{ bigint?: boolean }} [options] */
export function makeStats({ type, isWritable, size, modified }, options) {
  const times = { atime: 0, mtime: modified, ctime: modified, birthtime: 0 }
  /** @type {(value: number) => number | bigint} */
  const convert = options?.bigint ? BigInt : Number
  /** @type {any} */
  const stats = new Stats()

  for (const [name, value] of Object.entries({
    dev: type === files.S_IFCHR ? 1 : 0, ino: 0, mode: type | (isWritable ? 0o666 : 0o444),
    nlink: 1, uid: 0, gid: 0, rdev: 0, size, blksize: 0, blocks: 0,
  })) {
    stats[name] = convert(value)
  }
  for (const [name, ms] of Object.entries(times)) {
    stats[`${name}Ms`] = convert(ms)
    if (options?.bigint) stats[`${name}Ns`] = BigInt(ms) * 1_000_000n
  }
  for (const [name, ms] of Object.entries(times)) stats[name] = new Date(ms)
  return stats
}

const typeKey = Symbol("type")

export class Dirent {
  /** @param {unknown} name @param {number} type @param {string} parentPath */
  constructor(name, type, parentPath) {
    this.name = name
    this.parentPath = parentPath
    Object.defineProperty(this, typeKey, { value: type })
  }

  get path() { return this.parentPath }
}
addTests(Dirent.prototype, (dirent) => dirent[typeKey])

/** Gives the result of a function to a callback, or without one returns a promise. @type {Fn} */
const answer = (run, callback) => {
  const promise = new Promise((resolve) => resolve(run()))
  if (callback === undefined) return promise
  promise.then((result) => nextTick(callback, null, result), (error) => nextTick(callback, error))
  return undefined
}

export class Dir {
  /** @type {Iterator<Dirent> | undefined} */
  #entries

  /** @param {string} path @param {Dirent[]} entries */
  constructor(path, entries) {
    this.path = path
    this.#entries = entries.values()
  }

  #open() {
    if (this.#entries) return this.#entries
    throw nodeError(Error, "ERR_DIR_CLOSED", "Directory handle was closed")
  }

  readSync() { return this.#open().next().value ?? null }

  closeSync() {
    this.#open()
    this.#entries = undefined
  }

  /** @param {Fn} [callback] */
  read(callback) { return answer(() => this.readSync(), callback) }

  /** @param {Fn} [callback] */
  close(callback) { return answer(() => this.closeSync(), callback) }

  async* entries() {
    try {
      for (let entry; (entry = this.readSync()) !== null;) yield entry
    } finally {
      this.#entries = undefined
    }
  }

  [Symbol.asyncIterator]() { return this.entries() }
  [Symbol.dispose]() { this.#entries = undefined }
  async [Symbol.asyncDispose]() { this.#entries = undefined }
}
