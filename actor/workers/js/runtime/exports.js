// ctx.exports: a binding to each export of the version itself. This module loads at its first use.
import { bindStore, exported, exportedStores } from "./env.js"
import { host } from "./host.js"
import { DurableObjectNamespace } from "./namespace.js"
import { makeClass, markClass } from "./object-class.js"
import { WorkerEntrypoint } from "./objects.js"
import { bindService } from "./services.js"
import { packProps } from "./values.js"
import { isObject } from "./webidl.js"

/**
 * Returns the name under which Go finds an entrypoint with its props: see loopback.go.
 * @param {string} name
 * @param {unknown} [props]
 */
function nameLoopback(name, props) {
  if (props === undefined) return `\n\n${name}`
  const bytes = host.encodeMessage(packProps(props))
  return `\n=${host.textFromBytes(bytes, "base64")}\n${name}`
}

/** @param {any} options */
function readProps(options) {
  if (options !== undefined && !isObject(options)) {
    throw new TypeError("The options of an export must be an object, as in { props }.")
  }
  const props = options?.props
  if (props === undefined || isObject(props)) return props
  throw new TypeError("Incorrect type for the 'props' field on 'Options': the provided value is " +
    "not of type 'Object'.")
}

/** @param {string} name */
const bindEntrypoint = (name) => bindService(nameLoopback(name),
  (/** @type {unknown} */ options) => bindService(nameLoopback(name, readProps(options))))

/**
 * @param {string} name
 * @param {string | undefined} cls its name in the cluster, if it has storage
 */
function bindClass(name, cls) {
  /** @type {any} */
  const binding =
    markClass((/** @type {unknown} */ options) => makeClass(name, readProps(options)), name)
  if (cls === undefined) return binding
  /** @type {any} */
  const namespace = new DurableObjectNamespace(cls, false), { prototype } = DurableObjectNamespace
  for (const method of Object.getOwnPropertyNames(prototype)) {
    if (method === "constructor") continue
    Object.defineProperty(binding, method,
      { value: namespace[method].bind(namespace), writable: true, configurable: true })
  }
  return Object.setPrototypeOf(binding, prototype)
}

const stored = new Map(host.listClasses())

/** @type {Record<string, unknown>} */
export const loopbacks = {}

for (const [name, value] of Object.entries(exported)) {
  // A router may be a function that has fetch. Any other function counts as a class of objects.
  const isClass = typeof value === "function" && !value.fetch &&
    !(value.prototype instanceof WorkerEntrypoint)
  const workflow = exportedStores.get(name)
  if (workflow) loopbacks[name] = bindStore(workflow)
  else if (isClass || stored.has(name)) loopbacks[name] = bindClass(name, stored.get(name))
  else if (Object(value) === value) loopbacks[name] = bindEntrypoint(name)
}
