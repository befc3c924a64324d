// The components of a URLPattern: how a string splits into them, what they take from a base URL,
// and how their text is encoded.
import { splitURL, URL } from "./url.js"
import { Component, escapePattern, tokenize } from "./urlpattern-syntax.js"

/** @typedef {Record<string, string>} Parts the text of components by name, and baseURL */

export const NAMES =
  ["protocol", "username", "password", "hostname", "port", "pathname", "search", "hash"]

/** The schemes whose URLs have a host and a path of segments. @type {Record<string, string>} */
export const USUAL_PORTS = { ftp: "21", file: "", http: "80", https: "443", ws: "80", wss: "443" }

/** @param {Component} protocol */
export const allowsSpecialScheme = (protocol) =>
  Object.keys(USUAL_PORTS).some((scheme) => protocol.test(scheme))

/**
 * @param {"username" | "password" | "pathname" | "search" | "hash"} name
 * @param {string} text
 */
function setAndGet(name, text, href = "https://host.invalid/") {
  const url = new URL(href)
  url[name] = text
  return url[name]
}

/** Each gives text that is not empty the form that it has in a URL, or throws a TypeError. */
export const encoders = {
  protocol: (/** @type {string} */ text) => new URL(`${text}://host.invalid`).protocol.slice(0, -1),
  username: (/** @type {string} */ text) => setAndGet("username", text),
  password: (/** @type {string} */ text) => setAndGet("password", text),
  search: (/** @type {string} */ text) => setAndGet("search", `?${text}`, "x://host/").slice(1),
  hash: (/** @type {string} */ text) => setAndGet("hash", `#${text}`).slice(1),
  opaquePath: (/** @type {string} */ text) => new URL(`x:-${text}#`).pathname.slice(1),
  /** @param {string} text */
  hostname(text) {
    if (/^[^/?#\\]*@|^[^/?#\\[]*:|^[/?#\\]/.test(text)) {
      throw new TypeError(`${text} is not a host`)
    }
    return new URL(`https://${text}`).hostname
  },
  /** @param {string} text */
  ipv6(text) {
    if (/[^\da-f:[\]]/i.test(text)) throw new TypeError(`${text} is not an IPv6 address`)
    return text.toLowerCase()
  },
  /** @param {string} text */
  port(text) {
    const port = Number(/^\d+/.exec(text.replace(/[\t\n\r]/g, ""))?.[0])
    if (!(port < 65536)) throw new TypeError(`${text} is not a port`)
    return `${port}`
  },
  /** @param {string} text */
  pathname(text) {
    if (/^[\w/-]*$/.test(text)) return text // the parser would change nothing
    if (text[0] === "/") return setAndGet("pathname", text)
    // The dash keeps the parser from taking a leading dot as a segment.
    return setAndGet("pathname", `/-${text}`).slice(2)
  },
}

/**
 * Resolves parts against their baseURL, which gives what comes before the first part that is set.
 * @param {Parts} given
 * @param {boolean} isPattern a pattern takes no user from its base, and escapes what it takes
 */
export function resolveParts({ baseURL, ...parts }, isPattern) {
  parts.protocol &&= parts.protocol.replace(/:$/, "")
  parts.search &&= parts.search.replace(/^\?/, "")
  parts.hash &&= parts.hash.replace(/^#/, "")
  if (baseURL === undefined) return parts
  const base = splitURL(baseURL)
  if (isPattern) for (const name of NAMES) base[name] = escapePattern(base[name])
  const absolute = isPattern ? /^[\\{]?\// : /^\//
  if (parts.pathname !== undefined && base.pathname[0] === "/" && !absolute.test(parts.pathname)) {
    parts.pathname = base.pathname.replace(/[^/]*$/, "") + parts.pathname
  }
  const user = isPattern ? [] : ["protocol", "hostname", "port", "username", "password"]
  const given = { ...parts }
  for (const order of [["protocol", "hostname", "port", "pathname", "search", "hash"], user]) {
    for (const name of order) {
      if (given[name] !== undefined) break
      parts[name] = base[name]
    }
  }
  return parts
}

/**
 * Returns the parts of a URL that is given as an object, as a parsed URL would have them.
 * @param {Parts} given
 */
export function encodeParts(given) {
  const resolved = resolveParts(given, false)
  /** @type {Parts} */
  const parts = { protocol: "", username: "", password: "", hostname: "", port: "", pathname: "",
    search: "", hash: "" }
  for (const name of NAMES) {
    if (!resolved[name]) continue
    const opaque =
      name === "pathname" && parts.protocol && !Object.hasOwn(USUAL_PORTS, parts.protocol)
    const encode = encoders[/** @type {keyof encoders} */ (opaque ? "opaquePath" : name)]
    parts[name] = encode(resolved[name])
  }
  if (parts.port === USUAL_PORTS[parts.protocol]) parts.port = ""
  return parts
}

/**
 * Splits a pattern such as `https://:sub.example.com/books/:id?` into its components.
 * @param {string} pattern
 */
export function splitPattern(pattern) {
  const chars = [...pattern], tokens = tokenize(chars), last = tokens.length - 1
  // The character of each token that can part components: none is syntax, or within braces.
  let braces = 0
  const marks = tokens.map(({ type, value }, i) => {
    if (type === "{") braces++
    if (type === "}" && braces > 0) braces--
    if (braces > 0) return ""
    if (type === "?") return ["name", "regexp", "}", "*"].includes(tokens[i - 1]?.type) ? "" : value
    return ["char", "escaped", "invalid"].includes(type) ? value : ""
  })
  /** @type {Parts} */
  const parts = {}
  let at = 0
  /** @param {string} stops */
  const find = (stops, from = at) => {
    while (from < last && !(marks[from] && stops.includes(marks[from]))) from++
    return from
  }
  /** @param {number} end */
  const takeUpTo = (end) => {
    const text = chars.slice(tokens[at].index, tokens[end].index).join("")
    at = end
    return text
  }
  /** @param {string} mark */
  const skip = (mark) => marks[at] === mark && ++at > 0

  let special = false
  if (find(":") < last) {
    parts.protocol = takeUpTo(find(":"))
    special = allowsSpecialScheme(new Component(parts.protocol, encoders.protocol))
    const slashes = marks[at + 1] === "/" && marks[at + 2] === "/"
    at += slashes ? 3 : 1
    parts.hostname = parts.port = ""
    if (slashes || special) {
      if (marks[find("@/?#")] === "@") {
        parts.username = takeUpTo(find(":@"))
        if (skip(":")) parts.password = takeUpTo(find("@"))
        at++
      }
      let end = find("[:/?#")
      while (marks[end] === "[") end = find("[:/?#", find("]/?#", end))
      parts.hostname = takeUpTo(end)
      if (skip(":")) parts.port = takeUpTo(find("/?#"))
    }
    if (!slashes && !special || marks[at] === "/") parts.pathname = takeUpTo(find("?#"))
    else if (at < last) parts.pathname = special ? "/" : ""
  } else if (find("?#") > 0 || last === 0) {
    parts.pathname = takeUpTo(find("?#"))
  }
  if (skip("?")) parts.search = takeUpTo(find("#"))
  if (skip("#")) {
    if (parts.pathname !== undefined) parts.search ??= ""
    parts.hash = takeUpTo(last)
  }
  return parts
}
