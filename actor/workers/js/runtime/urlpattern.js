// URLPattern, which loads at its first use.
import { URL } from "./url.js"
import {
  allowsSpecialScheme, encodeParts, encoders, NAMES, resolveParts, splitPattern, splitURL,
  USUAL_PORTS,
} from "./urlpattern-parts.js"
import { Component } from "./urlpattern-syntax.js"
import { expose, isObject, wellFormed } from "./webidl.js"

/** @typedef {import("./urlpattern-parts.js").Parts} Parts */

/** Most components are this one, and routers build their patterns anew for each request. */
const wildcard = new Component("*", (text) => text)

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
  for (const name of [...NAMES, "baseURL"]) {
    const value = input?.[name]
    if (value !== undefined) parts[name] = wellFormed(value)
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
 * Returns the parts of the URL to match, or null if it is no URL.
 * @param {string | Parts} input
 * @param {string} [base]
 */
function splitInput(input, base) {
  try {
    return typeof input === "string" ? splitURL(new URL(input, base)) : encodeParts(input)
  } catch {
    return null
  }
}

export class URLPattern {
  #components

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
  }

  /**
   * @param {unknown} [input]
   * @param {string} [base]
   */
  test(input = undefined, base = undefined) {
    const parts = splitInput(readInput(input, base), base)
    return parts !== null && NAMES.every((name) => this.#components[name].test(parts[name]))
  }

  /**
   * @param {unknown} [input]
   * @param {string} [base]
   */
  exec(input = undefined, base = undefined) {
    const given = readInput(input, base), parts = splitInput(given, base)
    if (parts === null) return null
    /** @type {Record<string, unknown>} */
    const result = { inputs: base === undefined ? [given] : [given, `${base}`] }
    for (const name of NAMES) {
      if (!(result[name] = this.#components[name].exec(parts[name]))) return null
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
