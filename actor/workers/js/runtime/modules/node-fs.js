// node:fs and node:fs/promises, in memory: see node-fs-tree.js. All forms of a function do their
// work at once, and differ only in how they answer.
import { Blob } from "../blob.js"
import { nextTick } from "../process.js"
import { files } from "./node-constants.js"
import { checkType } from "./node-errors.js"
import { fileFunctions } from "./node-fs-files.js"
import { pathFunctions } from "./node-fs-paths.js"
import { completeRead, promises } from "./node-fs-promises.js"
import { Dir, Dirent, Stats } from "./node-fs-stats.js"
import { ReadStream, WriteStream } from "./node-fs-streams.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const promisified = Symbol.for("nodejs.util.promisify.custom")

/**
 * Returns the form with a callback. As in Node.js, a wrong argument throws at once.
 * @param {string} name
 * @param {(...args: any[]) => unknown[]} run returns the results for the callback
 * @returns {Fn}
 */
const withCallback = (name, run) => ({
  [name](/** @type {unknown[]} */ ...args) {
    const callback = checkType(args.pop(), "cb", "function")
    try {
      nextTick(callback, null, ...run(...args))
    } catch (/** @type {any} */ error) {
      if (error instanceof TypeError || error instanceof RangeError) throw error
      nextTick(callback, error)
    }
  },
})[name]

/** @param {unknown} path */
function existsSync(path) {
  try {
    pathFunctions.access(path)
    return true
  } catch {
    return false
  }
}

const { F_OK, R_OK, W_OK, X_OK } = files

/** @type {Record<string, any>} */
export const fs = {
  Dir, Dirent, F_OK, R_OK, ReadStream, Stats, W_OK, WriteStream, X_OK, existsSync, promises,
  FileReadStream: ReadStream, FileWriteStream: WriteStream, constants: files,
}

for (const [name, run] of Object.entries({ ...fileFunctions, ...pathFunctions })) {
  fs[`${name}Sync`] = run
  fs[name] = withCallback(name, (...args) => [run(...args)].filter((value) => value !== undefined))
}

// These also pass their buffers to the callback.
for (const [name, countName, bufferName] of [["read", "bytesRead", "buffer"],
  ["readv", "bytesRead", "buffers"], ["write", "bytesWritten", "buffer"],
  ["writev", "bytesWritten", "buffers"]]) {
  /** @type {Fn} */
  const run = (fd, ...given) => {
    const args = name === "read" ? completeRead(given) : given
    return [fileFunctions[name](fd, ...args), args[0]]
  }

  fs[name] = withCallback(name, run)
  fs[name][promisified] = async (/** @type {unknown[]} */ ...args) => {
    const [count, buffer] = run(...args)
    return { [countName]: count, [bufferName]: buffer }
  }
}

const { close } = fs

Object.assign(fs, /** @type {Record<string, Fn>} */ ({
  close: (fd, callback = () => {}) => close(fd, callback),
  exists: (path, callback) => nextTick(checkType(callback, "cb", "function"), existsSync(path)),
  cp(...args) {
    const callback = checkType(args.pop(), "cb", "function")
    promises.cp(...args).then(() => nextTick(callback, null),
      (/** @type {unknown} */ error) => nextTick(callback, error))
  },
  createReadStream: (path, options) => new ReadStream(path, options),
  createWriteStream: (path, options) => new WriteStream(path, options),
  openAsBlob: async (path, options) =>
    new Blob([fileFunctions.readFile(path)], { type: options?.type ?? "" }),
}))

fs.exists[promisified] = async (/** @type {unknown} */ path) => existsSync(path)
fs.realpath.native = fs.realpath
fs.realpathSync.native = fs.realpathSync

export { promises as fs_promises }
