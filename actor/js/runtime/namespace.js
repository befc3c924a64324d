// Namespaces, IDs and stubs.
import { send } from "./fetch.js"
import { begin, expect, host, nextNumber, unsupported } from "./host.js"
import { dispose } from "./language.js"
import { pack, packArguments, unpack } from "./values.js"

/** @typedef {{ cls: string, key: string, plain: boolean }} Target plain: the class is a Go class */

/** Returns what an ID names. @type {(id: any) => Target | undefined} */
let targetOf

export class DurableObjectId {
  #target
  #name
  /** @type {string | undefined} */
  #text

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
    return (this.#text ??= host.textOfKey(this.#target.cls, this.#target.key))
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

  /**
   * @param {string} key
   * @param {string} [name]
   */
  #id(key, name) {
    return new DurableObjectId({ cls: this.#cls, key, plain: this.#plain }, name)
  }

  /** @param {string} name */
  idFromName(name) {
    name = `${name}`
    return this.#id(host.keyOfName(this.#cls, name), name)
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
    return new Proxy(new DurableObjectStub(id), stubTraps)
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

/**
 * Returns what a stub calls.
 * @param {DurableObjectStub} stub
 */
export const targetOfStub = (stub) => /** @type {Target} */ (targetOf(stub.id))

/** Every other name is a method of the object. @type {ProxyHandler<any>} */
const stubTraps = {
  get(stub, name) {
    if (typeof name === "symbol" || name === "then" || name in stub) return stub[name]
    const target = targetOfStub(stub)
    const member = (/** @type {any[]} */ ...args) => callMethod(target, name, args)
    // `await stub.name` reads a getter. Its name travels in a list.
    if (!target.plain) {
      member.then = (/** @type {any[]} */ ...settlers) =>
        call(target, "call", "n", pack([[name]])).then(returned).then(...settlers)
    }
    return member
  },
}

/**
 * Makes a call of a kind of wire.go, and returns the content of its result.
 * @param {Target} target
 * @param {string} method the name that Authorize and tail see
 * @param {string} kind
 * @param {any} content
 */
export function call(target, method, kind, content) {
  return begin(host.call, target.cls, target.key, method, kind, content).then(resultOf)
}

/** @param {[boolean, any]} result */
export function resultOf(result) {
  if (result[0]) return result[1]
  const thrown = unpack(result[1])
  const error = Object(thrown) === thrown ? thrown : new Error(`${thrown}`)
  throw Object.assign(error, { remote: true })
}

const disposer = { value() {}, writable: true, configurable: true }

/**
 * Returns the result of a method. It holds no stubs, but programs declare it with `using`.
 * @param {any} tree
 */
function returned(tree) {
  const value = unpack(tree)
  return Object(value) === value ? Object.defineProperty(value, dispose, disposer) : value
}

/** What a result has before it is awaited. To call or await any part of it throws. @type {any} */
const pipelined = new Proxy(() => {
  throw unsupported("Using the result of a call before it is awaited (pipelining)")
}, { get: (fn, name) => typeof name === "symbol" ? Reflect.get(fn, name) : pipelined })

/** The promise of a call. Its constructor is Promise, or await would take a slower path. */
function Pending() {}
Pending.prototype = Object.create(new Proxy(Object.create(Promise.prototype), {
  get: (plain, name) =>
    typeof name === "symbol" || name === "toJSON" || name in plain ? plain[name] : pipelined,
}), { constructor: { value: Promise, writable: true } })

/**
 * Calls a method. It does without call, whose further promises would double the time.
 * @param {Target} target
 * @param {string} name
 * @param {any[]} args
 */
function callMethod({ cls, key, plain }, name, args) {
  /** @type {ConstructorParameters<PromiseConstructor>[0]} */
  const start = (resolve, reject) => {
    const number = nextNumber()
    if (!plain) {
      if (host.namesCall(name)) host.call(number, cls, key, name, "m", packArguments(args))
      else host.call(number, cls, key, "call", "n", packArguments([name, ...args]))
    } else if (args.length > 1) {
      throw new TypeError(`${cls} is a Go class, whose methods take one argument; ` +
        `${name} got ${args.length}`)
    } else if (args[0] === undefined) {
      host.call(number, cls, key, name, "p")
    } else {
      host.call(number, cls, key, name, "p", pack(args[0], true, true))
    }
    expect(number, { reject, resolve(result) {
      try {
        resolve(returned(resultOf(result)))
      } catch (thrown) {
        reject(thrown)
      }
    } })
  }
  return Reflect.construct(Promise, [start], Pending)
}
