// Headers. They cross to and from Go as *lines*: one text with names in lower case and values in
// turn, each on a line of its own. Requests and responses keep that text until somebody asks for
// their headers, because most pass them on unread.
import { flags } from "./flags.js"
import { badArgument, expose } from "./webidl.js"

// These match only what is invalid, because on V8 a match would overwrite the program's RegExp.$1.
const notInName = /[^\w!#$%&'*+.^`|~-]/, notInValue = /[\0\n\r]/

const SPACES = "\t\n\r "

/** @type {Map<unknown, string>} names that were checked, in lower case; the check is slow */
const known = new Map()

/** @param {unknown} name */
function nameOf(name) {
  let lower = known.get(name)
  if (lower !== undefined) return lower
  const text = `${name}`
  if (notInName.test(text)) throw new TypeError("Invalid header name.")
  lower = text.toLowerCase()
  if (known.size < 256 && text.length < 64) known.set(text, lower)
  return lower
}

/** @param {unknown} value */
function valueOf(value) {
  let text = typeof value === "string" ? value : `${value}`
  if (text.trim() !== text) text = trimSpaces(text)
  if (notInValue.test(text)) throw new TypeError("Invalid header value.")
  return /** @type {any} */ (text).toWellFormed()
}

/** Unlike trim, it keeps spaces such as U+00A0. @param {string} text */
function trimSpaces(text) {
  let start = 0, end = text.length
  while (start < end && SPACES.includes(text[start])) start++
  while (end > start && SPACES.includes(text[end - 1])) end--
  return text.slice(start, end)
}

/**
 * Returns names and values in turn.
 * @param {any} init
 * @returns {string[]}
 */
function listOf(init) {
  if (init === null || typeof init !== "object") {
    throw badArgument("Headers", "", 1, "Headers or Sequence or object")
  }
  const list = []
  if (init[Symbol.iterator] === undefined) {
    for (const name of Object.keys(init)) list.push(nameOf(name), valueOf(init[name]))
    return list
  }
  for (const pair of init) {
    if (typeof pair !== "object" || !pair?.[Symbol.iterator]) {
      throw new TypeError("Incorrect type: the provided value is not of type 'Sequence'.")
    }
    const parts = [...pair]
    if (parts.length !== 2) {
      throw new TypeError("To initialize a Headers object from a sequence, each inner sequence " +
        "must have exactly two elements.")
    }
    list.push(nameOf(parts[0]), valueOf(parts[1]))
  }
  return list
}

/** @param {string[]} list names and values in turn */
const cookiesIn = (list) => list.filter((_, i) => i % 2 === 1 && list[i - 1] === "set-cookie")

/** @type {(init: any) => string} returns the lines of all that the constructor takes */
export let linesOf

/** @type {(lines: string, immutable: boolean) => Headers} */
export let headersOf

export class Headers {
  /** @type {string[]} names and values in turn */
  #list
  #immutable = false

  /** @param {any} [init] */
  constructor(init = undefined) {
    if (init === undefined) this.#list = []
    else this.#list = init instanceof Headers && #list in init ? init.#list.slice() : listOf(init)
  }

  static {
    linesOf = init =>
      (init instanceof Headers && #list in init ? init.#list : listOf(init)).join("\n")
    headersOf = (lines, immutable) => {
      const headers = new Headers()
      if (lines !== "") headers.#list = lines.split("\n")
      headers.#immutable = immutable
      return headers
    }
  }

  /** @param {string} name */
  get(name) {
    if (name === undefined && arguments.length < 1) throw badArgument("Headers", "get", 1, "string")
    const key = nameOf(name), list = this.#list
    let value = null
    for (let i = list.indexOf(key); i >= 0; i = list.indexOf(key, i + 1)) {
      if (i % 2 === 0) value = value === null ? list[i + 1] : `${value}, ${list[i + 1]}`
    }
    return value
  }

  /** @param {string} name */
  getAll(name) {
    if (nameOf(name) !== "set-cookie") {
      throw new TypeError('getAll() can only be used with the header name "Set-Cookie".')
    }
    return this.getSetCookie()
  }

  getSetCookie() {
    return cookiesIn(this.#list)
  }

  /** @param {string} name */
  has(name) {
    return this.#find(nameOf(name)) >= 0
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  set(name, value) {
    if (arguments.length < 2) throw badArgument("Headers", "set", 2, "string")
    const key = nameOf(name), text = valueOf(value)
    this.#remove(key)
    this.#list.push(key, text)
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  append(name, value) {
    if (arguments.length < 2) throw badArgument("Headers", "append", 2, "string")
    this.#mayChange()
    this.#list.push(nameOf(name), valueOf(value))
  }

  /** @param {string} name */
  delete(name) {
    this.#remove(nameOf(name))
  }

  /**
   * @param {(value: string, name: string, headers: Headers) => void} callback
   * @param {unknown} [self]
   */
  forEach(callback, self = undefined) {
    for (const [name, value] of this.#sorted()) callback.call(self, value, name, this)
  }

  entries() {
    return this.#sorted().values()
  }

  keys() {
    return this.#sorted().map(pair => pair[0]).values()
  }

  values() {
    return this.#sorted().map(pair => pair[1]).values()
  }

  [Symbol.iterator]() {
    return this.#sorted().values()
  }

  #mayChange() {
    if (this.#immutable) throw new TypeError("Can't modify immutable headers.")
  }

  /** @param {string} key */
  #find(key) {
    let i = this.#list.indexOf(key)
    while (i % 2 === 1) i = this.#list.indexOf(key, i + 1)
    return i
  }

  /** @param {string} key */
  #remove(key) {
    this.#mayChange()
    for (let i = this.#find(key); i >= 0; i = this.#find(key)) this.#list.splice(i, 2)
  }

  /** Returns a copy in pairs, by name. Values of one name are joined, except for cookies. */
  #sorted() {
    const list = this.#list
    /** @type {Map<string, string>} */
    const values = new Map()
    for (let i = 0; i < list.length; i += 2) {
      const earlier = values.get(list[i])
      values.set(list[i], earlier === undefined ? list[i + 1] : `${earlier}, ${list[i + 1]}`)
    }
    /** @type {[string, string][]} */
    const pairs = []
    for (const name of [...values.keys()].sort()) {
      if (name === "set-cookie" && flags.http_headers_getsetcookie) {
        for (const cookie of cookiesIn(list)) pairs.push([name, cookie])
      } else {
        pairs.push([name, /** @type {string} */ (values.get(name))])
      }
    }
    return pairs
  }
}

expose(Headers)

/**
 * Returns the first value of a header.
 * @param {string} lines
 * @param {string} name in lower case
 */
export function headerIn(lines, name) {
  if (!lines.includes(name)) return null
  const list = lines.split("\n")
  for (let i = 0; i < list.length; i += 2) if (list[i] === name) return list[i + 1]
  return null
}

/**
 * Returns lines with a header added, unless they have one of that name.
 * @param {string} lines
 * @param {string} name in lower case
 * @param {string} value
 */
export function withDefault(lines, name, value) {
  if (lines === "") return `${name}\n${value}`
  return headerIn(lines, name) === null ? `${lines}\n${name}\n${value}` : lines
}
