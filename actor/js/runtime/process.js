// The global process: the variables of the Worker, and what libraries read to learn where they run.
// The values are those of workerd, so that libraries take the paths that they take there.
import { host, markRefused, unsupported, warnOnce } from "./host.js"
import { load } from "./lazy.js"

/** The variables and secrets, as text: see configure in env.js. @type {Record<string, any>} */
export const env = new Proxy({}, {
  set: (target, name, value) => Reflect.set(target, name, `${value}`),
})

/** @param {Function} callback @param {unknown[]} args */
export function nextTick(callback, ...args) {
  queueMicrotask(() => callback(...args))
}

/**
 * Returns a module of the runtime. It cannot reach the modules that the bundler adds.
 * @param {string} id
 */
function getBuiltinModule(id) {
  const name = id.includes(":") ? id : `node:${id}`
  if (!host.hasModule(name) || name.startsWith("node:internal/")) {
    warnOnce(`process.getBuiltinModule returns undefined for ${name}; import the module instead`)
    return undefined
  }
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

/** @type {Map<unknown, {listener: Function, once: boolean}[]>} */
const listeners = new Map()
const listenersOf = (/** @type {unknown} */ name) => listeners.get(name) ?? []

/** @param {unknown} name @param {Function} listener */
function on(name, listener, once = false) {
  listeners.set(name, [...listenersOf(name), { listener, once }])
  return process
}

/** @param {unknown} name @param {Function} listener */
function off(name, listener) {
  listeners.set(name, listenersOf(name).filter((entry) => entry.listener !== listener))
  return process
}

/** @param {string} name */
const refused = (name) => markRefused(() => {
  throw unsupported(`process.${name}`)
})

/** @type {Record<string | symbol, any>} */
export const process = {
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
  on, addListener: on, prependListener: on, off, removeListener: off,
  once: (/** @type {unknown} */ name, /** @type {Function} */ listener) => on(name, listener, true),
  /** @param {unknown} [name] */
  removeAllListeners(name) {
    if (name === undefined) listeners.clear()
    else listeners.delete(name)
    return process
  },
  /** @param {unknown} name @param {unknown[]} args */
  emit(name, ...args) {
    const all = listenersOf(name)
    listeners.set(name, all.filter((entry) => !entry.once))
    for (const { listener } of all) listener.apply(process, args)
    return all.length > 0
  },
  listeners: (/** @type {unknown} */ name) => listenersOf(name).map((entry) => entry.listener),
  listenerCount: (/** @type {unknown} */ name) => listenersOf(name).length,
  getMaxListeners: () => 10,
  setMaxListeners: () => process,
  [Symbol.toStringTag]: "process",
}
