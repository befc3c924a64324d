// The methods with which OutgoingMessage keeps its headers.
import { nodeError } from "./node-errors.js"
import { exchangeKey } from "./node-http-request.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** The property with each name as it was written, by its lower case. */
export const namesKey = Symbol("names")

const token = /^[\w!#$%&'*+.^`|~-]+$/
export const invalidCharacter = /[^\t\x20-\x7e\x80-\xff]/

/** @param {unknown} name */
export function validateHeaderName(name, label = "Header name") {
  if (typeof name === "string" && token.test(name)) return
  throw nodeError(TypeError, "ERR_INVALID_HTTP_TOKEN",
    `${label} must be a valid HTTP token ["${name}"]`)
}

/** @param {string} name @param {unknown} value */
export function validateHeaderValue(name, value) {
  if (value === undefined) {
    throw nodeError(TypeError, "ERR_HTTP_INVALID_HEADER_VALUE",
      `Invalid value "undefined" for header "${name}"`)
  }
  if (invalidCharacter.test(`${value}`)) {
    throw nodeError(TypeError, "ERR_INVALID_CHAR",
      `Invalid character in header content ["${name}"]`)
  }
}

// Only the response of a server is checked. Adapters construct their own to collect an answer, and
// unenv's class, for which they may be written, checks nothing.

/** @param {any} res @param {string} verb */
export function checkUnsent(res, verb) {
  if (!res[exchangeKey] || !res._header) return
  throw nodeError(Error, "ERR_HTTP_HEADERS_SENT",
    `Cannot ${verb} headers after they are sent to the client`)
}

/** @param {any} res @param {string} name @param {unknown} value */
function storeHeader(res, name, value) {
  if (res[exchangeKey]) {
    validateHeaderName(name)
    validateHeaderValue(name, value)
  }
  const lower = name.toLowerCase()
  res._headers[lower] = Array.isArray(value) ? [...value] : value
  res[namesKey][lower] = name
  return res
}

/** @type {Record<string, Fn>} */
export const headerMethods = {
  setHeader(name, value) {
    checkUnsent(this, "set")
    return storeHeader(this, name, value)
  },
  appendHeader(name, value) {
    checkUnsent(this, "append")
    const old = this.getHeader(name)
    return storeHeader(this, name, old === undefined || value === undefined ? value
      : [old, value].flat())
  },
  setHeaders(headers) {
    for (const [name, value] of headers.entries()) {
      this.setHeader(name, name === "set-cookie" ? headers.getSetCookie?.() ?? value : value)
    }
    return this
  },
  removeHeader(name) {
    checkUnsent(this, "remove")
    delete this._headers[name.toLowerCase()]
  },
  getHeader(name) { return this._headers[name.toLowerCase()] },
  hasHeader(name) { return name.toLowerCase() in this._headers },
  getHeaders() { return { __proto__: null, ...this._headers } },
  getHeaderNames() { return Object.keys(this._headers) },
  getRawHeaderNames() { return Object.keys(this._headers).map((name) => this[namesKey][name]) },
}

/**
 * Sets the headers of writeHead. A list has pairs, or names and values in turn, and may repeat a
 * name.
 * @param {any} res
 * @param {any} headers
 */
export function mergeHeaders(res, headers) {
  if (!Array.isArray(headers)) {
    for (const [name, value] of Object.entries(headers)) res.setHeader(name, value)
    return
  }
  const list = Array.isArray(headers[0]) ? headers.flat() : headers
  for (let i = 0; i < list.length; i += 2) res.removeHeader(list[i])
  for (let i = 0; i < list.length; i += 2) res.appendHeader(list[i], list[i + 1])
}
