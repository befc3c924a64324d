// The forms of node:fs that return promises, and FileHandle.
import { ReadableStream } from "../streams.js"
import { Buffer } from "./node-buffer.js"
import { files } from "./node-constants.js"
import { EventEmitter } from "./node-events.js"
import { fileFunctions, readOptions } from "./node-fs-files.js"
import { copyTree, pathFunctions } from "./node-fs-paths.js"
import { ReadStream, WriteStream } from "./node-fs-streams.js"
import { fileError } from "./node-fs-tree.js"
import { refusedFunction } from "./refused.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** The size of a buffer that read makes itself. */
const READ_SIZE = 16 * 1024

/** Returns the arguments of read after fd, with a buffer first. @param {any[]} args */
export function completeRead(args) {
  if (ArrayBuffer.isView(args[0]) || args.length > 1) return args
  return [args[0]?.buffer ?? Buffer.alloc(READ_SIZE), args[0]]
}

/**
 * Returns writeFile or appendFile, which here also take the pieces of an iterable.
 * @param {string} flag
 * @returns {Fn}
 */
const writeWhole = (flag) => async (file, data, given) => {
  const options = { flag, ...readOptions(given) }
  const iterate = data?.[Symbol.asyncIterator] ?? data?.[Symbol.iterator]
  if (typeof data === "string" || ArrayBuffer.isView(data) || !iterate) {
    return fileFunctions.writeFile(file, data, options)
  }

  const isOpen = typeof (file?.fd ?? file) === "number"
  const fd = isOpen ? file : fileFunctions.open(file, options.flag), pieces = iterate.call(data)
  try {
    for (let next; !(next = await pieces.next()).done;) {
      fileFunctions.writeFile(fd, await next.value, options)
    }
  } catch (error) {
    await pieces.return?.()
    throw error
  } finally {
    if (!isOpen) fileFunctions.close(fd)
  }
  return undefined
}

const writeFile = writeWhole("w"), appendFile = writeWhole("a")

class FileHandle extends EventEmitter {
  /** @param {number} fd */
  constructor(fd) {
    super()
    this.fd = fd
  }

  async close() {
    if (this.fd < 0) return
    fileFunctions.close(this.fd)
    this.fd = -1
    this.emit("close")
  }

  /** @param {any} [options] */
  createReadStream(options) { return new ReadStream(null, { ...options, fd: this }) }

  /** @param {any} [options] */
  createWriteStream(options) { return new WriteStream(null, { ...options, fd: this }) }

  /** @param {{ autoClose?: boolean }} [options] */
  readableWebStream(options) {
    const close = () => options?.autoClose ? this.close() : undefined
    return new ReadableStream({
      cancel: close,
      pull: (/** @type {ReadableStreamDefaultController} */ controller) => {
        const bytes = new Uint8Array(READ_SIZE), count = fileFunctions.read(this.fd, bytes)
        if (count > 0) return controller.enqueue(bytes.subarray(0, count))
        controller.close()
        return close()
      },
    })
  }

  [Symbol.asyncDispose]() { return this.close() }
}

/** The methods of FileHandle, as functions of its number. @type {Record<string, Fn>} */
const methods = {
  appendFile, writeFile,
  chmod: fileFunctions.fchmod,
  chown: fileFunctions.fchown,
  datasync: fileFunctions.fdatasync,
  readFile: fileFunctions.readFile,
  readLines: refusedFunction("FileHandle.readLines"),
  stat: fileFunctions.fstat,
  sync: fileFunctions.fsync,
  truncate: fileFunctions.ftruncate,
  utimes: fileFunctions.futimes,
  read(fd, ...given) {
    const args = completeRead(given)
    return { bytesRead: fileFunctions.read(fd, ...args), buffer: args[0] }
  },
  readv: (fd, buffers, at) => ({ bytesRead: fileFunctions.readv(fd, buffers, at), buffers }),
  write: (fd, buffer, ...rest) =>
    ({ bytesWritten: fileFunctions.write(fd, buffer, ...rest), buffer }),
  writev: (fd, buffers, at) => ({ bytesWritten: fileFunctions.writev(fd, buffers, at), buffers }),
}

for (const [name, method] of Object.entries(methods)) {
  Object.assign(FileHandle.prototype, /** @type {Record<string, Fn>} */ ({
    async [name](...args) {
      if (this.fd < 0) throw fileError("EBADF", name)
      return method(this.fd, ...args)
    },
  }))
}

const { readFile, truncate } = fileFunctions

/** @type {Record<string, any>} */
export const promises = {}

for (const [name, run] of Object.entries({ ...pathFunctions, readFile, truncate })) {
  promises[name] = { async [name](/** @type {unknown[]} */ ...args) { return run(...args) } }[name]
}

Object.assign(promises, { FileHandle, appendFile, constants: files, writeFile },
  /** @type {Record<string, Fn>} */ ({
    open: async (path, flags) => new FileHandle(fileFunctions.open(path, flags)),
    async cp(from, to, options) {
      const steps = copyTree(from, to, options)
      for (let step = steps.next(); !step.done;) step = steps.next(await step.value)
    },
    async* glob(patterns, options) {
      for (const entry of pathFunctions.glob(patterns, options)) yield entry
    },
    watch: refusedFunction("fs.watch"),
  }))
