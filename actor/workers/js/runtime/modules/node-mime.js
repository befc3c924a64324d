// util.MIMEType, after the MIME Sniffing Standard.
import { nodeError } from "./node-errors.js"

const token = /^[\w!#$%&'*+.^`|~-]+$/, quotable = /^[\t -~\x80-\xff]*$/
const parameter = /;[\t\n\r ]*([^;=]*)(?:=(?:"((?:\\[^]?|[^"\\])*)[^;]*|([^;]*)))?/g

/** @param {unknown} value @param {string} part */
function checkSyntax(value, part, pattern = token) {
  if (pattern.test(`${value}`)) return `${value}`
  throw nodeError(TypeError, "ERR_INVALID_MIME_SYNTAX",
    `The MIME syntax for a ${part} in "${value}" is invalid`)
}

export class MIMEParams {
  /** @type {Map<string, string>} */
  #all = new Map()

  /** @param {string} name */
  get(name) { return this.#all.get(`${name}`.toLowerCase()) ?? null }
  /** @param {string} name */
  has(name) { return this.get(name) !== null }
  /** @param {string} name */
  delete(name) { this.#all.delete(`${name}`.toLowerCase()) }
  /** @param {string} name @param {string} value */
  set(name, value) {
    this.#all.set(checkSyntax(name, "parameter name").toLowerCase(),
      checkSyntax(value, "parameter value", quotable))
  }

  entries() { return this.#all.entries() }
  keys() { return this.#all.keys() }
  values() { return this.#all.values() }
  [Symbol.iterator]() { return this.entries() }
  toJSON() { return this.toString() }

  /** The space after each semicolon is workerd's. */
  toString() {
    return Array.from(this.#all, ([name, value]) =>
      `${name}=${token.test(value) ? value : `"${value.replace(/["\\]/g, "\\$&")}"`}`).join("; ")
  }
}

export class MIMEType {
  #type = ""
  #subtype = ""
  #params = new MIMEParams()

  /** @param {unknown} input */
  constructor(input) {
    const [, type = "", subtype = "", rest = ""] =
      /^([^/]*)\/?([^;]*)([^]*)$/.exec(`${input}`.trim()) ?? []
    this.type = type
    this.subtype = subtype.trimEnd()
    for (const [, name, quoted, bare] of rest.matchAll(parameter)) {
      const value = quoted?.replace(/\\([^])/g, "$1") ?? (bare?.trimEnd() || null)
      if (value !== null && token.test(name) && quotable.test(value) && !this.#params.has(name)) {
        this.#params.set(name, value)
      }
    }
  }

  get type() { return this.#type }
  set type(value) { this.#type = checkSyntax(value, "type").toLowerCase() }
  get subtype() { return this.#subtype }
  set subtype(value) { this.#subtype = checkSyntax(value, "subtype").toLowerCase() }
  get essence() { return `${this.#type}/${this.#subtype}` }
  get params() { return this.#params }
  toJSON() { return this.toString() }
  toString() { return [this.essence, `${this.#params}`].filter(Boolean).join(";") }
}
