// The bindings of a version, and what its bundle exports.
import { Fetcher } from "./fetch.js"
import { flags } from "./flags.js"
import { current, host, markOrigin, markRefused, report, unsupported, warnOnce } from "./host.js"
import { load } from "./lazy.js"
import { DurableObjectNamespace } from "./namespace.js"
import { env as processEnv } from "./process.js"
import { useHostClock } from "./timers.js"

/** Only configure replaces it. @type {Record<string, any>} */
export let env = {}

/** The descriptions of the bindings that are left undefined. @type {Map<PropertyKey, string>} */
const undefinedBindings = new Map()

/** The namespace of the bundle, once it has run. @type {Record<string, any>} */
export let exported = {}
let hasRun = false

/** The workflows of ctx.exports, for bindStore. @type {Map<string, string[]>} */
export const exportedStores = new Map()

/** @param {string[]} detail */
export function bindStore([module, cls, key, props]) {
  const { Store } = load("./store.js")
  return load(module).bind(new Store(cls, key), JSON.parse(props))
}

/** Fills env before the bundle runs. @type {import("./border.js").Exports["configure"]} */
export function configure(vars, secrets, bindings, missing, virtualTime, assets, external,
  offline) {
  for (const [name, json] of vars) env[name] = JSON.parse(json)
  for (const [name, text] of secrets) env[name] = text
  if (flags.nodejs_compat_populate_process_env) {
    for (const [name, value] of Object.entries(env)) {
      processEnv[name] = typeof value === "string" ? value : JSON.stringify(value)
    }
  }
  if (offline) load("./offline.js").watchSecrets(secrets, env, processEnv)
  for (const [name, cls, plain] of bindings) env[name] = new DurableObjectNamespace(cls, plain)
  for (const [name, kind] of missing) bindMissing(name, kind)
  for (const [name, kind, detail] of external) {
    if (kind === "service") env[name] = load("./services.js").bindService(name)
    if (kind === "absent") env[name] = load("./services.js").bindAbsent(detail)
    if (kind === "local") env[name] = load(detail[0]).bind(name, JSON.parse(detail[1]))
    if (kind === "missing") bindMissing(name, detail)
    if (kind === "store") env[name] = bindStore(detail)
    if (kind === "omitted" && !(name in env)) bindOmitted(name, detail)
    if (kind === "loaded") load("./loader-inside.js").prepare(...detail)
    if (kind === "export") exportedStores.set(name, detail)
  }
  if (assets) env[assets] = new Fetcher()
  if (undefinedBindings.size > 0) env = new Proxy(env, { get: readBinding })
  if (virtualTime) useHostClock()
}

/** An errorOrigin of errors.go, with CodeInternal. */
const MISSING_SECRET = `{"code":16,"retryable":true}`

/**
 * Makes a secret that an import has left without a value throw. If it were undefined, a check of a
 * token would accept "Bearer undefined". It is an error of the system, so that it fails no run.
 * @param {string} name
 * @param {string} worker
 */
function bindOmitted(name, worker) {
  const get = () => {
    const error = new Error(`cannot read the secret ${name}: it was imported without its value; ` +
      `set it with "secret put ${name} --name ${worker}", or all at once with "secret bulk"`)
    markOrigin(Object.assign(error, { retryable: true }), MISSING_SECRET)
    throw error
  }
  Object.defineProperty(env, name, { get, enumerable: true, configurable: true })
  if (flags.nodejs_compat_populate_process_env) {
    Object.defineProperty(processEnv, name, { get, enumerable: true, configurable: true })
  }
}

/**
 * Leaves a binding that Ringfence lacks undefined, so that code which tests for it takes its
 * fallback.
 * @param {string} name
 * @param {string} kind
 */
function bindMissing(name, kind) {
  undefinedBindings.set(name, `The binding ${name} (${kind})`)
}

/**
 * Notes the read of a missing binding, because the TypeError of its use does not name it. It is the
 * trap of a proxy: a getter would pass a feature test with `in`.
 * @param {object} target
 * @param {PropertyKey} key
 * @param {unknown} receiver
 */
function readBinding(target, key, receiver) {
  if (undefinedBindings.has(key) && !(key in target)) {
    warnOnce(`${undefinedBindings.get(key)} is not supported by Ringfence, so it is undefined; ` +
      "that is harmless if the code only tests for it")
  }
  return Reflect.get(target, key, receiver)
}

/**
 * Returns an object whose methods all throw. Libraries look at every binding, and that must work.
 * @param {string} name
 * @param {string} [remedy]
 */
export function refused(name, remedy) {
  const method = () => {
    throw unsupported(name, remedy)
  }
  return new Proxy(markRefused({}), {
    get: (target, key) => typeof key === "symbol" || key === "then" || key === "toJSON" ||
      key in target ? Reflect.get(target, key) : method,
  })
}

/** Returns what cloudflare:workers has as exports. It is empty while the bundle runs. */
export const findLoopbacks = () => hasRun ? load("./exports.js").loopbacks : {}

/** Returns ctx.exports. */
export const findExports = () => flags.enable_ctx_exports ? findLoopbacks() : undefined

const handlerNames = ["email", "fetch", "queue", "scheduled", "tail"]

const maxIdempotencyTtl = 10 * 365 * 24 * 60 * 60

/** @type {import("./border.js").Exports["loaded"]} */
export function loaded(namespace) {
  exported = namespace
  hasRun = true
  const main = namespace.default
  const holder = typeof main === "function" && !main.fetch ? main.prototype : main
  const classes = Object.keys(namespace).filter((name) => typeof namespace[name] === "function")
  for (const name of classes) {
    const ttl = "idempotencyTtl" in namespace[name] ? namespace[name].idempotencyTtl : undefined
    if (ttl !== undefined && !(Number.isInteger(ttl) && ttl > 0 && ttl <= maxIdempotencyTtl)) {
      throw new TypeError(`${name}.idempotencyTtl must be a whole number of seconds, from 1 to ` +
        `${maxIdempotencyTtl}.`)
    }
  }
  return [
    classes.sort(),
    // A router may be a proxy that has a function for every name, as that of itty-router is.
    handlerNames.filter((name) => typeof holder?.[name] === "function" &&
      (name === "fetch" || name in holder)),
  ]
}

/**
 * Lets a request go on until a promise is settled, and lets new code and hand-overs wait for it.
 * @param {any} promise
 */
export function waitUntil(promise) {
  if (current.number === 0) {
    throw new Error("Disallowed operation called within global scope. waitUntil can only be " +
      "called within a handler.")
  }
  if (current.waitUntil) return current.waitUntil(promise, true)
  const settled = Promise.resolve(promise).catch(report), work = host.beginWork()
  settled.then(() => {
    try {
      host.endWork(work)
    } catch {
      // The instance has ended, and its work with it.
    }
  })
}
