// The global process: the variables of the Worker, and what libraries read to learn where they run.
// The values are those of workerd, so that libraries take the paths that they take there.
import { flags } from "./flags.js"
import { host, markRefused, unsupported } from "./host.js"
import { load } from "./lazy.js"

/** The variables and secrets, as text: see configure in env.js. @type {Record<string, any>} */
export const env = new Proxy({}, {
  set: (target, name, value) => Reflect.set(target, name, `${value}`),
})

/** @param {Function} callback @param {unknown[]} args */
export function nextTick(callback, ...args) {
  queueMicrotask(() => callback(...args))
}

/** @type {string[] | undefined} */
let modules

/** Returns the full names of the built-in modules. */
export const listModules = () => modules ??= host.listModules().split(" ")

/** @param {string} id */
export function getBuiltinModule(id) {
  const name = id.includes(":") ? id : `node:${id}`
  if (!listModules().includes(name)) return undefined
  return name.startsWith("node:") ? load(name).default : load(name)
}

/** @param {[number, number]} [since] */
function hrtime([seconds, nanoseconds] = [0, 0]) {
  const passed = hrtime.bigint() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds)
  return [Number(passed / 1_000_000_000n), Number(passed % 1_000_000_000n)]
}
hrtime.bigint = () => BigInt(Date.now()) * 1_000_000n

/** @param {number} fd */
const output = (fd) => ({
  fd,
  /** @param {unknown} chunk @param {unknown[]} rest the last may be a callback */
  write(chunk, ...rest) {
    const text = chunk instanceof Uint8Array ? host.decodeText(chunk, false, false) : `${chunk}`
    console[fd === 1 ? "log" : "error"](text.replace(/\n$/, ""))
    const callback = rest.at(-1)
    if (typeof callback === "function") nextTick(callback)
    return true
  },
})

/**
 * The prototype of process until node:events loads, which replaces it with that of EventEmitter.
 * Most Workers never listen, and so need not load that module.
 */
const lazyEmitter = {}

for (const name of ["addListener", "emit", "eventNames", "getMaxListeners", "listenerCount",
  "listeners", "off", "on", "once", "prependListener", "prependOnceListener", "rawListeners",
  "removeAllListeners", "removeListener", "setMaxListeners"]) {
  Object.defineProperty(lazyEmitter, name, {
    get: () => load("node:events").EventEmitter.prototype[name],
    set(value) {
      Object.defineProperty(this, name,
        { value, writable: true, configurable: true, enumerable: true })
    },
  })
}

/** @param {string} name */
const refused = (name) => markRefused(() => {
  throw unsupported(`process.${name}`)
})

/** @type {Record<string | symbol, any>} */
export const process = {
  __proto__: lazyEmitter,
  env, nextTick, hrtime, getBuiltinModule,
  title: "workerd", argv: ["workerd"], argv0: "workerd", execArgv: [], execPath: "",
  platform: "linux", arch: "x64", pid: 1, ppid: 0, exitCode: undefined,
  version: "v22.23.4", versions: { node: "22.23.4" }, release: { name: "node", lts: true },
  features: {}, config: { variables: {} },
  stdin: { fd: 0 }, stdout: output(1), stderr: output(2),
  cwd: () => "/bundle",
  umask: () => 0o22,
  uptime: () => 0,
  getuid: () => 0,
  getgid: () => 0,
  cpuUsage: () => ({ user: 0, system: 0 }),
  memoryUsage: () => ({ rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 }),
  emitWarning: (/** @type {unknown} */ warning) => console.warn(warning),
  exit: refused("exit"), abort: refused("abort"), kill: refused("kill"), chdir: refused("chdir"),
}

// Libraries take the tag for Node.js, and then send iterables as bodies. So Wrangler hides it under
// the dates that would turn those into "[object Object]".
if (flags.fetch_iterable_type_support) process[Symbol.toStringTag] = "process"
