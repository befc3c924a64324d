// Structured clone. pack makes a tree that crosses into Go, and unpack makes the value again.
// actor/workers/js/README.md has the kinds of trees and their fields.
import { Blob, blobBytes, File } from "./blob.js"
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { current, describe, host, ORIGIN, origins, unsupported } from "./host.js"
import { load } from "./lazy.js"
import { RpcPromise, RpcStub, RpcTarget, ServiceStub } from "./rpc-classes.js"

const LIST = 0, OBJECT = 1, BYTES = 2, DATE = 3, UNDEFINED = 4, BIGINT = 5, SHARED = 8
const REFERENCE = 9, SPARSE = 10, MAP = 11, SET = 12, REGEXP = 13, BUFFER = 14, VIEW = 15
const BOXED = 16, INVALID_DATE = 17, ERROR = 18, HEADERS = 19, BLOB = 20, BODY = 21
const INTEGER = -1, READY = -2, PAYLOAD = -3

const DEEPEST = 1000

/** Names the method with which a result of R2 describes itself for RPC. */
export const DESCRIBE = Symbol("describe")

const { defineProperty, getOwnPropertyDescriptor, getPrototypeOf, hasOwn, keys } = Object
const { isArray } = Array
const objectPrototype = Object.prototype
const typedName = /** @type {(this: unknown) => string | undefined} */ (
  getOwnPropertyDescriptor(getPrototypeOf(Uint8Array.prototype), Symbol.toStringTag)?.get
)

/** @param {string[]} names @returns {Map<string, any>} */
const classes = (...names) => new Map(names.map((name) => [name, Reflect.get(globalThis, name)]))

const views = classes("Int8Array", "Uint8Array", "Uint8ClampedArray", "Int16Array", "Uint16Array",
  "Int32Array", "Uint32Array", "Float16Array", "Float32Array", "Float64Array", "BigInt64Array",
  "BigUint64Array", "DataView")
const errors = classes("EvalError", "RangeError", "ReferenceError", "SyntaxError", "TypeError",
  "URIError", "AggregateError", "Error")
const boxes = [Number, String, Boolean, BigInt]

/** @param {string} message */
const cloneError = (message) => new DOMException(message, "DataCloneError")

/** @param {string} type */
export const refusal = (type) => cloneError(
  `Could not serialize object of type "${type}". This type does not support serialization.`)

/**
 * @typedef {object} Packing
 * @property {boolean} plain
 * @property {boolean} rpc
 * @property {boolean} [thrown] the value is an exception, which stays whole under every date
 * @property {boolean} lossy leaves out the properties of errors that cannot be cloned
 * @property {Map<object, any[]>} seen the tree of each object; if plain, only of those still open
 * @property {Map<any[], number>} [shared] the trees that have references, with their numbers
 * @property {Map<object, [Uint8Array, any[]] | null>} [buffers] see packView
 * @property {import("./payload.js").Payload} [payload] the bodies in a value of RPC
 * @property {import("./rpc-export.js").Sending} [sending] the targets in a value of RPC
 * @property {boolean} [isResult]
 * @property {boolean} [isProps] the value outlives its call, so it can have no stubs or bodies
 * @property {boolean} [inSession] the value belongs to the call of a stub
 */

/**
 * Returns the tree of a value, or throws a DataCloneError. The tree holds the value's buffers, not
 * copies: pass it on before other code runs.
 * @param {unknown} value
 * @param {boolean} [plain] for readers in Go and of JSON: no undefined, no shared references
 * @param {boolean} [rpc] refuses instances of classes, which else become ordinary objects
 * @param {boolean} [isResult] of a method, whose streams flow after the reply
 * @returns {any}
 */
export function pack(value, plain = false, rpc = false, isResult = false) {
  const type = typeof value
  if (type === "number" || type === "string" || type === "boolean" || value === null) return value
  if (value === undefined) return plain ? null : [UNDEFINED]
  return (isResult && hasDisposer(value) ? undefined : host.packPlain(value, plain)) ??
    packWith(value, { plain, rpc, isResult, lossy: false, seen: new Map() })
}

/**
 * Packs the arguments or the result of a stub's call.
 * @param {unknown} value @param {boolean} isResult
 */
export const packForSession = (value, isResult) => packWith(value,
  { plain: false, rpc: true, isResult, inSession: true, lossy: false, seen: new Map() })

/** Packs the props of an entrypoint. @param {unknown} props */
export const packProps = (props) =>
  packWith(props, { plain: false, rpc: true, isProps: true, lossy: false, seen: new Map() })

/**
 * Packs a value that outlives its call, and whose stubs all have addresses.
 * @param {unknown} value
 * @param {(stub: any) => unknown[]} add returns the fields of a stub or a body, or throws
 */
export function packAddressed(value, add) {
  /** @type {any} */
  const collector = { add, send() {}, takeBodies() {} }
  return packWith(value, { plain: false, rpc: true, lossy: false, seen: new Map(),
    sending: collector, payload: collector })[1]
}

/** Undoes packAddressed and the encoding. @param {ArrayBuffer} encoded */
export const unpackAddressed = (encoded) => unpack([PAYLOAD, encoded, [], [0, 0, false]])

/** The disposer of a result without stubs. Programs declare any result with `using`. */
export const disposeNothing = () => {}

/** The caller's disposal of such a result calls its disposer. @param {any} value */
const hasDisposer = (value) => typeof value === "object" && value !== null &&
  hasOwn(value, Symbol.dispose) && value[Symbol.dispose] !== disposeNothing

/** @param {Packing} p */
const findSending = (p) => p.sending ??= new (load("./rpc-export.js").Sending)(!!p.isResult)

/**
 * Packs the arguments of a call. Most are numbers and strings, which need no table of objects.
 * @param {any[]} args
 */
export function packArguments(args) {
  const node = [LIST]
  for (let i = 0; i < args.length; i++) {
    const type = typeof (node[i + 1] = args[i])
    if (type !== "string" && type !== "number") return pack(args, false, true)
  }
  return node
}

/** @param {unknown} value @param {Packing} p */
function packWith(value, p) {
  const tree = packAny(value, p, 0)
  p.shared?.forEach((number, node) => node.push(SHARED, number, node.splice(0)))
  if (p.isResult && tree?.[0] !== BODY && hasDisposer(value)) {
    const disposer = /** @type {any} */ (value)[Symbol.dispose]
    findSending(p).addLater(() => ({ [Symbol.dispose]: () => disposer.call(value) }))
  }
  if (!p.payload && !p.sending) return tree
  const bodies = p.payload?.takeBodies(!!p.isResult, p.inSession ? findSending(p) : undefined)
  return [PAYLOAD, tree, bodies ?? [], current.number, p.sending?.send()]
}

/** @param {any} value @param {Packing} p @param {number} depth @returns {any} */
function packAny(value, p, depth) {
  if (typeof value !== "object" && (typeof value !== "function" || !p.rpc)) {
    return packPrimitive(value, p)
  }
  if (value === null) return null
  let node = p.seen.get(value)
  if (node !== undefined) return refer(node, p)
  if (++depth > DEEPEST) throw new RangeError("Maximum call stack size exceeded")
  p.seen.set(value, (node = [OBJECT]))
  if (p.rpc && isTarget(value)) {
    node.length = 0
    packStub(value, node, p)
  } else if (isArray(value)) {
    const { length } = value, names = keys(value)
    // Indexes come first. So if the last name is the last index, there is no hole and no more.
    const dense = names.length === length && (!length || names[length - 1] === `${length - 1}`)
    if (dense || p.plain) {
      node[0] = LIST
      for (let i = 0; i < length; i++) {
        const item = value[i]
        node[i + 1] =
          typeof item === "string" || typeof item === "number" ? item : packAny(item, p, depth)
      }
    } else {
      node[0] = SPARSE
      node[1] = length
      for (const name of names) node.push(name, packAny(Reflect.get(value, name), p, depth))
    }
  } else if (getPrototypeOf(value) === objectPrototype || !packSpecial(value, node, p, depth)) {
    const names = keys(value)
    for (let i = 0; i < names.length; i++) {
      const item = value[names[i]]
      if (typeof item === "string" || typeof item === "number") node.push(names[i], item)
      else if (item !== undefined || !p.plain) node.push(names[i], packAny(item, p, depth))
    }
  }
  if (p.plain) p.seen.delete(value)
  return node
}

/**
 * Reports whether a value crosses as a stub. A Proxy of an ordinary object does only if a copy
 * would lose its methods, since programs also pass the proxies of reactive data.
 * @param {any} value
 */
export function isTarget(value) {
  if (typeof value === "function") return true
  const prototype = getPrototypeOf(value)
  if (prototype !== objectPrototype) {
    return !isArray(value) && (value instanceof RpcTarget || value instanceof ServiceStub)
  }
  return host.classOf(value) === "Proxy" &&
    Object.values(value).some((member) => typeof member === "function")
}

/** Throws unless a stub or a body may cross. @param {any} value @param {Packing} p */
function checkReceiver(value, p) {
  if (!p.plain && !p.isProps) return
  const name = typeof value === "function" ? "function" : value.constructor?.name
  throw p.plain ? unsupported(`Passing a ${name} in RPC`, "only JavaScript can receive one")
    : unsupported(`Passing a ${name} in props`, "pass it as an argument")
}

/** Outside RPC, the copy of a stub would be empty. @param {unknown} value */
function refuseStub(value) {
  if (value instanceof ServiceStub || value instanceof RpcStub) {
    throw cloneError(unsupported("Storing or cloning a stub", "keep a name or an ID").message)
  }
}

/** @param {any} value @param {any[]} node @param {Packing} p */
function packStub(value, node, p) {
  checkReceiver(value, p)
  node.push(BODY, ...findSending(p).add(value))
  return true
}

/** @param {any} value @param {Packing} p */
function packPrimitive(value, p) {
  switch (typeof value) {
    case "undefined":
      return p.plain ? null : [UNDEFINED]
    case "bigint":
      return [p.plain ? INTEGER : BIGINT, `${value}`]
    case "function":
    case "symbol":
      refuseStub(value)
      throw cloneError(`${String(value)} could not be cloned.`)
  }
  return value
}

/** @param {any[]} node @param {Packing} p */
function refer(node, p) {
  if (p.plain) throw cloneError("A value that contains itself can only be passed to JavaScript.")
  p.shared ??= new Map()
  if (!p.shared.has(node)) p.shared.set(node, p.shared.size)
  return [REFERENCE, p.shared.get(node)]
}

/**
 * Fills the tree of an object of a built-in class. It returns false for an ordinary object.
 * @param {any} value @param {any[]} node @param {Packing} p @param {number} depth
 */
function packSpecial(value, node, p, depth) {
  node.length = 0
  if (ArrayBuffer.isView(value)) {
    packView(value, node, p, depth)
  } else if (value instanceof Date) {
    const time = Date.prototype.getTime.call(value)
    if (Number.isNaN(time)) node.push(INVALID_DATE)
    else node.push(DATE, time)
  } else if (value instanceof Map) {
    const entries = [...Map.prototype.entries.call(value)]
    node.push(p.plain && entries.every(([key]) => isName(key)) ? OBJECT : MAP)
    for (const [key, item] of entries) node.push(packAny(key, p, depth), packAny(item, p, depth))
  } else if (value instanceof Set) {
    node.push(p.plain ? LIST : SET)
    for (const item of [...Set.prototype.values.call(value)]) node.push(packAny(item, p, depth))
  } else if (value instanceof ArrayBuffer) {
    node.push(p.plain ? BYTES : BUFFER, attached(value))
    const earlier = p.buffers?.get(value)
    p.buffers ??= new Map()
    p.buffers.set(value, null)
    if (earlier) shareBuffer(earlier[0], earlier[1], node, p)
  } else if (value instanceof RegExp) {
    node.push(REGEXP, value.source, value.flags)
  } else if (value instanceof Error) {
    packError(value, node, p, depth)
  } else if (value instanceof Blob && !(value instanceof File)) {
    if (p.plain) node.push(BYTES, blobBytes(value))
    else node.push(BLOB, blobBytes(value), value.type)
  } else {
    const box = boxes.find((type) => value instanceof type)
    if (box) node.push(BOXED, packPrimitive(Reflect.apply(box.prototype.valueOf, value, []), p))
    else return packInstance(value, node, p)
  }
  return true
}

/** @param {unknown} key */
const isName = (key) =>
  typeof key === "string" || typeof key === "bigint" || Number.isSafeInteger(key)

/** @param {ArrayBufferLike} buffer */
function attached(buffer) {
  if (/** @type {any} */ (buffer).detached) {
    throw cloneError("An ArrayBuffer is detached and could not be cloned.")
  }
  return buffer
}

/**
 * A Uint8Array is only its bytes, so that Go reads it, unless something else in the value has the
 * same buffer. So p.buffers keeps the first such array of each buffer, or null after anything else.
 * @param {any} view @param {any[]} node @param {Packing} p @param {number} depth
 */
function packView(view, node, p, depth) {
  const name = typedName.call(view) ?? "DataView", buffer = attached(view.buffer)
  if (name === "Uint8Array" && (p.plain || !p.buffers?.has(buffer))) {
    node.push(BYTES, view)
    if (!p.plain) (p.buffers ??= new Map()).set(buffer, [view, node])
  } else if (!p.plain) {
    node.push(VIEW, name, view.byteOffset, view.length ?? view.byteLength,
      packAny(buffer, p, depth))
  } else if (name === "DataView") {
    node.push(BYTES, new Uint8Array(buffer, view.byteOffset, view.byteLength))
  } else {
    node.push(LIST)
    for (const item of view) node.push(packPrimitive(item, p))
  }
}

/**
 * Makes an earlier Uint8Array a view of the buffer whose tree is later. The two trees change
 * places, because a reference must follow what it refers to.
 * @param {Uint8Array} view @param {any[]} earlier @param {any[]} later @param {Packing} p
 */
function shareBuffer(view, earlier, later, p) {
  const buffer = later.splice(0)
  earlier.splice(0, 2, VIEW, "Uint8Array", view.byteOffset, view.length, buffer)
  p.seen.set(view.buffer, buffer)
  later.push(...refer(buffer, p))
}

/** @param {any} error @param {any[]} node @param {Packing} p @param {number} depth */
function packError(error, node, p, depth) {
  const dom = error instanceof DOMException
  const whole = flags.enhanced_error_serialization || dom || p.thrown || p.plain
  let name = String(error.name)
  if (!whole && (!errors.has(name) || name === "AggregateError")) name = "Error"
  node.push(ERROR, dom ? "DOMException" : errors.has(name) ? name : "Error", name,
    String(error.message), typeof error.stack === "string" ? error.stack : "")
  if (dom) return
  for (const key of Object.getOwnPropertyNames(error)) {
    // The engine has properties for where JSON or a RegExp is wrong. V8 has none.
    const position = /^(fileName|lineNumber|columnNumber)$/.test(key) &&
      !getOwnPropertyDescriptor(error, key)?.enumerable
    if (key === "message" || key === "stack" || position || !whole && key !== "cause") continue
    if (!p.lossy || clones(error, key)) node.push(key, packAny(error[key], p, depth))
  }
}

/** @param {any} object @param {string} key */
function clones(object, key) {
  try {
    pack(object[key])
    return true
  } catch {
    return false
  }
}

/** The classes of the runtime that are no globals. */
const internal = new Set(["DurableObjectId", "DurableObjectNamespace", "DurableObjectState",
  "DurableObjectStorage", "DurableObjectTransaction", "DurableObject", "SqlStorage",
  "SqlStorageCursor"])

/**
 * Refuses an object whose state is private, because its copy would be empty.
 * @param {any} value @param {any[]} node @param {Packing} p
 */
function packInstance(value, node, p) {
  const first = getPrototypeOf(value)
  refuseStub(value)
  if (p.rpc && value instanceof RpcPromise) throw refusal("RpcPromise")
  if (p.rpc && !p.plain && DESCRIBE in value) return packPayload(value, node, p)
  for (let at = first; at !== null && at !== objectPrototype; at = getPrototypeOf(at)) {
    const type = hasOwn(at, "constructor") ? at.constructor : undefined, name = type?.name
    const global = getOwnPropertyDescriptor(globalThis, name)
    const ours = type && global && !global.enumerable && Reflect.get(globalThis, name) === type
    if (ours && name === "Headers") {
      node.push(p.plain ? OBJECT : HEADERS)
      for (const entry of value) node.push(...entry)
      return true
    }
    // An entry has no private state, and programs clone, store and send marks.
    if (ours && /^Performance(Entry|Mark|Measure|ResourceTiming)$/.test(name)) {
      node.push(OBJECT)
      return false
    }
    if (p.rpc && (name === "Request" || name === "Response" || name === "ReadableStream")) {
      return packPayload(value, node, p)
    }
    if (p.rpc && name === "WritableStream") return packStub(value, node, p)
    if (p.rpc && name === "AbortSignal") {
      throw unsupported("Passing an AbortSignal in RPC", "pass a function that adds a listener")
    }
    if (ours && /^(Promise|Weak)/.test(name)) throw cloneError(`#<${name}> could not be cloned.`)
    if (ours || internal.has(name)) throw refusal(name)
  }
  if (p.rpc && host.classOf(value) === "Proxy") {
    throw cloneError("Proxy could not be serialized because it is not a valid RPC receiver type. " +
      "The Proxy must emulate either a plain object or an RpcTarget, as indicated by the Proxy's " +
      "prototype chain.")
  }
  if (p.rpc) throw refusal(first?.constructor?.name ?? "Object")
  node.push(OBJECT)
  return false
}

/** @param {any} value @param {any[]} node @param {Packing} p */
function packPayload(value, node, p) {
  checkReceiver(value, p)
  node.push(BODY, ...(p.payload ??= new (load("./payload.js").Payload)()).add(value))
  return true
}

/**
 * Returns the tree of anything that was thrown. It leaves out what cannot be cloned.
 * @param {any} thrown
 * @returns {any}
 */
export function packThrown(thrown) {
  for (const lossy of [false, true]) {
    try {
      const tree = packWith(thrown, { plain: false, rpc: false, thrown: true, lossy,
        seen: new Map() })
      const origin = origins.get(thrown)
      if (origin) (tree[0] === SHARED ? tree[2] : tree).push(ORIGIN, origin)
      return tree
    } catch { /* the next attempt keeps less */ }
  }
  return [ERROR, "Error", ...describe(thrown)]
}

/** @param {object} on @param {string} name @param {unknown} value @param {boolean} enumerable */
function define(on, name, value, enumerable) {
  defineProperty(on, name, { value, enumerable, writable: true, configurable: true })
}

/**
 * Returns a new value for a tree.
 * @param {any} tree
 * @returns {any}
 */
export function unpack(tree) {
  if (typeof tree !== "object" || tree === null) return tree
  if (tree[0] === READY) return tree[1]
  if (tree[0] === PAYLOAD) {
    // The caller disposes the stubs through the tree.
    if (tree[3]) tree.receipt = new (load("./rpc-stub.js").Receipt)(tree[3])
    const createBody = load("./payload.js").openPayload(tree[2], tree.receipt)
    const inner = /** @type {any} */ (host.decodeValue(tree[1]))
    return unpackAny(inner, Object.assign([], { createBody }), -1)
  }
  return isArray(tree) ? unpackAny(tree, [], -1) : unpack(host.decodeValue(tree))
}

/**
 * @param {any} tree
 * @param {any[]} shared the values that have references, by number
 * @param {number} number that of this value, or -1. It is noted first, as its parts may refer to it
 * @returns {any}
 */
function unpackAny(tree, shared, number) {
  if (typeof tree !== "object" || tree === null) return tree
  if (tree[0] === SHARED) {
    number = tree[1]
    tree = tree[2]
  }
  const kind = tree[0], { length } = tree
  const value = kind === OBJECT ? {} : kind === LIST ? [] : create(tree, shared)
  if (number >= 0) shared[number] = value
  if (kind === OBJECT) {
    for (let i = 1; i < length; i += 2) {
      let item = tree[i + 1]
      if (typeof item === "object") item = unpackAny(item, shared, -1)
      if (tree[i] === "__proto__") define(value, "__proto__", item, true)
      else value[tree[i]] = item
    }
  } else if (kind === LIST) {
    for (let i = 1; i < length; i++) {
      value[i - 1] = typeof tree[i] === "object" ? unpackAny(tree[i], shared, -1) : tree[i]
    }
  } else if (kind === MAP) {
    for (let i = 1; i < length; i += 2) {
      value.set(unpackAny(tree[i], shared, -1), unpackAny(tree[i + 1], shared, -1))
    }
  } else if (kind === SET) {
    for (let i = 1; i < length; i++) value.add(unpackAny(tree[i], shared, -1))
  } else if (kind === SPARSE || kind === ERROR) {
    for (let i = kind === ERROR ? 5 : 2; i < length; i += 2) {
      define(value, tree[i], unpackAny(tree[i + 1], shared, -1), true)
    }
  }
  return value
}

/**
 * Returns the value of a tree, without its items.
 * @param {any[]} tree @param {any[] & {createBody?: Function}} shared
 */
function create(tree, shared) {
  const first = tree[1]
  switch (tree[0]) {
    case READY: return first
    case UNDEFINED: return undefined
    case BYTES: return new Uint8Array(first)
    case DATE: return new Date(first)
    case INVALID_DATE: return new Date(NaN)
    case BIGINT: case INTEGER: return BigInt(first)
    case MAP: return new Map()
    case SET: return new Set()
    case SPARSE: return new Array(first)
    case REGEXP: return new RegExp(first, tree[2])
    case BUFFER: return first.slice(0)
    case BOXED: return Object(unpackAny(first, shared, -1))
    case ERROR: return createError(first, tree[2], tree[3], tree[4])
    case BLOB: return new Blob([first], { type: tree[2] })
    case HEADERS: {
      const headers = new Headers()
      for (let i = 1; i < tree.length; i += 2) headers.append(tree[i], tree[i + 1])
      return headers
    }
    case VIEW: {
      const buffer = unpackAny(tree[4], shared, -1), View = views.get(first)
      if (View && buffer instanceof ArrayBuffer) return new View(buffer, tree[2], tree[3])
      break
    }
    case BODY:
      if (shared.createBody) return shared.createBody(first, tree[2], tree[3])
      break
    case REFERENCE:
      if (first in shared) return shared[first]
  }
  throw cloneError("Unable to deserialize cloned data.")
}

/** @param {string} type @param {string} name @param {string} message @param {string} stack */
function createError(type, name, message, stack) {
  const error = type === "DOMException" ? new DOMException(message, name) :
    type === "AggregateError" ? new AggregateError([], message) :
    new (errors.get(type) ?? Error)(message)
  if (error.name !== name) define(error, "name", name, true)
  if (stack) define(error, "stack", stack, false)
  return error
}

/**
 * @template T
 * @param {T} value
 * @param {{transfer?: Iterable<any>}} [options]
 * @returns {T}
 */
export function structuredClone(value, options = undefined) {
  if (!options?.transfer) return host.copyPlain(value) ?? unpack(pack(value))
  const moved = [...options.transfer]
  for (const buffer of moved) {
    if (!(buffer instanceof ArrayBuffer)) throw cloneError("Object is not transferable")
    attached(buffer)
  }
  const copy = unpack(pack(value))
  for (const buffer of new Set(moved)) buffer.transfer?.(0)
  return copy
}
