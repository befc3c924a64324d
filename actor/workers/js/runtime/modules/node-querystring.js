// node:querystring.
import { Buffer } from "./node-buffer.js"
import { nodeError } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @param {unknown} value */
function escape(value) {
  const text = `${value}`
  try {
    return encodeURIComponent(text)
  } catch {
    throw nodeError(URIError, "ERR_INVALID_URI", "URI malformed")
  }
}

/** It leaves a percent sign without two digits as it is. @param {string} text */
function unescapeBuffer(text, decodesSpaces = false) {
  const bytes = (decodesSpaces ? text.replaceAll("+", " ") : text)
    .replace(/%([\da-f]{2})/gi, (_, digits) => String.fromCharCode(parseInt(digits, 16)))
  return Buffer.from(bytes, "latin1")
}

/** @param {string} text @param {boolean} [decodesSpaces] */
function unescape(text, decodesSpaces) {
  try {
    return decodeURIComponent(text)
  } catch {
    return unescapeBuffer(text, decodesSpaces).toString()
  }
}

/** Objects, and numbers that are not finite, have no text. @param {unknown} value */
const textOf = (value) => ["string", "bigint", "boolean"].includes(typeof value) ||
  Number.isFinite(value) ? `${value}` : ""

/** @type {Fn} */
const stringify = (object, separator, equals, options) => {
  if (typeof object !== "object" || object === null) return ""
  const encode = options?.encodeURIComponent ?? querystring.escape

  const pairs = Object.entries(object).flatMap(([key, values]) =>
    (Array.isArray(values) ? values : [values]).map((value) =>
      encode(key) + (equals || "=") + encode(textOf(value))))
  return pairs.join(separator || "&")
}

/** @type {Fn} */
const parse = (text, separator, equals, options) => {
  const result = Object.create(null)
  if (typeof text !== "string") return result

  const maxKeys = typeof options?.maxKeys === "number" ? options.maxKeys : 1000
  const custom = options?.decodeURIComponent ?? querystring.unescape, sign = `${equals || "="}`
  /** @param {string} part */
  const decode = (part) => {
    if (custom === unescape) {
      const spaced = part.replaceAll("+", " ")
      return /%[\da-f]{2}/i.test(spaced) ? unescape(spaced) : spaced
    }
    const encoded = part.replaceAll("+", "%20")
    try {
      return encoded && custom(encoded)
    } catch {
      return unescape(encoded, true)
    }
  }

  const limit = maxKeys > 0 && maxKeys < 2 ** 32 ? maxKeys : undefined
  for (const pair of text.split(`${separator || "&"}`, limit)) {
    if (pair === "") continue
    const at = pair.indexOf(sign), key = decode(at < 0 ? pair : pair.slice(0, at))
    const value = at < 0 ? "" : decode(pair.slice(at + sign.length))
    if (result[key] === undefined) result[key] = value
    else if (Array.isArray(result[key])) result[key].push(value)
    else result[key] = [result[key], value]
  }
  return result
}

/** Code may replace escape and unescape. @type {Record<string, Fn>} */
export const querystring = {
  decode: parse, encode: stringify, escape, parse, stringify, unescape, unescapeBuffer,
}
