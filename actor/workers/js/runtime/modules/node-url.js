// node:url.
import { URL, URLSearchParams } from "../url.js"
import { checkType, nodeError, wrongType } from "./node-errors.js"
import { domainToASCII } from "./node-internal-overrides.js"
import { resolve as resolvePath } from "./node-path.js"
import { punycode } from "./node-punycode.js"
import { parse, Url } from "./node-url-legacy.js"

/** @param {unknown} domain */
const domainToUnicode = (domain) => punycode.toUnicode(domainToASCII(domain))

/** @param {any} given a string or a URL */
export function fileURLToPath(given) {
  const url = typeof given === "string" ? new URL(given) : given
  if (!url?.href || !url.protocol) throw wrongType("path", "string or an instance of URL", given)

  if (url.protocol !== "file:") {
    throw nodeError(TypeError, "ERR_INVALID_URL_SCHEME", "The URL must be of scheme file")
  }
  if (url.hostname !== "") {
    throw nodeError(TypeError, "ERR_INVALID_FILE_URL_HOST",
      'File URL host must be "localhost" or empty on linux')
  }
  if (/%2f/i.test(url.pathname)) {
    throw nodeError(TypeError, "ERR_INVALID_FILE_URL_PATH",
      "File URL path must not include encoded / characters")
  }
  return decodeURIComponent(url.pathname)
}

/** @param {string} path */
function pathToFileURL(path) {
  const absolute = resolvePath(checkType(path, "path", "string"))
  const end = path.endsWith("/") && absolute !== "/" ? "/" : ""
  return new URL(`file://${absolute.replace(/[\t\n\r #%?\\]/g, encodeURIComponent)}${end}`)
}

/** @param {URL} url */
export function urlToHttpOptions(url) {
  const { protocol, hostname, hash, search, pathname, href, port, username, password } =
    checkType(url, "url", "object")

  /** @type {Record<string, any>} */
  const options = { __proto__: null, ...url, protocol,
    hostname: hostname?.startsWith("[") ? hostname.slice(1, -1) : hostname,
    hash, search, pathname, path: `${pathname || ""}${search || ""}`, href }
  if (port !== "") options.port = Number(port)
  if (username || password) {
    options.auth = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`
  }
  return options
}

/** @param {URL} given @param {Record<string, boolean>} options */
function formatStandard(given, { auth = true, fragment = true, search = true, unicode = false }) {
  const url = new URL(given.href)
  if (!auth) Object.assign(url, { username: "", password: "" })
  if (!fragment) url.hash = ""
  if (!search) url.search = ""
  if (!unicode || url.hostname === "") return url.href

  const start = url.username || url.password ? "@" : "//"
  return url.href.replace(start + url.hostname, () => start + punycode.toUnicode(url.hostname))
}

/** @param {any} url @param {Record<string, boolean>} [options] */
function format(url, options) {
  if (url instanceof URL) return formatStandard(url, options ?? {})
  if (typeof url === "string") return parse(url).format()
  return Url.prototype.format.call(checkType(url, "urlObject", "object"))
}

export const url = {
  URL, URLSearchParams, Url, domainToASCII, domainToUnicode, fileURLToPath, format, parse,
  pathToFileURL, urlToHttpOptions,
  resolve: (/** @type {string} */ from, /** @type {string} */ to) =>
    parse(from, false, true).resolve(to),
  resolveObject: (/** @type {string} */ from, /** @type {string} */ to) =>
    from ? parse(from, false, true).resolveObject(to) : to,
  toPathIfFileURL: (/** @type {unknown} */ path) =>
    path instanceof URL ? fileURLToPath(path) : path,
}
