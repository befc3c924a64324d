// Converts the code that a program gives a loader. internal/loader checks the rest.
import { host, unsupported } from "./host.js"
import { ServiceStub, TARGET } from "./rpc-classes.js"
import { addressStub } from "./rpc-export.js"
import { packAddressed, refusal } from "./values.js"
import { isObject } from "./webidl.js"

/** @typedef {import("./border.js").LoadedCode} LoadedCode */

const KINDS = ["js", "cjs", "text", "data", "json", "py", "wasm"]

/** @param {string} field @param {string} type @param {string} [owner] */
const refuseType = (field, type, owner = "WorkerCode") => new TypeError(
  `Incorrect type for the '${field}' field on '${owner}': the provided value is not of type ` +
  `'${type}'.`)

/** @param {any} value @param {string} field @param {string} [owner] @returns {any} */
export function readObject(value, field, owner = undefined) {
  if (value === undefined || isObject(value)) return value
  throw refuseType(field, "Object", owner)
}

/** @param {unknown} value @param {string} field @returns {unknown[]} */
function readList(value, field) {
  if (value === undefined || Array.isArray(value)) return value ?? []
  throw refuseType(field, "Array")
}

/**
 * Refuses a misspelt limit, which would not hold. Other unknown keys are ignored, as in workerd.
 * @param {any} limits
 */
function checkSpelling(limits) {
  for (const key in limits) {
    const plain = key.replaceAll("_", "").toLowerCase()
    const right = ["cpuMs", "subRequests"].find((name) => name.toLowerCase() === plain)
    if (right === undefined || right === key || limits[key] === undefined) continue
    throw new TypeError(`cannot set the limit ${key}: a loader has no such limit; write ${right}`)
  }
}

/**
 * Returns limits for Go, where 0 means none. A limit that allows nothing has no such number.
 * @param {any} limits @param {string} [owner]
 * @returns {[cpuMs: number, subRequests: number]}
 */
export function readLimits(limits, owner = undefined) {
  readObject(limits ?? undefined, "limits", owner)
  checkSpelling(limits)
  /** @param {string} name @param {number} nothing */
  const read = (name, nothing) => {
    if (limits?.[name] === undefined) return 0
    const number = Math.trunc(limits[name])
    if (number >= 0) return Math.min(number, 2 ** 31 - 1) || nothing
    throw new TypeError(`The limit ${name} must be a number that is not negative.`)
  }
  return [read("cpuMs", 1), read("subRequests", -1)]
}

/** @param {any} data */
function readBytes(data) {
  if (data instanceof ArrayBuffer) return data
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
  throw refuseType("data", "ArrayBuffer or ArrayBufferView", "Module")
}

/** @param {[string, any]} entry @returns {LoadedCode[3][number]} */
function packModule([name, module]) {
  if (!isObject(module)) return [name, "", `${module}`]

  const kinds = KINDS.filter((kind) => module[kind] !== undefined)
  if (kinds.length !== 1) {
    throw new TypeError("Each module must contain exactly one of 'js', 'cjs', 'text', 'data', " +
      `'json', 'py', or 'wasm'. Module '${name}' contained ${kinds.length} properties.`)
  }
  const [kind] = kinds, content = module[kind]
  if (kind === "wasm") throw unsupported("WebAssembly in loaded code")
  if (kind === "data") return [name, kind, readBytes(content)]
  return [name, kind, kind === "json" ? `${JSON.stringify(content)}` : `${content}`]
}

/** Returns the address of a service. @param {any} service @param {string} field */
function addressService(service, field) {
  const target = service instanceof ServiceStub ? /** @type {any} */ (service)[TARGET] : undefined
  if (target === undefined) throw refuseType(field, "Fetcher")
  if (target.cls === "") return host.addressService(target.key)
  throw unsupported(`The stub of an object in ${field}`, "pass an entrypoint that calls the object")
}

/** @param {any} value */
function addressInEnv(value) {
  if (value instanceof ServiceStub) return addressStub(value)
  throw refusal(typeof value === "function" ? "Function" : value.constructor?.name)
}

/** @param {any} code */
function checkExperiments({ allowExperimental, streamingTails }) {
  if (allowExperimental && !host.allowsExperiments()) {
    throw new Error("'allowExperimental' is only allowed when the calling worker has the " +
      "'experimental' compat flag set.")
  }
  if (streamingTails === undefined) return
  if (!allowExperimental) {
    throw new Error("Streaming tail workers are experimental. You must pass the option " +
      "'allowExperimental: true' to the worker loader to use them")
  }
  if (readList(streamingTails, "streamingTails").length > 0) {
    throw unsupported("streamingTails", "use tails")
  }
}

/**
 * Returns the code as it crosses. It holds the buffers of data modules, not copies.
 * @param {any} code
 * @returns {LoadedCode}
 */
export function packCode(code) {
  if (code == null) {
    throw new TypeError(
      "Cannot initialize WorkerCode with required members from an undefined or null value.")
  }
  const { modules, env, globalOutbound } = code, main = `${code.mainModule}`
  if (!isObject(modules)) throw refuseType("modules", "object")
  if (main.endsWith(".py")) throw unsupported("Python")
  checkExperiments(code)

  return [
    `${code.compatibilityDate}`,
    readList(code.compatibilityFlags, "compatibilityFlags").map((flag) => `${flag}`),
    main,
    Object.entries(modules).map(packModule),
    host.encodeMessage(packAddressed(readObject(env, "env") ?? {}, addressInEnv)),
    globalOutbound === undefined ? ""
      : globalOutbound === null ? null : addressService(globalOutbound, "globalOutbound"),
    readList(code.tails, "tails").map((tail) => addressService(tail, "tails")),
    readLimits(code.limits),
  ]
}
