// Durable Objects: their state, their constructor, their methods and their alarm.
import { refuseMissing } from "./call.js"
import { env, exported, findExports, waitUntil } from "./env.js"
import { handlers, host, Pending } from "./host.js"
import { load } from "./lazy.js"
import { DurableObjectId } from "./namespace.js"
import { describeMissing, followPath } from "./rpc-path.js"
import { DurableObjectStorage, section } from "./storage.js"
import { pack, unpack } from "./values.js"

const { apply } = Reflect

/** @typedef {import("./host.js").Context} Context */

export class DurableObject {
  /**
   * @param {DurableObjectState} ctx
   * @param {any} env
   */
  constructor(ctx, env) {
    this.ctx = ctx
    this.env = env
  }
}

export class WorkerEntrypoint {
  /**
   * @param {any} ctx
   * @param {any} env
   */
  constructor(ctx, env) {
    this.ctx = ctx
    this.env = env
  }
}

/** Returns the context of a state. @type {(state: DurableObjectState) => Context} */
export let contextOf

export class DurableObjectState {
  #context
  /** @type {unknown} */
  #facets

  /**
   * @param {Context} context
   * @param {DurableObjectId} id
   * @param {unknown} props
   */
  constructor(context, id, props) {
    this.#context = context
    this.id = id
    this.storage = new DurableObjectStorage(context)
    this.props = props
  }

  get exports() {
    return findExports()
  }

  get facets() {
    return this.#facets ??=
      new (load("./facets.js").DurableObjectFacets)(this.#context.number, this.id)
  }

  /** @param {any} promise */
  waitUntil(promise) {
    waitUntil(promise)
  }

  /** @param {() => any} callback */
  blockConcurrencyWhile(callback) {
    return section(host.block, this.#context, callback)
  }

  /**
   * @param {any} [reason]
   * @param {{ retryAlarm?: boolean }} [options]
   */
  abort(reason = "Application called abort() to reset Durable Object.", options) {
    host.abort(this.#context.number, String(reason), options?.retryAlarm !== false)
  }

  static {
    contextOf = (state) => state.#context
  }
}

handlers.construct = (context, name, cls, key, idName, facet) => {
  const Class = exported[name]
  if (typeof Class !== "function") throw new TypeError(`The Worker exports no class ${name}.`)
  const state = facet ? load("./facets.js").makeState(context, facet) : new DurableObjectState(
    context, new DurableObjectId({ cls, key, plain: false }, idName ?? undefined), {})
  context.self = new Class(state, env)
  const ttl = /** @type {any} */ (Class).idempotencyTtl
  return ttl === undefined ? null : `${ttl}s`
}

const reserved = new Set(["fetch", "connect", "alarm", "webSocketMessage", "webSocketClose",
  "webSocketError", "dup", "constructor"])

/**
 * Returns why a name is no method that callers may call, or undefined.
 * @param {any} self
 * @param {string} name
 * @param {boolean} [reads] a getter is good, too
 */
function refusal(self, name, reads = false) {
  if (!(self instanceof DurableObject || self instanceof WorkerEntrypoint)) {
    return "The receiving Durable Object does not support RPC, because its class was not " +
      "declared with `extends DurableObject`. In order to enable RPC, make sure your class " +
      "extends the special class `DurableObject`, which can be imported from the module " +
      "\"cloudflare:workers\"."
  }
  if (reserved.has(name)) return `'${name}' is a reserved method and cannot be called over RPC.`
  // What the class declares or a Proxy supplies is public, and not what a constructor assigns.
  if (name in Object.prototype || !(name in Object.getPrototypeOf(self)) &&
    (Object.hasOwn(self, name) || /** @type {any} */ (self)[name] === undefined) ||
    !reads && typeof (/** @type {any} */ (self))[name] !== "function") {
    return describeMissing(name)
  }
}

/** @param {string} why a result of refusal @param {string} name */
const refuse = (why, name) => reserved.has(name) ? new TypeError(why) : refuseMissing(why)

/**
 * Reads the member at a path, or calls it with args.
 * @param {any} self @param {string[]} path @param {any[]} [args]
 */
function useMember(self, path, args) {
  const why = refusal(self, path[0], true)
  if (why !== undefined) throw refuse(why, path[0])
  return followPath(self, path, args, 1)
}

/**
 * Packs a result at once if it is there, which saves the engine a job.
 * @param {any} result
 * @param {(value: any) => any} packed
 */
const finish = (result, packed) =>
  typeof result?.then === "function" ? new Pending(result, packed) : packed(result)

const packExact = (/** @type {any} */ value) => pack(value, false, true, true)
const packPlain = (/** @type {any} */ value) => pack(value, true, true)

handlers.method = ({ self }, given, tree) => {
  const args = unpack(tree)
  const name = given ?? args.shift()
  if (typeof name !== "string") { // see usePath
    const [first, ...rest] = name // an empty path must not return the object itself
    return finish(useMember(self, [first, ...rest].map(String), args[0]), packExact)
  }
  const why = refusal(self, name)
  if (why !== undefined) throw refuse(why, name)
  return finish(apply(self[name], self, args), packExact)
}

handlers.methodWithStubs = (context, name, tree) =>
  load("./rpc-stub.js").disposeArguments(tree, () => {
    const result = handlers.method(context, name, tree)
    return result instanceof Pending ? result.promise.then(result.pack) : result
  })

handlers.stubEvent = (context, sending, index, tree) =>
  load("./rpc-export.js").callTarget(context, sending, index, tree, true)

handlers.stubCall = (context, call) => { load("./rpc-export.js").serveCall(context, call) }

handlers.releaseTarget = (context, sending, index) =>
  load("./rpc-export.js").releaseTarget(context, sending, index)

handlers.plain = ({ self }, name, trees) => {
  const why = refusal(self, name)
  if (why !== undefined) throw Object.assign(new TypeError(why), { name: "RingfenceNoMethod" })
  return finish(self[name](...trees.map((tree) => unpack(tree))), packPlain)
}

handlers.alarm = ({ self }, retryCount, isRetry, scheduledTime) => {
  if (typeof self.alarm !== "function") {
    host.log("warn", "Attempted to run a scheduled alarm without a handler, did you remember to " +
      "export an alarm() function?")
    return false // the host sets the alarm aside
  }
  return finish(self.alarm({ retryCount, isRetry, scheduledTime }), () => null)
}
