// The methods of Buffer that read and write numbers.
import { checkType, integer, nodeError, outOfRange } from "./node-errors.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @param {string} [name] */
export const outOfBounds = (name) => nodeError(RangeError, "ERR_BUFFER_OUT_OF_BOUNDS", name
  ? `"${name}" is outside of buffer bounds` : "Attempt to access memory outside buffer bounds")

/** @param {Uint8Array} bytes @param {number} at @param {number} size */
function checkOffset(bytes, at, size) {
  if (typeof at === "number" && bytes[at] !== undefined && at + size <= bytes.length) return
  checkType(at, "offset", "number")
  if (Math.floor(at) !== at) throw outOfRange("offset", "an integer", at)
  if (bytes.length < size) throw outOfBounds()
  throw outOfRange("offset", `>= 0 and <= ${bytes.length - size}`, at)
}

/** @type {Record<string, Fn>} */
export const numberMethods = {}

/** @param {string} type @param {Fn} read @param {Fn} write */
function addMethods(type, read, write) {
  for (const name of [type, type.replace("UInt", "Uint")]) {
    numberMethods[`read${name}`] = read
    numberMethods[`write${name}`] = write
  }
}

/** @param {string} type @param {number} size @param {boolean} little */
function addInteger(type, size, little) {
  const span = 256 ** size, min = type[0] === "U" ? 0 : -span / 2, max = min + span - 1
  const lowest = little ? 0 : size - 1, step = little ? 1 : -1
  /** @type {Fn} */
  const read = function (at = 0) {
    checkOffset(this, at, size)
    let n = 0
    for (let i = size - 1; i >= 0; i--) n = n * 256 + this[at + lowest + i * step]
    return n > max ? n - span : n
  }
  /** @type {Fn} */
  const write = function (n, at = 0) {
    n = +n
    if (n < min || n > max) throw outOfRange("value", `>= ${min} and <= ${max}`, n)
    checkOffset(this, at, size)
    n = Math.trunc(n)
    for (let i = 0; i < size; i++, n = Math.floor(n / 256)) this[at + lowest + i * step] = n
    return at + size
  }
  if (size === 1) addMethods(`${type}8`, read, write)
  if (size === 2 || size === 4) addMethods(`${type}${8 * size}${little ? "LE" : "BE"}`, read, write)
  return { read, write }
}

/**
 * @param {string} type @param {string} viewed its name in DataView @param {number} size
 * @param {boolean} little @param {bigint} [min] of an integer
 */
function addViewed(type, viewed, size, little, min) {
  const get = Reflect.get(DataView.prototype, `get${viewed}`)
  const set = Reflect.get(DataView.prototype, `set${viewed}`)
  addMethods(type + (little ? "LE" : "BE"), function (at = 0) {
    checkOffset(this, at, size)
    return get.call(new DataView(this.buffer), this.byteOffset + at, little)
  }, function (n, at = 0) {
    if (min !== undefined && (checkType(n, "value", "bigint") < min || n >= min + 2n ** 64n)) {
      throw outOfRange("value", `>= ${min}n and < 2n ** ${min ? 63 : 64}n`, n)
    }
    checkOffset(this, at, size)
    set.call(new DataView(this.buffer), this.byteOffset + at, n, little)
    return at + size
  })
}

for (const little of [true, false]) {
  for (const type of ["Int", "UInt"]) {
    const sized = [1, 2, 3, 4, 5, 6].map((size) => addInteger(type, size, little))
    /** @param {unknown} at @param {unknown} size */
    const choose = (at, size) => {
      checkType(at, "offset", "number")
      return sized[integer(size, "byteLength", 1, 6) - 1]
    }
    addMethods(type + (little ? "LE" : "BE"),
      function (at, size) { return choose(at, size).read.call(this, at) },
      function (n, at, size) { return choose(at, size).write.call(this, n, at) })
  }
  addViewed("Float", "Float32", 4, little)
  addViewed("Double", "Float64", 8, little)
  addViewed("BigInt64", "BigInt64", 8, little, -(2n ** 63n))
  addViewed("BigUInt64", "BigUint64", 8, little, 0n)
}
