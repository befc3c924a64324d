import { Blob, File, blobBytes } from "./blob.js"
import { iterate, withEntry } from "./entries.js"
import { flags } from "./flags.js"
import { host } from "./host.js"
import { badArgument, expose, wellFormed } from "./webidl.js"

/** @typedef {[string, string | File]} Entry */

/** @type {(form: FormData) => Entry[]} */
let entriesOf

/**
 * @param {string} name
 * @param {unknown} value
 * @param {string | undefined} filename
 * @returns {string | File}
 */
function valueOf(name, value, filename) {
  if (!(value instanceof Blob)) return wellFormed(value)
  if (value instanceof File && filename === undefined) return value
  // workerd names a Blob after its field, where the standard says "blob".
  return new File([value], filename ?? name, { type: value.type })
}

export class FormData {
  /** @type {Entry[]} */
  #list = []

  /**
   * @param {string} name
   * @param {string | Blob} value
   * @param {string} [filename]
   */
  append(name, value, filename = undefined) {
    if (arguments.length < 2) throw badArgument("FormData", "append", 2, "File or Blob or string")
    name = wellFormed(name)
    this.#list.push([name, valueOf(name, value, filename)])
  }

  /** @param {string} name */
  delete(name) {
    name = wellFormed(name)
    this.#list = this.#list.filter((entry) => entry[0] !== name)
  }

  /** @param {string} name */
  get(name) {
    name = wellFormed(name)
    return this.#list.find((entry) => entry[0] === name)?.[1] ?? null
  }

  /** @param {string} name */
  getAll(name) {
    name = wellFormed(name)
    return this.#list.filter((entry) => entry[0] === name).map((entry) => entry[1])
  }

  /** @param {string} name */
  has(name) {
    name = wellFormed(name)
    return this.#list.some((entry) => entry[0] === name)
  }

  /**
   * @param {string} name
   * @param {string | Blob} value
   * @param {string} [filename]
   */
  set(name, value, filename = undefined) {
    if (arguments.length < 2) throw badArgument("FormData", "set", 2, "File or Blob or string")
    name = wellFormed(name)
    this.#list = withEntry(this.#list, name, valueOf(name, value, filename))
  }

  entries() { return iterate(() => this.#list, (entry) => [entry[0], entry[1]]) }
  keys() { return iterate(() => this.#list, (entry) => entry[0]) }
  values() { return iterate(() => this.#list, (entry) => entry[1]) }
  [Symbol.iterator]() { return this.entries() }

  /**
   * @param {(value: string | File, name: string, form: FormData) => void} callback
   * @param {unknown} [self]
   */
  forEach(callback, self = undefined) {
    if (typeof callback !== "function") {
      throw badArgument("FormData", "forEach", 1, "function")
    }
    for (let i = 0; i < this.#list.length; i++) {
      callback.call(self, this.#list[i][1], this.#list[i][0], this)
    }
  }

  static {
    entriesOf = (form) => form.#list
  }
}

expose(FormData)

/**
 * Returns the form in a body, or throws a TypeError.
 * @param {string | null} contentType
 * @param {Uint8Array | ArrayBuffer} bytes
 */
export function parseForm(contentType, bytes) {
  if (contentType == null) {
    throw new TypeError("Parsing a Body as FormData requires a Content-Type header.")
  }
  const parsed = host.parseForm(contentType, bytes)
  if (typeof parsed === "string") throw new TypeError(parsed)
  const form = new FormData(), list = entriesOf(form)
  for (const [name, value, filename = "", type] of parsed) {
    list.push([name, typeof value === "string" ? value
      : flags.formdata_parser_supports_files ? new File([value], filename, { type })
      : host.decodeText(value, true, false)])
  }
  return form
}

/** Returns a form as multipart/form-data. The type names the boundary. @param {FormData} form */
export function encodeForm(form) {
  const [type, bytes] = host.encodeForm(entriesOf(form).map(([name, value]) =>
    typeof value === "string" ? [name, value] : [name, blobBytes(value), value.name, value.type]))
  return { type, bytes: new Uint8Array(bytes) }
}
