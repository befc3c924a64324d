// The classes of RPC that programs name. The other rpc files load at the first stub.
import { load } from "./lazy.js"

/** An object of a subclass crosses as a stub, which has its methods and getters. */
export class RpcTarget {}

export class RpcStub {
  /** @param {unknown} target */
  constructor(target) {
    return load("./rpc-export.js").makeLocalStub(target)
  }
}

/** @param {string} name */
const makeAbstract = (name) => Object.defineProperty(class {
  constructor() {
    throw new TypeError("Illegal constructor")
  }
}, "name", { value: name })

export const RpcPromise = makeAbstract("RpcPromise"), RpcProperty = makeAbstract("RpcProperty")
export const ServiceStub = makeAbstract("ServiceStub")

// The result of a service's call is an RpcPromise, and programs test it with instanceof Promise.
Object.setPrototypeOf(RpcPromise.prototype, Promise.prototype)

/** Names the property with which the stub of an object or a service gives its Target. */
export const TARGET = Symbol("target")
