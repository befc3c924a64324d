// The Url of node:url, from before the standard. It takes relative URLs, and normalizes little.
import { URL } from "../url.js"
import { checkType, nodeError } from "./node-errors.js"
import { querystring } from "./node-querystring.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

const FIELDS = ["protocol", "slashes", "auth", "host", "port", "hostname", "hash", "search",
  "query", "pathname", "path", "href"]

/** The protocols that always have two slashes and a path. @param {unknown} protocol */
const isSlashed = (protocol) => /^(https?|ftp|gopher|file|wss?):$/.test(`${protocol}`)

/** @type {any} */
export const Url = /** @type {Fn} */ (function Url() {
  for (const name of FIELDS) this[name] = null
})

/** @param {string} input */
export const invalidURL = (input) =>
  Object.assign(nodeError(TypeError, "ERR_INVALID_URL", "Invalid URL"), { input })

/** @param {string} character */
const escapeCharacter = (character) =>
  `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`

/** @param {string} name @param {string} input */
function toASCIIHost(name, input) {
  // A host that changed its meaning here could lead a request elsewhere.
  const ascii = /[\u0080-\uffff]/.test(name) ? URL.parse(`ws://${name}`)?.hostname ?? "" : name
  if (ascii === "" || /[\0\t\n\r #%/:<>?@[\\\]^|]/.test(ascii)) throw invalidURL(input)
  return ascii
}

/** Reads user, host and port, and returns the rest. @param {any} url @param {string} text */
function readAuthority(url, text, input = text) {
  const end = text.search(/[#/?]|$/), authority = text.slice(0, end).replace(/[\t\n\r]/g, "")
  const at = authority.lastIndexOf("@")
  if (at >= 0) url.auth = decodeURIComponent(authority.slice(0, at))

  const named = authority.slice(at + 1), hostEnd = named.search(/[ "%';<>\\^`{|}]|$/)
  const [, host, port] = /^(.*?)(?::(\d*))?$/s.exec(named.slice(0, hostEnd)) ?? []
  let rest = named.slice(hostEnd) + text.slice(end), name = host.toLowerCase()
  const isIPv6 = name.startsWith("[") && name.endsWith("]")
  if (!isIPv6 && name.includes(":")) { // what is no port belongs to the path
    rest = `/${host.slice(host.indexOf(":"))}${rest}`
    name = name.slice(0, name.indexOf(":"))
  }

  if (name.length > 255) name = ""
  if (isIPv6 && /[\0 #%/<>?@\\^|]/.test(name)) throw invalidURL(input)
  if (!isIPv6 && name !== "") name = toASCIIHost(name, input)
  url.port = port || null
  url.host = port ? `${name}:${port}` : name
  url.hostname = isIPv6 ? name.slice(1, -1) : name
  return isIPv6 && rest[0] !== "/" ? `/${rest}` : rest
}

/** Reads path, query and fragment. @param {any} url @param {string} text */
function readPath(url, text, parsesQuery = false) {
  const [, pathname, search, hash] = /^([^?#]*)(\?[^#]*)?(.*)$/s.exec(text) ?? []
  url.hash = hash || null
  url.search = search ?? null
  url.query = parsesQuery ? querystring.parse(search?.slice(1)) : search?.slice(1) ?? null
  url.pathname = pathname || (isSlashed(url.protocol) && url.hostname ? "/" : null)
  url.path = (url.pathname ?? "") + (url.search ?? "") || null
  url.href = url.format()
  return url
}

/** @param {string} auth */
const escapeAuth = (auth) => encodeURIComponent(auth).replaceAll("%3A", ":")

/** @param {any} url */
function formatHost(url) {
  const auth = url.auth ? `${escapeAuth(url.auth)}@` : "", { hostname } = url
  if (url.host) return auth + url.host
  if (!hostname) return ""
  const name = hostname.includes(":") && !/^\[.*\]$/.test(hostname) ? `[${hostname}]` : hostname
  return auth + name + (url.port ? `:${url.port}` : "")
}

/** Removes "." and "..". A relative path keeps those that lead out of it. @param {string} path */
function removeDots(path) {
  const isRooted = path[0] === "/", names = path.slice(isRooted ? 1 : 0).split("/"), kept = []
  for (const name of names) {
    if (name === ".." && (isRooted || kept.length > 0 && kept.at(-1) !== "..")) kept.pop()
    else if (name !== ".") kept.push(name)
  }
  if (/^\.\.?$/.test(`${names.at(-1)}`)) kept.push("")
  return (isRooted ? "/" : "") + kept.join("/")
}

/** Returns the fields of a URL that is relative to base. @param {any} base @param {any} to */
function combine(base, to) {
  const { hash, search, query } = to
  if (to.href === "") return { ...base, hash }
  if (to.protocol && to.protocol !== base.protocol) return to
  if (to.slashes && !to.protocol) return { ...to, protocol: base.protocol }
  if (to.host) {
    const auth = to.auth ?? (to.host === base.host ? base.auth : null)
    return { ...to, auth, pathname: to.pathname && removeDots(to.pathname) }
  }
  if (!to.pathname) return search === null ? { ...base, hash } : { ...base, hash, search, query }

  const from = base.pathname ?? (base.host ? "/" : "")
  const path = to.pathname[0] === "/" ? to.pathname
    : from.slice(0, from.lastIndexOf("/") + 1) + to.pathname
  return { ...base, hash, search, query, pathname: removeDots(path) || null }
}

Object.assign(Url.prototype, /** @type {Record<string, Fn>} */ ({
  parse(input, parsesQuery, slashesDenoteHost) {
    let rest = checkType(input, "url", "string").replace(/^[\0- \xa0\ufeff]+/, "")
    let end = rest.length
    while (end > 0 && /[\0- \xa0\ufeff]/.test(rest[end - 1])) end--
    rest = rest.slice(0, end).replace(/^[^?#]*/, (/** @type {string} */ start) =>
      start.replaceAll("\\", "/"))

    // A plain path is not even escaped.
    if (!slashesDenoteHost && /^\/\/?(?!\/)[^\s#]*$/.test(rest) && !/^[^?]*@/.test(rest)) {
      return readPath(this, rest, parsesQuery)
    }

    const protocol = this.protocol = /^[a-z\d.+-]+:/i.exec(rest)?.[0].toLowerCase() ?? null
    rest = rest.slice(protocol?.length ?? 0)
    if (protocol === "javascript:") return readPath(this, rest, parsesQuery)

    const mayHaveHost = slashesDenoteHost || protocol || /^\/\/[^@/]+@[^@/]/.test(rest)
    if (mayHaveHost && rest.startsWith("//")) {
      this.slashes = true
      rest = rest.slice(2)
    }
    if (this.slashes || protocol && !isSlashed(protocol)) rest = readAuthority(this, rest, input)
    return readPath(this, rest.replace(/[\t\n\r "'<>\\^`{|}]/g, escapeCharacter), parsesQuery)
  },

  format() {
    const protocol = this.protocol ? this.protocol.replace(/:?$/, ":") : ""
    const query = typeof this.query === "object" ? querystring.stringify(this.query) : ""
    const search = (this.search || query && `?${query}`).replaceAll("#", "%23")
    let host = formatHost(this), pathname = (this.pathname || "").replace(/[#?]/g, escapeCharacter)

    if (this.slashes || host && isSlashed(protocol)) {
      if (pathname && pathname[0] !== "/") pathname = `/${pathname}`
      host = `//${host}`
    } else if (protocol === "file:") {
      host = "//"
    }
    return protocol + host + pathname + (search && search.replace(/^\??/, "?")) +
      (this.hash ? this.hash.replace(/^#?/, "#") : "")
  },

  resolve(relative) { return this.resolveObject(relative).format() },

  resolveObject(relative) {
    const url = Object.assign(new Url(), combine(this, parse(relative, false, true)))
    if (isSlashed(url.protocol) && url.hostname) url.pathname ??= "/"
    url.path = (url.pathname ?? "") + (url.search ?? "") || null
    url.href = url.format()
    return url
  },
}))

/** @param {unknown} url @param {boolean} [parsesQuery] @param {boolean} [slashesDenoteHost] */
export const parse = (url, parsesQuery, slashesDenoteHost) =>
  url instanceof Url ? url : new Url().parse(url, parsesQuery, slashesDenoteHost)
