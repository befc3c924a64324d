import { iterate, withEntry } from "./entries.js"
import { flags } from "./flags.js"
import { host, unsupported } from "./host.js"
import { INTERNAL, badArgument, expose, isObject, wellFormed } from "./webidl.js"

// The positions in the list that Go returns for a URL.
const HREF = 0, PROTOCOL = 1, USERNAME = 2, PASSWORD = 3, HOSTNAME = 4, PORT = 5, PATHNAME = 6
const SEARCH = 7, HASH = 8

const INVALID = "Invalid URL string."

/** @param {unknown} url @param {unknown} base */
const parse = (url, base) =>
  host.parseURL(typeof url === "string" ? url : `${url}`, base === undefined ? null : `${base}`)

/**
 * Returns the components of a URL without their delimiters, as URLPattern matches them.
 * @param {string} url @param {string} [base] @returns {Record<string, string>}
 */
export function splitURL(url, base) {
  const parts = parse(url, base)
  if (parts === null) throw new TypeError(INVALID)
  return { protocol: parts[PROTOCOL].slice(0, -1), username: parts[USERNAME],
    password: parts[PASSWORD], hostname: parts[HOSTNAME], port: parts[PORT],
    pathname: parts[PATHNAME], search: parts[SEARCH] && parts[SEARCH].slice(1),
    hash: parts[HASH] && parts[HASH].slice(1) }
}

/**
 * Gives params the entries of a URL's query, and the function that hears of their changes.
 * @type {(params: URLSearchParams, search: string, changed: (query: string) => void) => void}
 */
let attach

export class URL {
  /** @type {string[]} */
  #parts
  /** @type {URLSearchParams | undefined} made at its first use */
  #params

  /**
   * @param {string | URL | typeof INTERNAL} url
   * @param {any} [base] the parts, after INTERNAL
   */
  constructor(url, base = undefined) {
    const parts = url === INTERNAL ? base : parse(url, base)
    if (parts === null) throw new TypeError(INVALID)
    this.#parts = parts
  }

  /**
   * @param {string | URL} url
   * @param {string | URL} [base]
   */
  static canParse(url, base = undefined) {
    return parse(url, base) !== null
  }

  /**
   * @param {string | URL} url
   * @param {string | URL} [base]
   */
  static parse(url, base = undefined) {
    const parts = parse(url, base)
    return parts && new URL(INTERNAL, parts)
  }

  static createObjectURL() { throw unsupported("URL.createObjectURL") }
  static revokeObjectURL() { throw unsupported("URL.revokeObjectURL") }

  /** @returns {string} */
  get origin() {
    const protocol = this.#parts[PROTOCOL]
    if (["https:", "http:", "wss:", "ws:", "ftp:"].includes(protocol)) {
      return `${protocol}//${this.host}`
    }
    const inner = protocol === "blob:" ? URL.parse(this.pathname) : null
    return inner && ["https:", "http:"].includes(inner.protocol) ? inner.origin : "null"
  }

  get href() { return this.#parts[HREF] }

  set href(value) {
    const parts = parse(value, undefined)
    if (parts === null) {
      throw new TypeError("Failed to set the 'href' property on 'URL': the provided value is not " +
        "of type 'valid URL string'.")
    }
    this.#parts = parts
    this.#updateParams()
  }

  get protocol() { return this.#parts[PROTOCOL] }
  set protocol(value) { this.#set("protocol", value) }
  get username() { return this.#parts[USERNAME] }
  set username(value) { this.#set("username", value) }
  get password() { return this.#parts[PASSWORD] }
  set password(value) { this.#set("password", value) }

  get host() {
    const parts = this.#parts
    return parts[PORT] ? `${parts[HOSTNAME]}:${parts[PORT]}` : parts[HOSTNAME]
  }

  set host(value) { this.#set("host", value) }
  get hostname() { return this.#parts[HOSTNAME] }
  set hostname(value) { this.#set("hostname", value) }
  get port() { return this.#parts[PORT] }
  set port(value) { this.#set("port", value) }
  get pathname() { return this.#parts[PATHNAME] }
  set pathname(value) { this.#set("pathname", value) }
  get search() { return this.#parts[SEARCH] }

  set search(value) {
    this.#set("search", value)
    this.#updateParams()
  }

  get hash() { return this.#parts[HASH] }
  set hash(value) { this.#set("hash", value) }

  get searchParams() {
    if (!this.#params) {
      this.#params = new URLSearchParams()
      this.#updateParams()
    }
    return this.#params
  }

  toJSON() { return this.#parts[HREF] }
  toString() { return this.#parts[HREF] }

  /**
   * @param {string} part
   * @param {unknown} value
   */
  #set(part, value) {
    const text = `${value}` // this may run code that changes the URL
    this.#parts = host.changeURL(this.#parts[HREF], part, text) ?? this.#parts
  }

  #updateParams() {
    if (!this.#params) return
    attach(this.#params, this.#parts[SEARCH], (query) => {
      const parts = this.#parts
      const hash = `${parts[HREF]}#`.indexOf("#")
      const [start] = parts[HREF].slice(0, hash).split("?", 1)
      parts[SEARCH] = query && "?" + query
      parts[HREF] = start + parts[SEARCH] + parts[HREF].slice(hash)
    })
  }
}

/** @param {string} search a query, with or without its ? */
const parseSearch = (search) =>
  search ? host.parseQuery(search[0] === "?" ? search.slice(1) : search) : []

export class URLSearchParams {
  /** @type {[string, string][]} */
  #list
  /** @type {((query: string) => void) | undefined} */
  #changed

  /** @param {string | Iterable<Iterable<string>> | Record<string, string>} [init] */
  constructor(init = "") {
    if (!isObject(init)) {
      this.#list = parseSearch(`${init}`)
    } else if (/** @type {any} */ (init)[Symbol.iterator] == null) {
      this.#list = Object.entries(init)
        .map(([name, value]) => [wellFormed(name), wellFormed(value)])
    } else {
      this.#list = Array.from(/** @type {Iterable<any>} */ (init), (entry) => {
        const pair = isObject(entry) ? [.../** @type {any} */ (entry)] : []
        if (pair.length !== 2) throw new TypeError("Invalid URL search params sequence.")
        return [wellFormed(pair[0]), wellFormed(pair[1])]
      })
    }
  }

  get size() { return this.#list.length }

  /**
   * @param {string} name
   * @param {string} value
   */
  append(name, value) {
    if (arguments.length < 2) throw badArgument("URLSearchParams", "append", 2, "USVString")
    this.#list.push([wellFormed(name), wellFormed(value)])
    this.#update()
  }

  /**
   * @param {string} name
   * @param {string} [value]
   */
  delete(name, value = undefined) {
    const matches = matcher(name, value)
    this.#list = this.#list.filter((entry) => !matches(entry))
    this.#update()
  }

  /** @param {string} name */
  get(name) {
    name = wellFormed(name)
    const list = this.#list
    for (let i = 0; i < list.length; i++) if (list[i][0] === name) return list[i][1]
    return null
  }

  /** @param {string} name */
  getAll(name) {
    return this.#list.filter(matcher(name, undefined)).map((entry) => entry[1])
  }

  /**
   * @param {string} name
   * @param {string} [value]
   */
  has(name, value = undefined) {
    return this.#list.some(matcher(name, value))
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  set(name, value) {
    if (arguments.length < 2) throw badArgument("URLSearchParams", "set", 2, "USVString")
    this.#list = withEntry(this.#list, wellFormed(name), wellFormed(value))
    this.#update()
  }

  sort() {
    this.#list.sort(([a], [b]) => a < b ? -1 : a > b ? 1 : 0)
    this.#update()
  }

  entries() { return iterate(() => this.#list, (entry) => [entry[0], entry[1]]) }
  keys() { return iterate(() => this.#list, (entry) => entry[0]) }
  values() { return iterate(() => this.#list, (entry) => entry[1]) }
  [Symbol.iterator]() { return this.entries() }

  /**
   * @param {(value: string, name: string, params: URLSearchParams) => void} callback
   * @param {unknown} [self]
   */
  forEach(callback, self = undefined) {
    if (typeof callback !== "function") {
      throw badArgument("URLSearchParams", "forEach", 1, "function")
    }
    for (let i = 0; i < this.#list.length; i++) {
      callback.call(self, this.#list[i][1], this.#list[i][0], this)
    }
  }

  /** @returns {string} */
  toString() { return host.formatQuery(this.#list) }

  #update() {
    this.#changed?.(host.formatQuery(this.#list))
  }

  static {
    attach = (params, search, changed) => {
      params.#list = parseSearch(search)
      params.#changed = changed
    }
  }
}

/**
 * @param {unknown} name
 * @param {unknown} value undefined matches all
 * @returns {(entry: [string, string]) => boolean}
 */
function matcher(name, value) {
  name = wellFormed(name)
  if (!flags.urlsearchparams_delete_has_value_arg) value = undefined
  if (value !== undefined) value = wellFormed(value)
  return (entry) => entry[0] === name && (value === undefined || entry[1] === value)
}

expose(URL, URLSearchParams)
