// The functions with which node:util looks into values. runtime/border.d.ts describes them.
import { inspectPromise, isType } from "./node.js"
import { defineMethods, withPlainConstructor } from "./promises.js"

const { Proxy: Builtin } = globalThis, { revocable } = Builtin

/** Node's stable API does not show these. @type {WeakMap<object, [object, object]>} */
const proxies = new WeakMap()

defineMethods(Builtin, {
  /** @param {object} target @param {object} handler */
  revocable(target, handler) {
    const made = revocable(target, handler)
    proxies.set(made.proxy, [target, handler])
    return made
  },
})

defineMethods(globalThis, {
  Proxy: new Builtin(Builtin, {
    construct(_, [target, handler]) {
      const proxy = new Builtin(target, handler)
      proxies.set(proxy, [target, handler])
      return proxy
    },
  }),
})

/** The functions of util.types, with the names that QuickJS has for those classes. */
const classes = [["isModuleNamespaceObject", "Module"],
  ["isNativeError", "Error"], ["isArgumentsObject", "Arguments"],
  ["isMapIterator", "Map Iterator"], ["isSetIterator", "Set Iterator"],
  ["isGeneratorObject", "Generator"],
  ...["Map", "Set", "WeakMap", "WeakSet", "Date", "RegExp", "Promise", "DataView", "ArrayBuffer",
    "SharedArrayBuffer"].map((name) => ["is" + name, name]),
  ...["Number", "String", "Boolean", "BigInt", "Symbol"].map((name) => [`is${name}Object`, name])]

const readTypedName = /** @type {Function} */ (Object.getOwnPropertyDescriptor(
  Object.getPrototypeOf(Uint8Array.prototype), Symbol.toStringTag)?.get)

/** @param {unknown} value @returns {string} */
export function classOf(value) {
  if (Object(value) !== value) return ""
  if (isType("isProxy", value)) return "Proxy"
  // RPC asks for each ordinary object. A class that is disguised as one is rare.
  const prototype = Object.getPrototypeOf(value)
  if (prototype === Object.prototype && !isType("isArgumentsObject", value)) return "Object"
  const name = readTypedName.call(value) ?? classes.find(([test]) => isType(test, value))?.[1]
  if (name !== undefined) return name
  if (typeof value !== "function") {
    return Array.isArray(value) ? "Array" : value instanceof WeakRef ? "WeakRef" : "Object"
  }
  return (isType("isAsyncFunction", value) ? "Async" : "") +
    (isType("isGeneratorFunction", value) ? "Generator" : "") + "Function"
}

/** @param {any} value a proxy or a promise @returns {any[]} */
export function peek(value) {
  if (isType("isProxy", value)) {
    try {
      Array.isArray(value) // it throws if the proxy is revoked
    } catch {
      return []
    }
    return proxies.get(value) ?? [{}, {}]
  }
  // Only Node's text shows a promise's result, so the result stands for that text.
  const [, state = "fulfilled", text] = /\{\s+(?:<(pending|rejected)>\s?)?(.*?)\s*\}$/s
    .exec(withPlainConstructor(() => inspectPromise(value))) ?? []
  return [state, { [Symbol.for("nodejs.util.inspect.custom")]: () => text }]
}

/** From this length on, namedKeys skips names: V8 would make a string for each index. */
const LONG = 100_000

/** @param {any} value */
export function namedKeys(value) {
  if (value.length >= LONG) return Object.getOwnPropertySymbols(value)
  return Reflect.ownKeys(value).filter((key) => typeof key !== "string" ||
    `${Number(key) >>> 0}` !== key)
}
