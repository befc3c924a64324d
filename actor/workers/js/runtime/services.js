// Bindings to other Workers: see service.go. This module loads only if the Worker has one.
import { resultOf } from "./call.js"
import { send } from "./fetch.js"
import { begin, failure, host, nextNumber, unsupported } from "./host.js"
import { load } from "./lazy.js"
import { bindMember } from "./namespace.js"
import { cfText, headerLines } from "./request.js"
import { ServiceStub, TARGET } from "./rpc-classes.js"
import { newEnd } from "./websocket.js"

/** @typedef {import("./call.js").Target} Target */

/** An exchange with a service. It has the methods of InletExchange. */
class ServiceExchange {
  inlet = nextNumber()
  #signal
  #hasSocket = false

  /**
   * @param {Target} target
   * @param {import("./request.js").Head} head
   * @param {import("./body.js").Whole | number | null} body a number names an inlet
   */
  constructor(target, head, body) {
    this.#signal = head.signal
    this.reply = begin(host.fetchService, this.inlet, target.key,
      [head.method, head.url, headerLines(head), body, cfText(head)], !!head.raw)
  }

  /** @param {import("./border.js").Result} reply */
  accept(reply) {
    const answer = resultOf(reply)
    if (answer[6]) {
      const end = newEnd()
      end.link = answer[6]
      answer[6] = end.socket
    } else if (answer[0] === 101) { // in an object: see socket_end.go
      this.#hasSocket = true
      answer[6] = load("./websocket-client.js").adoptSocket(this.inlet)
    }
    return answer
  }

  close() {
    if (!this.#hasSocket || this.#signal?.aborted) host.closeInlet(this.inlet)
  }
}

/** A WeakMap would keep the target of a loaded Worker, and so its child, until a collection. */
const services = new WeakSet()

class Fetcher {
  /**
   * @param {any} input
   * @param {any} [init]
   */
  fetch(input, init = undefined) {
    if (!services.has(this)) {
      throw new TypeError("Illegal invocation: function called with incorrect `this` reference.")
    }
    return send(/** @type {any} */ (this)[TARGET], input, init)
  }

  connect() {
    throw unsupported("connect")
  }

  get [Symbol.toStringTag]() {
    return "Fetcher"
  }
}

Object.setPrototypeOf(Fetcher.prototype, ServiceStub.prototype)

/**
 * Reports whether a name is no remote method. Logging or awaiting env must call nothing.
 * @param {object} binding
 * @param {string} name
 */
const isLocal = (binding, name) => name === "then" || name === "toJSON" || name in binding

/**
 * @param {object} binding
 * @param {(name: string) => unknown} findMember
 */
const addMembers = (binding, findMember) => new Proxy(binding, {
  get: (_, name) => typeof name === "symbol" || isLocal(binding, name)
    ? Reflect.get(binding, name) : findMember(name),
})

/**
 * @param {string} name
 * @param {Function} [call] makes the binding callable
 */
export function bindService(name, call) {
  for (const own of ["name", "length"]) if (call) Reflect.deleteProperty(call, own)
  const fetcher = call ? Object.setPrototypeOf(call, Fetcher.prototype) : new Fetcher()
  const target = { cls: "", key: name, plain: false, Exchange: ServiceExchange }
  Object.defineProperty(fetcher, TARGET, { value: target })
  const service = addMembers(fetcher, (member) => bindMember(target, member))
  services.add(service)
  return service
}

/**
 * Returns the stand-in for the namespace of a Worker that is not running.
 * @param {import("./border.js").Failure} why
 */
export const bindAbsent = (why) => addMembers({}, () => () => {
  throw failure(...why)
})
