// The only script that runs beside Node's own objects. It makes the Worker's context, which has
// none of Node's globals, and loads the other modules of this directory there. So all values that
// those make have the Worker's prototypes.
//
// Node calls the Worker's code at times, and an error or an array of this context can then reach
// it. That leads nowhere: this context compiles no strings, its built-in objects are frozen, and
// its globals are gone. Modules must stay here, since their class can run code in any context.
"use strict"

/** @type {any} */
const vm = require("node:vm")
const v8 = require("node:v8"), { inspect, types, TextEncoder } = require("node:util")
const { readSync, writeSync } = require("node:fs"), buffer = require("node:buffer")
const { AsyncLocalStorage } = require("node:async_hooks")
const { process, setImmediate, gc, URL, URLSearchParams } = /** @type {any} */ (globalThis)
const { entry, sources } = /** @type {any} */ (globalThis).boot, load = require

const OWN = "ringfence:v8/"

/** Finds the modules of the runtime and the Worker. @type {import("./node.js").Loader} */
let loader

/** @type {Map<string, any>} */
const modules = new Map()

v8.setFlagsFromString("--no-expose-gc")
const context = vm.createContext(vm.constants.DONT_CONTEXTIFY, {
  // For code that belongs to no module, such as that of a Function.
  importModuleDynamically: (/** @type {string} */ name) => importLate("", name),
})
const InnerWasm = context.WebAssembly.Module, InnerError = context.Error

/** @param {string} identifier @param {Record<string, unknown>} values */
function makeModule(identifier, values) {
  const m = new vm.SyntheticModule(Object.keys(values), () => {
    for (const name in values) m.setExport(name, values[name])
  }, { identifier, context })
  return m
}

/** @param {string} identifier @param {any[]} added gets each module that is new */
function compile(identifier, added) {
  let m = modules.get(identifier)
  if (m !== undefined) return m
  const own = identifier.startsWith(OWN)
  const source = own ? sources[identifier.slice(OWN.length)] : loader.read(identifier)
  m = typeof source !== "string" ? makeModule(identifier, { default: new InnerWasm(source) })
    : new vm.SourceTextModule(source, { identifier, context,
      importModuleDynamically: (/** @type {string} */ name) => importLate(identifier, name) })
  modules.set(identifier, m)
  added.push(identifier)
  if (typeof source !== "string") return m
  /** @type {string[]} */
  const names = m.moduleRequests.map((/** @type {any} */ request) => request.specifier)
  const found = own ? names.map((name) => OWN + name.slice(2)) : resolve(identifier, names)
  m.linkRequests(found.map((name) => compile(name, added)))
  return m
}

/** @param {string} importer @param {string[]} names @returns {string[]} */
function resolve(importer, names) {
  if (names.length === 0) return names
  const found = JSON.parse(loader.resolve(importer, JSON.stringify(names)))
  // Go does not know the modules of this directory, but the Worker can replace what carries its
  // answer.
  if (found.some((/** @type {string} */ name) => name.startsWith(OWN))) process.exit(1)
  return found
}

/** Begins to run a module, and returns it. It runs no promise job. @param {string} identifier */
function evaluate(identifier) {
  /** @type {string[]} */
  const added = []
  let m
  try {
    m = compile(identifier, added)
    if (m.status === "unlinked") m.instantiate()
  } catch (error) {
    for (const name of added) modules.delete(name) // a full stack must not spoil them forever
    throw error
  }
  if (m.status === "linked") m.evaluate().catch(() => {})
  if (m.status === "errored") throw m.error
  return m
}

/** @param {string} importer @param {string} name */
function importLate(importer, name) {
  try {
    return evaluate(resolve(importer, [name])[0])
  } catch (error) {
    throw error instanceof Error ? new InnerError(error.message) : error
  }
}

const marks = new AsyncLocalStorage(), encoder = new TextEncoder()

/** V8 searches the heap only for objects of this context. */
class Token {
  /** @param {number} key */
  constructor(key) { this.key = key }
}

/** @returns {any} */
const loadCrypto = () => load("node:crypto")

/** @type {Omit<typeof import("./node.js"), "default">} */
const node = {
  setLoader(resolve, read) { loader = { resolve, read } },
  importNow: (importer, name) => evaluate(resolve(importer, [name])[0]).namespace,
  importMain(identifier, done, failed) {
    if (identifier.startsWith(OWN)) process.exit(1)
    const m = evaluate(identifier)
    m.evaluate().then(() => done(m.namespace), (/** @type {unknown} */ error) => failed(error))
    return m.namespace
  },

  read: (to, at) => readSync(3, to, at, to.length - at, null),
  write: (from, start, end) => writeSync(3, from, start, end - start),
  exit(why) {
    writeSync(2, why)
    process.exit(1)
  },
  runLater(callback) { setImmediate(() => callback()) },
  listen(unhandled, handled, uncaught) {
    process.on("unhandledRejection", (/** @type {unknown} */ reason, /** @type {any} */ promise) =>
      promise instanceof Promise || unhandled(promise, reason))
    process.on("rejectionHandled", (/** @type {any} */ promise) =>
      promise instanceof Promise || handled(promise))
    process.on("uncaughtException", (/** @type {unknown} */ error) => uncaught(error))
  },

  getMark: () => marks.getStore(),
  setMark(mark) { marks.enterWith(mark) },
  watchPromises(made) { v8.promiseHooks.onInit(made) },

  collect() {
    gc()
    gc({ type: "minor" }) // it waits until the dead buffers are freed
  },
  makeToken: (key) => new Token(key),
  describeTokens: () => /** @type {any} */ (v8).queryObjects(Token, { format: "summary" }).join(),
  measureHeap() {
    const heap = v8.getHeapStatistics()
    return heap.used_heap_size + heap.external_memory
  },
  measureYoung() {
    const young = v8.getHeapSpaceStatistics().find((space) => space.space_name === "new_space")
    return { used: young?.space_used_size ?? 0, resident: young?.physical_space_size ?? 0 }
  },

  isOuterError: (error) => types.isNativeError(error) && error instanceof Error,
  isType: (name, value) => /** @type {any} */ (types)[name](value),
  inspectPromise: (promise) => inspect(promise,
    { customInspect: false, showProxy: true, breakLength: Infinity, compact: 3, depth: 2 }),

  viewBytes: (memory, start, size) => buffer.Buffer.from(memory, start, size),
  measureText: (text, encoding) => buffer.Buffer.byteLength(text, /** @type {any} */ (encoding)),
  compareBytes: (a, b) => buffer.Buffer.compare(a, b),
  isASCII: (bytes) => buffer.isAscii(bytes),
  isUTF8: (bytes) => buffer.isUtf8(bytes),
  encodeInto: (text, target) => encoder.encodeInto(text, target),
  atob: (text) => buffer.atob(text),
  btoa: (text) => buffer.btoa(text),
  parseURL: (url, base) => URL.parse(url, base),
  parseQuery: (query) => [...new URLSearchParams(query)].flat(),
  formatQuery(names, values) {
    const query = new URLSearchParams()
    for (let i = 0; i < names.length; i++) query.append(names[i], values[i])
    return query.toString()
  },
  fillRandom(bytes) { loadCrypto().randomFillSync(bytes) },
  makeUUID: () => loadCrypto().randomUUID(),
  hash: (name, data) => loadCrypto().hash(name, data, "buffer"),
  hmac: (name, key, data) => loadCrypto().createHmac(name, key).update(data).digest(),
  equalBytes: (a, b) => a.length === b.length && loadCrypto().timingSafeEqual(a, b),

  isConfined() {
    const scopes = ["fs.read", "fs.write", "child", "worker", "wasi", "inspector", "addon", "net"]
    return Object.isFrozen(Object.prototype) && !scopes.some((s) => process.permission.has(s))
  },
}

modules.set(OWN + "node.js", makeModule(OWN + "node.js", node))
for (const name of Object.getOwnPropertyNames(globalThis)) {
  if (!Object.hasOwn(context, name)) Reflect.deleteProperty(globalThis, name)
}
evaluate(OWN + entry).evaluate().catch((/** @type {any} */ error) => node.exit(`${error}`))
