// Namespaces, IDs and stubs.
import { call, callMethod, returned } from "./call.js"
import { send } from "./fetch.js"
import { host, nextNumber, unsupported } from "./host.js"
import { load } from "./lazy.js"
import { isPromiseMethod, RpcProperty, ServiceStub, TARGET } from "./rpc-classes.js"
import { packArguments } from "./values.js"

/** @typedef {import("./call.js").Target} Target */

/** Returns what an ID names. @type {(id: any) => Target | undefined} */
let targetOf

export class DurableObjectId {
  #target
  #name

  /**
   * @param {Target} target
   * @param {string} [name]
   */
  constructor(target, name) {
    this.#target = target
    this.#name = name
  }

  get name() {
    return this.#name
  }

  get jurisdiction() {
    return undefined
  }

  toString() {
    return this.#target.text ??= host.textOfKey(this.#target.cls, this.#target.key)
  }

  toJSON() {
    return { name: this.#name }
  }

  /** @param {DurableObjectId} other */
  equals(other) {
    const theirs = targetOf(other)
    if (theirs === undefined) throw notAnId("equals", "DurableObjectId")
    return theirs.cls === this.#target.cls && theirs.key === this.#target.key
  }

  get [Symbol.toStringTag]() {
    return "DurableObjectId"
  }

  static {
    targetOf = (id) =>
      typeof id === "object" && id !== null && #target in id ? id.#target : undefined
  }
}

/**
 * @param {string} method
 * @param {string} type
 */
const notAnId = (method, type) => new TypeError(
  `Failed to execute '${method}' on '${type}': parameter 1 is not of type 'DurableObjectId'.`)

export class DurableObjectNamespace {
  #cls
  #plain

  /**
   * @param {string} cls its name in the cluster
   * @param {boolean} plain
   */
  constructor(cls, plain) {
    this.#cls = cls
    this.#plain = plain
  }

  /** @param {string} key */
  #id(key) {
    return new DurableObjectId({ cls: this.#cls, key, plain: this.#plain })
  }

  /** @param {string} name */
  idFromName(name) {
    name = `${name}`
    const cls = this.#cls
    return new DurableObjectId({ cls, key: host.keyOfName(cls, name), plain: this.#plain }, name)
  }

  /** @param {string} text */
  idFromString(text) {
    return this.#id(host.keyOfText(this.#cls, `${text}`))
  }

  /** @param {{ jurisdiction?: string }} [options] */
  newUniqueId(options) {
    if (options?.jurisdiction != null) throw unsupported("A jurisdiction")
    return this.#id(host.uniqueKey(this.#cls))
  }

  /** @param {DurableObjectId} id */
  get(id) {
    const target = targetOf(id)
    if (target === undefined) throw notAnId("get", "DurableObjectNamespace")
    if (target.cls !== this.#cls) {
      throw new TypeError("Durable Object ID is not valid for this namespace.")
    }
    const { cls, key, plain } = target
    return new Proxy(new DurableObjectStub(id),
      /** @type {StubHandler} */ ({ get: getMember, cls, key, plain, stub: nextNumber() }))
  }

  /** @param {string} name */
  getByName(name) {
    return this.get(this.idFromName(name))
  }

  /** @param {string} [name] */
  jurisdiction(name) {
    if (name != null) throw unsupported("A jurisdiction")
    return this
  }

  get [Symbol.toStringTag]() {
    return "DurableObjectNamespace"
  }
}

export class DurableObjectStub {
  /** @param {DurableObjectId} id */
  constructor(id) {
    this.id = id
    this.name = id.name
  }

  /**
   * @param {any} input
   * @param {any} [init]
   */
  fetch(input, init = undefined) {
    return send(targetOfStub(this), input, init)
  }

  connect() {
    throw unsupported("connect")
  }
}

// Libraries know a stub by this name.
Object.defineProperty(DurableObjectStub, "name", { value: "DurableObject" })
Object.setPrototypeOf(DurableObjectStub.prototype, ServiceStub.prototype)

/** @typedef {[cls: string, key: string, plain: boolean, text: string, name?: string]} Address */

/** Returns what crosses of a stub in RPC. @param {any} stub @returns {Address} */
export function describeStub(stub) {
  const { cls, key, plain } = stub[TARGET]
  return [cls, key, plain, `${stub.id}`, stub.id.name]
}

/** Returns undefined for a value that is no ID. @param {any} id @returns {Address | undefined} */
export function describeId(id) {
  const target = targetOf(id)
  return target && [target.cls, target.key, target.plain, `${id}`, id.name]
}

/** @param {Address} address */
export const restoreId = ([cls, key, plain, text, name]) =>
  new DurableObjectId({ cls, key, plain, text }, name ?? undefined)

/** @param {Address} address */
export function restoreStub(address) {
  const [cls, key, plain, text] = address, id = restoreId(address)
  return new Proxy(new DurableObjectStub(id),
    /** @type {StubHandler} */ ({ get: getMember, cls, key, plain, text, stub: nextNumber() }))
}

/**
 * Returns what a stub calls. A copy of a stub has only its ID.
 * @param {any} stub
 * @returns {Target}
 */
const targetOfStub = (stub) => stub[TARGET] ?? targetOf(stub.id)

/**
 * The handler of a stub's Proxy is also its Target, so no property of a Target may have the name of
 * a trap.
 * @typedef {Target & { get: typeof getMember }} StubHandler
 */

/**
 * Every name that a stub lacks is a member of the object.
 * @this {Target} @param {any} stub @param {string | symbol} name
 */
function getMember(stub, name) {
  if (typeof name === "symbol") return name === TARGET ? this : stub[name]
  return name === "then" || name in stub ? stub[name] : bindMember(this, name)
}

/** Returns a remote method or getter. @param {Target} target @param {string} name */
export function bindMember(target, name) {
  /** @type {(...args: any[]) => unknown} */
  const member = target.cls ? (...args) => callMethod(target, name, args)
    : (...args) => load("./rpc-promise.js").makePromise(callMethod(target, name, args))
  return target.plain ? member : new Proxy(member, new MemberTraps(target, [name]))
}

/**
 * Reads the member at a path of names, or calls it with args.
 * @param {Target} target @param {string[]} path @param {any[]} [args]
 */
const usePath = async (target, path, args) =>
  returned(await call(target, "call", "n", packArguments(args ? [path, args] : [path])))

/** `await stub.settings` reads a getter, and `await stub.settings.closed` a part of its value. */
class MemberTraps {
  /** @param {Target} target @param {string[]} path */
  constructor(target, path) {
    this.target = target
    this.path = path
  }

  getPrototypeOf() { return RpcProperty.prototype }

  /** @param {any} member @param {string | symbol} name */
  has(member, name) { return isPromiseMethod(name) || name in member }

  /** @param {any} member @param {string | symbol} name @returns {any} */
  get(member, name) {
    const { target, path } = this
    if (isPromiseMethod(name)) {
      return (/** @type {any[]} */ ...handlers) =>
        Reflect.apply(Promise.prototype[name], usePath(target, path), handlers)
    }
    if (name === "toString") return RpcProperty.prototype.toString
    if (typeof name === "symbol" || name in Object.prototype || name === "toJSON") {
      return member[name]
    }
    const longer = [...path, name]
    // Unlike in workerd, stub.method.apply(…) calls the method.
    const use = name === "call" || name === "apply" || name === "bind" ? member[name].bind(member)
      : (/** @type {any[]} */ ...args) =>
        load("./rpc-promise.js").makePromise(usePath(target, longer, args))
    return new Proxy(use, new MemberTraps(target, longer))
  }
}
