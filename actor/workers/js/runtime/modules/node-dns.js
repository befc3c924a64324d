// node:dns and node:dns/promises. They find only the addresses of hosts: see dns.go.
import { begin, host, markRefused, unsupported } from "../host.js"
import { nextTick } from "../process.js"
import { checkType, nodeError } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

let order = "verbatim"

/** @param {string} code @param {string} syscall @param {string} hostname */
const lookupError = (code, syscall, hostname, why = "") => Object.assign(
  nodeError(Error, code, `${syscall} ${code} ${hostname}${why && ` (${why})`}`),
  { syscall, hostname })

/** @param {string} name @param {number} family 0 for both @param {string} syscall */
async function findAddresses(name, family, syscall) {
  /** @type {string[]} */
  let addresses = [name]
  if (!host.ipVersion(checkType(name, "hostname", "string"))) {
    const result = await begin(host.lookUpHost, name)
    if (result === false) throw lookupError("ECANCELLED", syscall, name)
    if (!result[0]) throw lookupError(result[1] || "EREFUSED", syscall, name, result[2])
    addresses = result[1]
  }

  const found = addresses.map((address) => ({ address, family: host.ipVersion(address) }))
    .filter((entry) => family === 0 || entry.family === family)
  if (found.length > 0) return found
  throw lookupError(syscall === "getaddrinfo" ? "ENOTFOUND" : "ENODATA", syscall, name)
}

/** @param {string} name @param {any} [options] */
async function lookup(name, options) {
  const family = Number(`${options?.family ?? options}`.replace("IPv", "")) || 0
  const found = await findAddresses(name, family, "getaddrinfo"), wanted = options?.order ?? order
  const prefersIPv4 = wanted === "ipv4first" || options?.verbatim === false
  if (prefersIPv4) found.sort((a, b) => a.family - b.family)
  else if (wanted === "ipv6first") found.sort((a, b) => b.family - a.family)
  return options?.all ? found : found[0]
}

/** @param {number} family @param {string} syscall @returns {Fn} */
const makeResolve = (family, syscall) => async (name, options) =>
  (await findAddresses(name, family, syscall))
    .map(({ address }) => options?.ttl ? { address, ttl: 0 } : address)

const resolve4 = makeResolve(4, "queryA"), resolve6 = makeResolve(6, "queryAaaa")

/** The methods of a Resolver, with promises. @type {Record<string, Fn>} */
const queries = {
  resolve4, resolve6,
  async resolve(name, type = "A") {
    if (type !== "A" && type !== "AAAA") throw unsupported(`dns.resolve of "${type}"`)
    return (type === "A" ? resolve4 : resolve6)(name)
  },
}

for (const name of ["resolveAny", "resolveCaa", "resolveCname", "resolveMx", "resolveNaptr",
  "resolveNs", "resolvePtr", "resolveSoa", "resolveSrv", "resolveTxt", "reverse"]) {
  queries[name] = markRefused(async () => {
    throw unsupported(`dns.${name}`)
  })
}

/**
 * @param {Fn} query
 * @param {Fn} [spread] gives the arguments of the callback
 * @returns {Fn}
 */
const withCallback = (query, spread = (result) => [result]) => Object.assign(
  (/** @type {any[]} */ ...args) => {
    const callback = checkType(args.pop(), "callback", "function")
    query(...args).then((/** @type {any} */ result) => nextTick(callback, null, ...spread(result)),
      (/** @type {unknown} */ error) => nextTick(callback, error))
  }, { [Symbol.for("nodejs.util.promisify.custom")]: query })

/** @param {Record<string, Fn>} methods */
function makeModule(methods) {
  const getServers = () => /** @type {string[]} */ ([])
  class Resolver {
    cancel() {}
  }
  Object.assign(Resolver.prototype, methods, { getServers })

  const codes = ("ADDRGETNETWORKPARAMS BADFAMILY BADFLAGS BADHINTS BADNAME BADQUERY BADRESP " +
    "BADSTR CANCELLED CONNREFUSED DESTRUCTION FILE FORMERR LOADIPHLPAPI NODATA NOMEM NONAME " +
    "NOTFOUND NOTIMP NOTINITIALIZED REFUSED SERVFAIL TIMEOUT").split(" ")
  return {
    ...methods, ...Object.fromEntries(codes.map((name) => [name, `E${name}`])),
    ADDRCONFIG: 32, ALL: 16, EOF: "EOF", V4MAPPED: 8, Resolver, getServers,
    getDefaultResultOrder: () => order,
    setDefaultResultOrder(/** @type {string} */ value) { order = value },
  }
}

export const dns_promises = { ...makeModule(queries), lookup }

export const dns = {
  ...makeModule(Object.fromEntries(Object.entries(queries)
    .map(([name, query]) => [name, withCallback(query)]))),
  lookup: withCallback(lookup,
    (found) => Array.isArray(found) ? [found] : [found.address, found.family]),
  promises: dns_promises,
}
