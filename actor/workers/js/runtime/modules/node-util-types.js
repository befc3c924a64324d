// node:util/types. The engine's class of a value decides, whatever its prototype is.
import { host } from "../host.js"
import * as own from "./node-util-types.js"

/** @typedef {(value: any) => boolean} Test */

/** @param {string[]} classes @returns {Test} */
const is = (...classes) => (value) => classes.includes(host.classOf(value))

/** @type {Record<string, Test>} */
const byName = new Proxy({}, { get: (_, name) => is(String(name).replace(/^is|Object$/g, "")) })

export const {
  isArgumentsObject, isArrayBuffer, isBigInt64Array, isBigIntObject, isBigUint64Array,
  isBooleanObject, isDataView, isDate, isFloat16Array, isFloat32Array, isFloat64Array, isInt16Array,
  isInt32Array, isInt8Array, isMap, isNumberObject, isPromise, isProxy, isRegExp, isSet,
  isSharedArrayBuffer, isStringObject, isSymbolObject, isUint16Array, isUint32Array, isUint8Array,
  isUint8ClampedArray, isWeakMap, isWeakSet,
} = byName

export const isAnyArrayBuffer = is("ArrayBuffer", "SharedArrayBuffer")
export const isAsyncFunction = is("AsyncFunction", "AsyncGeneratorFunction")
export const isBoxedPrimitive = is("BigInt", "Boolean", "Number", "String", "Symbol")
export const isGeneratorFunction = is("GeneratorFunction", "AsyncGeneratorFunction")
export const isGeneratorObject = is("Generator", "AsyncGenerator")
export const isMapIterator = is("Map Iterator"), isSetIterator = is("Set Iterator")
export const isModuleNamespaceObject = is("Module"), isNativeError = is("Error"), isExternal = is()
export const isArrayBufferView = ArrayBuffer.isView
/** @type {Test} */
export const isTypedArray = (value) => ArrayBuffer.isView(value) && !isDataView(value)
/** @type {Test} */
export const isCryptoKey = (value) => value instanceof CryptoKey
/** @type {Test} */
export const isEventTarget = (value) => value instanceof EventTarget
/** @type {Test} */
export const isKeyObject = (value) => value?.[Symbol.toStringTag] === "KeyObject"

/** @type {Record<string, unknown>} */
const whole = {}
export default whole
Object.assign(whole, own)
delete whole.default
