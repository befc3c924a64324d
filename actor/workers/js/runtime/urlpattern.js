// URLPattern, which loads at its first use.
import { splitURL, URL } from "./url.js"
import {
  allowsSpecialScheme, encodeParts, encoders, NAMES, resolveParts, splitPattern, USUAL_PORTS,
} from "./urlpattern-parts.js"
import { Component } from "./urlpattern-syntax.js"
import { expose, isObject, wellFormed } from "./webidl.js"

/** @typedef {import("./urlpattern-parts.js").Parts} Parts */

/**
 * Most components are this one, and routers build their patterns anew for each request. It matches
 * every part of a URL, because none can contain a line break.
 */
const wildcard = new Component("*", (text) => text)

/** The properties of an input that is an object. */
const FIELDS = [...NAMES, "baseURL"]

/** The order in which components are matched. Routes mostly differ in their paths. */
const PATH_FIRST = ["pathname", ...NAMES.filter((name) => name !== "pathname")]

/**
 * Converts the first argument of the constructor or a method, and checks it against the base URL.
 * @param {unknown} input
 * @param {unknown} base
 */
function readInput(input, base) {
  if (input != null && !isObject(input)) return wellFormed(input)
  if (base !== undefined) {
    throw new TypeError("URLPattern: with an object, give baseURL as one of its properties.")
  }
  /** @type {Parts} */
  const parts = {}
  for (let i = 0; i < FIELDS.length; i++) {
    const value = input?.[FIELDS[i]]
    if (value !== undefined) parts[FIELDS[i]] = wellFormed(value)
  }
  return parts
}

/**
 * @param {Parts} parts
 * @param {boolean} ignoreCase
 */
function compileParts(parts, ignoreCase) {
  /** @type {Record<string, Component>} */
  const components = {}
  /**
   * @param {string} name
   * @param {(text: string) => string} encode
   * @param {ConstructorParameters<typeof Component>[2]} [options]
   */
  const compile = (name, encode, options) => {
    const pattern = parts[name] ?? "*"
    components[name] = pattern === "*" ? wildcard : new Component(pattern, encode, options)
  }
  if (parts.port && parts.port === USUAL_PORTS[parts.protocol]) parts.port = ""
  compile("protocol", encoders.protocol)
  compile("username", encoders.username)
  compile("password", encoders.password)
  const ipv6 = /^(\[.|[{\\]\[)/.test(parts.hostname ?? "")
  compile("hostname", ipv6 ? encoders.ipv6 : encoders.hostname, { delimiter: "." })
  compile("port", encoders.port)
  if (allowsSpecialScheme(components.protocol)) {
    compile("pathname", encoders.pathname, { delimiter: "/", ignoreCase })
  } else {
    compile("pathname", encoders.opaquePath, { ignoreCase })
  }
  compile("search", encoders.search, { ignoreCase })
  compile("hash", encoders.hash, { ignoreCase })
  return components
}

/**
 * The last input and its parts, because a router tries one URL on each of its routes. User code
 * must get neither object: a change to one would give later calls a wrong result.
 * @type {{ input: string | Parts, base?: string, parts: Parts | null }}
 */
let last = { input: "", base: undefined, parts: null }

/**
 * @param {string | Parts} a
 * @param {string | Parts} b
 */
function isSameInput(a, b) {
  if (typeof a === "string" || typeof b === "string") return a === b
  for (const name in a) if (a[name] !== b[name]) return false
  for (const name in b) if (a[name] === undefined) return false
  return true
}

/**
 * Returns the parts of the URL to match, or null if it is no URL.
 * @param {string | Parts} input
 * @param {string} [base]
 */
function splitInput(input, base) {
  try {
    if (base !== undefined) base = `${base}` // it may be a URL, which can change
    if (base === last.base && isSameInput(input, last.input)) return last.parts
    last = typeof input === "string" ? { input, base, parts: splitURL(input, base) }
      : { input: { ...input }, base, parts: encodeParts(input) }
    return last.parts
  } catch {
    return null
  }
}

export class URLPattern {
  #components
  /** The names of the components that can fail to match. */
  #selective

  /**
   * @param {unknown} [input] a string, or an object with the patterns of components
   * @param {any} [base] the base URL of a string, or the options
   * @param {{ ignoreCase?: boolean }} [options]
   */
  constructor(input = undefined, base = undefined, options = undefined) {
    if (options === undefined && (base === null || isObject(base))) {
      [base, options] = base instanceof URL ? [base] : [undefined, base]
    }
    let parts = readInput(input, base)
    if (typeof parts === "string") {
      parts = splitPattern(parts)
      if (base !== undefined) parts.baseURL = wellFormed(base)
      else if (parts.protocol === undefined) {
        throw new TypeError("URLPattern: a relative pattern needs the argument baseURL; " +
          "or pass an object such as { pathname: '/books/:id' }.")
      }
    }
    this.#components = compileParts(resolveParts(parts, true), Boolean(options?.ignoreCase))
    this.#selective = PATH_FIRST.filter((name) => this.#components[name] !== wildcard)
  }

  /**
   * @param {unknown} [input]
   * @param {string} [base]
   */
  test(input = undefined, base = undefined) {
    const parts = input === last.input && base === last.base ? last.parts
      : splitInput(readInput(input, base), base)
    if (parts === null) return false
    for (let i = 0, names = this.#selective; i < names.length; i++) {
      const name = names[i]
      if (!this.#components[name].test(parts[name])) return false
    }
    return true
  }

  /**
   * @param {unknown} [input]
   * @param {string} [base]
   */
  exec(input = undefined, base = undefined) {
    const isLast = input === last.input && base === last.base
    const given = isLast ? last.input : readInput(input, base)
    const parts = isLast ? last.parts : splitInput(given, base)
    if (parts === null) return null
    /** @type {Record<string, unknown>} */
    const found = { __proto__: null }
    for (let i = 0; i < this.#selective.length; i++) {
      const name = this.#selective[i]
      if (!(found[name] = this.#components[name].exec(parts[name]))) return null
    }

    /** @type {Record<string, unknown>} */
    const result = { inputs: base === undefined ? [given] : [given, `${base}`] }
    for (const name of NAMES) {
      result[name] = found[name] ?? { input: parts[name], groups: { 0: parts[name] } }
    }
    return result
  }

  get protocol() { return this.#components.protocol.pattern }
  get username() { return this.#components.username.pattern }
  get password() { return this.#components.password.pattern }
  get hostname() { return this.#components.hostname.pattern }
  get port() { return this.#components.port.pattern }
  get pathname() { return this.#components.pathname.pattern }
  get search() { return this.#components.search.pattern }
  get hash() { return this.#components.hash.pattern }
  get hasRegExpGroups() { return NAMES.some((name) => this.#components[name].hasRegExpGroups) }
}

expose(URLPattern)
