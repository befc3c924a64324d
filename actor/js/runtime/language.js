// What V8 has and this QuickJS lacks. It must load first: other modules use Symbol.dispose.
import { host } from "./host.js"

/**
 * Adds methods as the engine would: for-in does not list them.
 * @param {object} target
 * @param {Record<PropertyKey, any> & ThisType<any>} members
 */
function add(target, members) {
  for (const key of Reflect.ownKeys(members)) {
    Object.defineProperty(target, key, { value: members[key], writable: true, configurable: true })
  }
}

export const dispose = Symbol("Symbol.dispose"), asyncDispose = Symbol("Symbol.asyncDispose")
Object.defineProperties(Symbol, {
  dispose: { value: dispose },
  asyncDispose: { value: asyncDispose },
})

add(Error, {
  stackTraceLimit: 10,

  /**
   * @param {object} target
   * @param {Function} [above] its frame and those of its callees are left out
   */
  captureStackTrace(target, above = undefined) {
    const frames = `${new Error().stack}`.trimEnd().split("\n").slice(2)
    const last = above?.name ? frames.findIndex((f) => f.startsWith(`    at ${above.name} (`)) : -1
    let head = "Error"
    try {
      head = Error.prototype.toString.call(target)
    } catch { /* a getter needs fields that the constructor has yet to set */ }
    add(target, { stack: [head, ...frames.slice(last + 1)].join("\n") })
  },
})

add(Array, {
  /**
   * @param {any} items
   * @param {(item: unknown, index: number) => unknown} [map]
   * @param {unknown} [self]
   */
  async fromAsync(items, map = undefined, self = undefined) {
    if (map !== undefined && typeof map !== "function") throw new TypeError("not a function")
    /** @type {unknown[]} */
    const all = []
    const mapped = (/** @type {unknown} */ item) => map?.call(self, item, all.length)
    const iterator = items[Symbol.asyncIterator]?.()
    if (iterator === undefined) {
      for (const item of items[Symbol.iterator] ? items : Array.from(items)) {
        all.push(await (map ? mapped(await item) : item))
      }
      return all
    }
    // The engine's `for await` would not wait for return(), and would call it at the end too.
    for (let next; !(next = await iterator.next()).done;) {
      try {
        all.push(map ? await mapped(next.value) : next.value)
      } catch (e) {
        try {
          await iterator.return?.()
        } catch { /* the first error counts */ }
        throw e
      }
    }
    return all
  },
})

// There is no Intl. Texts are compared by the rules of Unicode, as libraries that sort expect.
// Dates and numbers have the usual form of en-US, whatever the locale.

add(String.prototype, {
  /**
   * @param {unknown} other
   * @param {unknown} [locales]
   * @param {{numeric?: boolean, sensitivity?: string}} [options]
   */
  localeCompare(other, locales = undefined, options = undefined) {
    void locales
    return host.collate(`${this}`, `${other}`, !!options?.numeric, options?.sensitivity)
  },
})

/** @param {string} digits */
const grouped = (digits) => digits.replace(/\d+/, (whole) => whole.replace(/\B(?=(...)+$)/g, ","))

add(Number.prototype, {
  /**
   * @param {unknown} [locales]
   * @param {{minimumFractionDigits?: number, maximumFractionDigits?: number}} [options]
   */
  toLocaleString(locales = undefined, options = undefined) {
    void locales
    const least = options?.minimumFractionDigits ?? 0
    const most = options?.maximumFractionDigits ?? Math.max(least, 3)
    const [whole, fraction = ""] = this.toFixed(most).split(".")
    if (!Number.isFinite(+this)) return whole.replace("Infinity", "∞")
    const rest = fraction.replace(/0+$/, "").padEnd(least, "0")
    return grouped(whole) + (rest && "." + rest)
  },
})

add(BigInt.prototype, {
  toLocaleString() { return grouped(this.toString()) },
})

for (const name of ["toString", "toTimeString"]) {
  amendDate(name, (text) => text.replace(/GMT\+0000$/, "$& (Coordinated Universal Time)"))
}
for (const name of ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"]) {
  amendDate(name, (text) => text.replace(/(^|[/ ])0(?=\d[/:])/g, "$1"))
}

/**
 * @param {string} name of a method of Date
 * @param {(text: string) => string} amend
 */
function amendDate(name, amend) {
  const original = /** @type {any} */ (Date.prototype)[name]
  add(Date.prototype, { [name]() { return amend(original.call(this)) } })
}
