// The targets that an instance has sent: see session.go.
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { current, host, nextNumber, report } from "./host.js"
import { dispose } from "./language.js"
import { load } from "./lazy.js"
import { describeStub } from "./namespace.js"
import { FACET, RpcPromise, RpcProperty, RpcTarget, ServiceStub, TARGET } from "./rpc-classes.js"
import { runNested } from "./rpc-depth.js"
import { followPath } from "./rpc-path.js"
import { disposeArguments, findHandle, makeStub, Receipt } from "./rpc-stub.js"
import { packForSession, packThrown, refusal, unpack } from "./values.js"

/** @typedef {import("./host.js").Context} Context */

/** Begins the head of a stub. Its words are part of the format. */
const HEAD = "update this node\n"

/** The targets of each sending, by its number. @type {WeakMap<Context, Map<number, Sent>>} */
const tables = new WeakMap()

/** @typedef {{ targets: any[], left: number }} Sent */

/** @param {any} target */
function disposeTarget(target) {
  try {
    target?.[dispose]?.()
  } catch (error) {
    report(error)
  }
}

/** Collects the targets of one value. They stay with their owner if the value is refused. */
export class Sending {
  /** Each takes its target from the owner. @type {(() => unknown)[]} */
  #takers = []
  /** The stubs that change their owner. @type {import("./rpc-stub.js").Handle[]} */
  #moved = []
  #dups

  /** @param {boolean} isResult */
  constructor(isResult) {
    this.#dups = !isResult && flags.rpc_params_dup_stubs
  }

  /** @param {() => unknown} take */
  addLater(take) { return this.#takers.push(take) - 1 }

  /** @param {any} value @returns {[type: string, head: string, index: number | null]} */
  add(value) {
    const handle = findHandle(value)
    if (handle !== undefined) {
      handle.check()
      return ["RpcStub", HEAD, this.addLater(() => {
        const copy = makeStub(handle.dup())
        if (!this.#dups) this.#moved.push(handle)
        return copy
      })]
    }
    if (value instanceof RpcPromise) throw refusal("RpcPromise")
    if (value instanceof RpcProperty) throw refusal("RpcProperty")
    if (value instanceof ServiceStub) return addressStub(value)
    if (value instanceof WritableStream) {
      return ["RpcWritable", HEAD, this.addLater(load("./rpc-streams.js").offerWritable(value))]
    }
    return ["RpcStub", HEAD, this.addLater(() => this.#dups ? duplicate(value) : value)]
  }

  /** Takes the targets, and returns the number of their sending, or 0 if there are none. */
  send() {
    if (this.#takers.length === 0) return 0
    const number = nextNumber(), sent = { targets: /** @type {any[]} */ ([]), left: 0 }
    host.openSending(number, this.#takers.length)
    tables.set(current, (tables.get(current) ?? new Map()).set(number, sent))
    try {
      for (const take of this.#takers) sent.left = sent.targets.push(take())
    } catch (error) {
      releaseTarget(current, number, -1)
      throw error
    }
    for (const handle of this.#moved) handle.dispose()
    return number
  }
}

/** @param {any} stub of an object or a service @returns {[string, string, null]} */
export function addressStub(stub) {
  const target = stub[TARGET]
  if (target === undefined) throw refusal(stub.constructor.name) // it is only a copy
  if (target.cls === FACET) {
    throw new DOMException("Stubs pointing to Durable Object facets are not serializable.",
      "DataCloneError")
  }
  return target.cls === "" ? ["RpcService", HEAD + host.addressService(target.key), null]
    : ["RpcObject", HEAD + JSON.stringify(describeStub(stub)), null]
}

/** The stubs of Cap'n Web are targets with a dup, whose owner disposes the original. */
function duplicate(/** @type {any} */ target) {
  if (typeof target.dup !== "function") return target
  const copy = target.dup()
  if (typeof copy === "function" || copy instanceof RpcTarget) return copy
  throw new DOMException("Couldn't create a stub, because the target's dup() method did not " +
    "return another function or RpcTarget.", "DataCloneError")
}

/** @param {any} target */
export function makeLocalStub(target) {
  if (typeof target !== "function" && !(target instanceof RpcTarget) &&
    (target == null || Object.getPrototypeOf(target) !== Object.prototype)) {
    throw new TypeError("RpcStubs can only wrap plain objects, functions, and RpcTarget " +
      "derivatives.")
  }
  const sending = new Sending(true)
  sending.addLater(() => target)
  return makeStub(new Receipt(host.receiveOwn(sending.send())).take(0))
}

/**
 * Disposes a target, or all of a sending for -1.
 * @type {import("./border.js").Handlers["releaseTarget"]}
 */
export function releaseTarget(context, number, index) {
  const table = tables.get(context), sent = table?.get(number)
  if (sent === undefined) return
  for (const i of index < 0 ? sent.targets.keys() : [index]) {
    const target = sent.targets[i]
    if (target === undefined) continue // a release may come twice
    sent.targets[i] = undefined
    sent.left--
    disposeTarget(target)
  }
  if (sent.left > 0) return
  table?.delete(number)
  host.closeSending(number)
}

/**
 * @param {Context} context @param {number} number @param {number} index
 * @param {import("./border.js").Tree} tree @param {boolean} [isEvent]
 */
export function callTarget(context, number, index, tree, isEvent = false) {
  return disposeArguments(tree, async () => {
    const [path, args, nesting] = unpack(tree)
    const target = tables.get(context)?.get(number)?.targets[index]
    if (isEvent) host.notePath(path.length > 0 ? "." + path.join(".") : "()")
    if (target === undefined) throw new Error("RPC stub used after being disposed.")
    const result = await runNested(nesting, () => followPath(target, path.map(String), args))
    for (const inflow of /** @type {any} */ (tree)?.receipt?.inflows ?? []) inflow.keep()
    return packForSession(result, true)
  })
}

/** Runs a call that is no event. @param {Context} context @param {number} call */
export async function serveCall(context, call) {
  try {
    host.answerStub(call, true, await callTarget(context, ...host.takeStubCall(call)))
  } catch (thrown) {
    try {
      host.answerStub(call, false, packThrown(thrown))
    } catch (tooLarge) {
      host.answerStub(call, false, packThrown(tooLarge))
    }
  }
}
