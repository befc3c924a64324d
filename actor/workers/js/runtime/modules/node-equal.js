// Deep equality, for node:assert and node:util.
import { bytesOf } from "../encoding.js"
import { host } from "../host.js"
import { load } from "../lazy.js"

const { propertyIsEnumerable, toString } = Object.prototype
/** @type {Record<string, any>} */
const boxes = { BigInt, Boolean, Date, Number, String, Symbol }

/** @param {unknown} value */
const isObject = (value) => typeof value === "object" && value !== null

/** @param {unknown} value */
function findClass(value) {
  const name = host.classOf(value)
  return Array.isArray(value) ? "Array" : name === "Proxy" ? "Object" : name
}

/** @typedef {"loose" | "strict" | "partial"} Mode With "partial", a may have more than b. */

class Comparison {
  /** The pairs that are being compared. A cycle back to one holds. @type {Map<any, any[]>} */
  open = new Map()

  /** @param {Mode} mode */
  constructor(mode) {
    this.loose = mode === "loose"
    this.partial = mode === "partial"
  }

  /** @param {any} a @param {any} b @returns {boolean} */
  equal(a, b) {
    if (Object.is(a, b)) return true
    // eslint-disable-next-line eqeqeq
    if (!isObject(a) || !isObject(b)) return this.loose && !isObject(a) && !isObject(b) && a == b
    const type = findClass(a), strict = !this.loose && !this.partial
    if (type !== findClass(b) || toString.call(a) !== toString.call(b)) return false
    if (strict && Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false
    const partners = this.open.get(a) ?? []
    if (partners.includes(b)) return true
    this.open.set(a, [...partners, b])
    const same = this.equalContents(a, b, type) && this.equalProperties(a, b)
    if (partners.length > 0) this.open.set(a, partners)
    else this.open.delete(a)
    return same
  }

  /** @param {any} a @param {any} b @param {string} type */
  equalContents(a, b, type) {
    if (type === "Array") return this.partial ? this.containsInOrder(a, b) : a.length === b.length
    if (type === "Map" || type === "Set") return this.equalEntries(a, b, type === "Map")
    if (type === "WeakMap" || type === "WeakSet" || type === "Promise") return false
    if (type === "RegExp") return ["source", "flags", "lastIndex"].every((k) => a[k] === b[k])
    if (boxes[type]) {
      const { valueOf } = boxes[type].prototype
      return Object.is(valueOf.call(a), valueOf.call(b))
    }
    if (this.loose && type.startsWith("Float")) return this.equal([...a], [...b])
    if (/Array|DataView/.test(type) && type !== "Array Iterator") {
      if (!this.partial) return host.compareBytes(bytesOf(a), bytesOf(b)) === 0
      return a.length ? this.containsInOrder(a, b) : this.containsInOrder(bytesOf(a), bytesOf(b))
    }
    if (type === "Error" || a instanceof Error) {
      return ["name", "message", "cause", "errors"].every((k) =>
        (this.partial && (b[k] ?? "") === "") || this.equal(a[k], b[k]))
    }
    // These classes have their state in private fields.
    if (a instanceof URL || a instanceof URLSearchParams) return `${a}` === `${b}`
    if (a instanceof Headers) return this.equal([...a], [...b])
    if (a[Symbol.toStringTag] === "CryptoKey") {
      const { keyOf } = load("./crypto-key.js")
      return this.equal(keyOf(a)?.data, keyOf(b)?.data)
    }
    return a[Symbol.toStringTag] !== "KeyObject" || a.equals(b)
  }

  /** @param {any} value */
  listKeys(value) {
    const indexed = ArrayBuffer.isView(value) || (this.partial && Array.isArray(value))
    return (indexed ? host.namedKeys(value) : Reflect.ownKeys(value)).filter((key) =>
      propertyIsEnumerable.call(value, key) && !(this.loose && typeof key === "symbol"))
  }

  /** @param {any} a @param {any} b */
  equalProperties(a, b) {
    const keys = this.listKeys(b)
    return (this.partial || keys.length === this.listKeys(a).length) &&
      keys.every((key) => propertyIsEnumerable.call(a, key) && this.equal(a[key], b[key]))
  }

  /** @param {ArrayLike<unknown>} a @param {ArrayLike<unknown>} b */
  containsInOrder(a, b) {
    let found = 0
    for (let i = 0; i < a.length && found < b.length; i++) if (this.equal(a[i], b[found])) found++
    return found === b.length
  }

  /** Pairs each entry of b with another one of a. @param {any} a @param {any} b */
  equalEntries(a, b, isMap = false) {
    if (this.partial ? a.size < b.size : a.size !== b.size) return false
    const left = new Map(a.entries()), unpaired = []
    for (const [key, value] of b.entries()) {
      if (left.has(key) && this.equal(left.get(key), value)) left.delete(key)
      else if (this.loose || isObject(key)) unpaired.push([key, value])
      else return false
    }
    return unpaired.every(([key, value]) => {
      for (const [k, v] of left) {
        if (this.equal(k, key) && (!isMap || this.equal(v, value))) return left.delete(k)
      }
      return false
    })
  }
}

/** @param {unknown} a @param {unknown} b @param {Mode} mode */
export const isDeepEqual = (a, b, mode) => new Comparison(mode).equal(a, b)
