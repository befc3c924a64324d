// Frames, and the values in them. engine/child_wire.go is the other end. A frame is its size in
// four bytes, its kind in one, and a list.
import { Handle } from "./handles.js"
import { exit, read, viewBytes, write } from "./node.js"

const NULL = 0, FALSE = 1, TRUE = 2, NUMBER = 3, TEXT = 4, UNITS = 5, BYTES = 6, LIST = 7,
  OBJECT = 8, NATIVE = 9, UNDEFINED = 10, DATE = 11

const HEAD = 5 // bytes before the content of a frame, or of a value that has a size
const SMALL = 1 << 16, LARGE = 4 << 20 // a buffer that has passed LARGE shrinks again
const DEEPEST = 10_000

const { ArrayBuffer, DataView, Date, Object, Uint8Array } = globalThis
const { isArray } = Array, { isView } = ArrayBuffer, { defineProperty } = Object

/** Memory for frames, with a view for numbers, and one of Node for text. */
class Space {
  /** @param {number} size */
  constructor(size) {
    this.memory = new ArrayBuffer(size)
    this.bytes = new Uint8Array(this.memory)
    this.numbers = new DataView(this.memory)
    this.size = size
    this.#text = viewBytes(this.memory, 0, size)
  }

  #text

  /** @param {string} text @param {number} at @param {"utf8" | "utf16le"} encoding */
  writeText(text, at, encoding) { return this.#text.write(text, at, encoding) }

  /** @param {number} start @param {number} end @param {"utf8" | "utf16le"} encoding */
  readText(start, end, encoding) { return this.#text.toString(encoding, start, end) }
}

let out = new Space(SMALL), written = 0, complete = 0, sent = 0
let input = new Space(SMALL), taken = 0, received = 0, at = 0
let maxFrame = Infinity

/** The kind of the frame that receive has returned last. */
export let kind = 0

/** Returns the bytes that frames occupy. */
export const measureFrames = () => out.size + input.size

/** Ends the process at a larger frame: an array can have one text a million times. */
export function limitFrames(/** @type {number} */ bytes) {
  maxFrame = bytes
}

/** @param {ArrayBufferLike | ArrayBufferView} value @returns {Uint8Array} */
export function toBytes(value) {
  if (value instanceof Uint8Array) return value
  if (!value?.byteLength) return new Uint8Array(0) // it may be detached
  return isView(value) ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value)
}

/** @param {number} size */
function makeRoom(size) {
  if (written + size <= out.size) return
  if (written - complete > maxFrame) exit("out of memory")
  const larger = new Space(Math.max(2 * out.size, written + size))
  larger.bytes.set(new Uint8Array(out.memory, 0, written))
  out = larger
}

/** @param {number} tag @param {number} size */
function putHead(tag, size) {
  out.bytes[written] = tag
  out.numbers.setUint32(written + 1, size, true)
  written += HEAD
}

/** @param {string} text */
function putText(text) {
  const { length } = text
  makeRoom(HEAD + 3 * length)
  const start = written + HEAD
  let size = 0, tag = TEXT
  if (length < 32) { // a call of Node takes longer than this loop
    for (let c; size < length && (c = text.charCodeAt(size)) < 128; size++) {
      out.bytes[start + size] = c
    }
  }
  if (size < length) {
    if (!/** @type {any} */ (text).isWellFormed()) tag = UNITS
    size = out.writeText(text, start, tag === TEXT ? "utf8" : "utf16le")
  }
  putHead(tag, size)
  written += size
}

/** @param {any} value @param {number} depth */
function put(value, depth) {
  makeRoom(9)
  if (typeof value === "number") {
    out.bytes[written] = NUMBER
    out.numbers.setFloat64(written + 1, value, true)
    written += 9
  } else if (typeof value === "string") {
    putText(value)
  } else if (typeof value === "boolean") {
    out.bytes[written++] = value ? TRUE : FALSE
  } else if (value === null || typeof value !== "object") {
    out.bytes[written++] = NULL
  } else if (isArray(value) && depth < DEEPEST) {
    const { length } = value
    putHead(LIST, length)
    for (let i = 0; i < length; i++) put(value[i], depth + 1)
  } else if (isView(value) || value instanceof ArrayBuffer) {
    const bytes = toBytes(value), { length } = bytes
    makeRoom(HEAD + length)
    putHead(BYTES, length)
    if (length > 0) out.bytes.set(bytes, written)
    written += length
  } else {
    const key = Handle.read(value)
    if (key === undefined) out.bytes[written++] = NULL
    else putHead(NATIVE, key)
  }
}

/** Adds a frame to those that flush sends. @param {number} kind @param {unknown[]} values */
export function queue(kind, values) {
  written = complete // a full stack may have cut the last frame short
  makeRoom(HEAD)
  out.bytes[written + 4] = kind
  written += HEAD
  put(values, 0)
  out.numbers.setUint32(complete, written - complete, true)
  complete = written
}

export function flush() {
  while (sent < complete) sent += write(out.bytes, sent, complete)
  written = complete = sent = 0
  if (out.size > LARGE) out = new Space(SMALL)
}

/** @returns {any} */
function take() {
  const tag = input.bytes[at++]
  if (tag < NUMBER) return tag === NULL ? null : tag === TRUE
  if (tag === NUMBER) return input.numbers.getFloat64((at += 8) - 8, true)
  if (tag >= UNDEFINED) return tag === DATE ? new Date(take()) : undefined
  const size = input.numbers.getUint32(at, true), start = at += 4
  switch (tag) {
    case TEXT:
      return size === 0 ? "" : input.readText(start, at += size, "utf8")
    case UNITS:
      return input.readText(start, at += size, "utf16le")
    case BYTES:
      return input.memory.slice(start, at += size)
    case LIST: {
      const list = []
      for (let i = 0; i < size; i++) list[i] = take()
      return list
    }
    case OBJECT:
      return takeObject(size)
  }
  return new Handle(size)
}

/** @param {number} size counts names and values */
function takeObject(size) {
  /** @type {Record<string, unknown>} */
  const object = {}
  for (let i = 0; i < size; i += 2) setOwn(object, take(), take())
  return object
}

/** @param {Record<string, unknown>} object @param {string} name @param {unknown} value */
export function setOwn(object, name, value) {
  if (name in object) { // such as __proto__, whose setter must not run
    defineProperty(object, name, { value, writable: true, enumerable: true, configurable: true })
  } else {
    object[name] = value
  }
}

/** @param {number} size */
function moveInput(size) {
  const next = size > input.size || input.size > LARGE ? new Space(Math.max(size, SMALL)) : input
  next.bytes.set(new Uint8Array(input.memory, taken, received - taken))
  input = next
  received -= taken
  taken = 0
}

/** Sends the queued frames, and blocks until one has come. @returns {any[]} its values */
export function receive() {
  for (flush(); ;) {
    const size = received - taken >= HEAD ? input.numbers.getUint32(taken, true) : HEAD
    if (received - taken >= size) {
      kind = input.bytes[taken + 4]
      at = taken + HEAD
      taken += size
      const values = take()
      if (taken === received && input.size > LARGE) moveInput(0)
      return values
    }
    if (taken === received) taken = received = 0
    if (taken + size > input.size) moveInput(size)
    const count = read(input.bytes, received)
    if (count === 0) exit("") // the node has ended
    received += count
  }
}
