// What V8 has and this QuickJS lacks. It must load first: other modules use Symbol.dispose.
import { isV8, NativeError, stacks } from "./errors.js"
import { host } from "./host.js"
import { defineLazily, load } from "./lazy.js"

/**
 * Adds methods as the engine would: for-in does not list them. V8 keeps its own.
 * @param {object} target
 * @param {Record<PropertyKey, any> & ThisType<any>} members
 */
function add(target, members) {
  if (isV8) return
  for (const key of Reflect.ownKeys(members)) {
    Object.defineProperty(target, key, { value: members[key], writable: true, configurable: true })
  }
}

export const dispose = isV8 ? Symbol.dispose : Symbol("Symbol.dispose")
export const asyncDispose = isV8 ? Symbol.asyncDispose : Symbol("Symbol.asyncDispose")
Object.defineProperties(Symbol, {
  dispose: { value: dispose },
  asyncDispose: { value: asyncDispose },
})

const { getPrototypeOf } = Object
add(getPrototypeOf(getPrototypeOf([].values())), {
  [dispose]() { this.return?.() },
})
add(getPrototypeOf(getPrototypeOf(async function* () {}).prototype), {
  async [asyncDispose]() { await this.return?.() },
})

add(Error, {
  stackTraceLimit: 10,

  /**
   * @param {object} target
   * @param {Function} [above] its frame and those of its callees are left out
   */
  captureStackTrace(target, above = undefined) {
    const frames = `${new NativeError().stack}`.trimEnd().split("\n").slice(1)
    const last = above?.name ? frames.findIndex((f) => f.startsWith(`    at ${above.name} (`)) : -1
    let head = "Error"
    try {
      head = Error.prototype.toString.call(target)
    } catch { /* a getter needs fields that the constructor has yet to set */ }
    const callers = ["", ...frames.slice(last + 1)].join("\n")
    if (!stacks.define) add(target, { stack: head + callers })
    else stacks.define(target, { head, frames: callers, above: last < 0 ? above : undefined })
  },
})

// As in V8, the hook runs when a stack is first read, because some code sets it only after making
// the error. That takes an accessor on each error, which other code should not pay for.
if (!isV8 && host.preparesStacks()) {
  stacks.define = (target, trace) => {
    const limit = Reflect.get(Error, "stackTraceLimit")
    /** @type {{value: unknown} | undefined} */
    let stack
    /** @param {object} error */
    const prepare = (error) => typeof Reflect.get(Error, "prepareStackTrace") !== "function"
      ? trace.head + trace.frames : load("./call-sites.js").prepareStack(error, trace, limit)
    // The accessor must not refer to target, because a cycle is freed only by a collection.
    Object.defineProperty(target, "stack", {
      get() { return (stack ??= { value: prepare(this) }).value },
      set(value) {
        Reflect.defineProperty(this, "stack", { value, writable: true, configurable: true })
      },
      enumerable: false,
      configurable: true,
    })
  }
}

add(Array, {
  /**
   * @param {any} items
   * @param {(item: unknown, index: number) => unknown} [map]
   * @param {unknown} [self]
   */
  fromAsync(items, map = undefined, self = undefined) {
    return load("./from-async.js").fromAsync(this, items, map, self)
  },
})

// The engine's result is signed when the bits fill its 32-bit words.
const { asUintN } = BigInt
add(BigInt, {
  /** @param {number} bits @param {bigint} value */
  asUintN(bits, value) {
    bits = Math.trunc(bits)
    const result = asUintN(bits, value)
    return result < 0n ? result + (1n << BigInt(bits)) : result
  },
})

if (!isV8) defineLazily(globalThis, "./intl.js", "Intl")

/** @returns {typeof import("./intl.js")} */
const loadIntl = () => load("./intl.js")

add(String.prototype, {
  /** @param {unknown} other */
  localeCompare(other, locales = undefined, options = undefined) {
    // A template calls concat and copies the text, which would take a quarter of a sort's time.
    const a = typeof this === "string" ? this : `${this}`
    const b = typeof other === "string" ? other : `${other}`
    return locales === undefined && options === undefined ? host.collate(a, b)
      : loadIntl().compareTexts(a, b, locales, options)
  },
})

for (const { prototype } of [Number, BigInt]) {
  add(prototype, {
    toLocaleString(locales = undefined, options = undefined) {
      return loadIntl().formatNumber(this.valueOf(), locales, options)
    },
  })
}

// The engine would not pass the arguments on.
for (const { prototype } of [Array, Object.getPrototypeOf(Uint8Array)]) {
  add(prototype, {
    toLocaleString(locales = undefined, options = undefined) {
      return Array.from(/** @type {any[]} */ (this), (e) => e?.toLocaleString(locales, options))
        .join()
    },
  })
}

for (const name of ["toString", "toTimeString"]) {
  amendDate(name, (text) => text.replace(/GMT\+0000$/, "$& (Coordinated Universal Time)"))
}
for (const name of ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"]) {
  add(Date.prototype, {
    [name](locales = undefined, options = undefined) {
      return loadIntl().formatDate(this.getTime(), name, locales, options)
    },
  })
}

/**
 * @param {string} name of a method of Date
 * @param {(text: string) => string} amend
 */
function amendDate(name, amend) {
  const original = /** @type {any} */ (Date.prototype)[name]
  add(Date.prototype, { [name]() { return amend(original.call(this)) } })
}
