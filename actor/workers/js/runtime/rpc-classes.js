// The classes of RPC that programs name. Cap'n Web and others know a stub by its prototype.
import { dispose } from "./language.js"
import { load } from "./lazy.js"

/** An object of a subclass crosses as a stub, which has its methods and getters. */
export class RpcTarget {}

export class RpcStub {
  /** @param {unknown} target */
  constructor(target) {
    return load("./rpc-export.js").makeLocalStub(target)
  }
}

/** The base of the stubs of whole objects and services. */
export class ServiceStub {
  constructor() { refuseConstruction() }
}

export class RpcProperty {
  constructor() { refuseConstruction() }

  /** That of a function reads the name, which is a further member, and so would never end. */
  toString() { return "[object RpcProperty]" }
}

// Programs test the method of a stub with instanceof Function.
Object.setPrototypeOf(RpcProperty.prototype, Function.prototype)

/** The result of a call. Its constructor is Promise, or await would take a slower path. */
export function RpcPromise() { refuseConstruction() }

RpcPromise.prototype = Object.create(new Proxy(Object.create(Promise.prototype), {
  get(plain, name, result) {
    if (name === dispose) return () => load("./rpc-promise.js").disposeResult(result)
    return typeof name === "symbol" || name === "toJSON" || name in plain ? plain[name]
      : load("./rpc-promise.js").findPipelined(result, name)
  },
  has: (plain, name) => name === dispose || name in plain,
}), { constructor: { ...Object.getOwnPropertyDescriptor(Promise.prototype, "constructor") } })

function refuseConstruction() {
  throw new TypeError("Illegal constructor")
}

/** @param {string | symbol} name @returns {name is "then" | "catch" | "finally"} */
export const isPromiseMethod = (name) => name === "then" || name === "catch" || name === "finally"

/** Names the property with which a ServiceStub gives its Target. */
export const TARGET = Symbol("target")

/** The class of a facet's Target: see facet_call.go. */
export const FACET = "\tfacet"
