// The stubs that an instance has received: see session.go.
import { resultOf, returned } from "./call.js"
import { begin, current, host } from "./host.js"
import { dispose } from "./language.js"
import { load } from "./lazy.js"
import { restoreStub } from "./namespace.js"
import { RpcStub } from "./rpc-classes.js"
import { findNesting } from "./rpc-depth.js"
import { isLocal, makeCallable, makePromise, makeProperty } from "./rpc-promise.js"
import { packForSession } from "./values.js"

const DISPOSED = "RPC stub used after being disposed."
const RETURNED = DISPOSED + " The arguments of a method are disposed when it returns; keep the " +
  "result of dup() to use one later."

/**
 * How many of an instance's newest stubs stay although no code refers to them. The collector
 * releases the others. Otherwise an ignored subscription would end at once, or a forgotten result
 * never.
 */
const KEPT = 1000

/** @type {WeakMap<object, Set<Import>>} */
const newest = new WeakMap()

/** One stub of Go, which all its duplicates share. */
class Import {
  handles = 0
  #native
  #kept

  /** @param {number} receipt @param {number} index */
  constructor(receipt, index) {
    this.#native = host.adoptStub(receipt, index)
    const kept = this.#kept = newest.get(current) ?? new Set()
    newest.set(current, kept.add(this))
    if (kept.size > KEPT) kept.delete(/** @type {Import} */ (kept.values().next().value))
  }

  /** @type {import("./rpc-promise.js").Use} */
  use(path, args) {
    const call = [path, args, findNesting()]
    return begin((op) => host.useStub(op, this.#native, packForSession(call, false)))
      .then((result) => returned(resultOf(/** @type {any} */ (result))))
  }

  release() {
    if (--this.handles > 0) return
    this.#kept.delete(this)
    host.disposeStub(this.#native)
  }
}

/** One owner's right to use a stub. */
export class Handle {
  /** @type {Import | string} the error's message, once it is disposed */
  #state

  /** @param {Import} imported */
  constructor(imported) {
    imported.handles++
    this.#state = imported
  }

  #find() {
    if (typeof this.#state === "string") throw new Error(this.#state)
    return this.#state
  }

  /** @type {import("./rpc-promise.js").Use} */
  use(path, args) {
    return typeof this.#state === "string" ? Promise.reject(new Error(this.#state))
      : this.#state.use(path, args)
  }

  check() { this.#find() }

  dup() { return new Handle(this.#find()) }

  dispose(why = DISPOSED) {
    const state = this.#state
    if (typeof state === "string") return
    this.#state = why
    state.release()
  }
}

// QuickJS frees a forgotten stub at once only if no cycle and no WeakMap has its handle. Its next
// collection could come after the target's limit of stubs.
const HANDLE = Symbol("handle")

/** @param {any} value @returns {Handle | undefined} */
export const findHandle = (value) => value instanceof RpcStub
  ? /** @type {any} */ (value)[HANDLE] : undefined

/** @param {Handle} handle @returns {any} */
export function makeStub(handle) {
  const call = (/** @type {any[]} */ ...args) => makePromise(handle.use([], args))
  return new Proxy(makeCallable(call, RpcStub), {
    /** @returns {any} */
    get(own, name) {
      if (name === dispose) return () => handle.dispose()
      if (name === "dup") return () => makeStub(handle.dup())
      if (name === "then") return undefined
      if (isLocal(own, name)) return name === HANDLE ? handle : own[name]
      return makeProperty(handle.use.bind(handle), [String(name)])
    },
    has: (own, name) => name === dispose || name === "dup" || name in own,
  })
}

/** The stubs of one value. */
export class Receipt {
  /** @type {(Handle | undefined)[]} */
  #handles
  /** The sources of its streams. @type {{ keep(): void }[]} */
  inflows = []

  /** @param {import("./border.js").Received} received */
  constructor([number, length, inSession]) {
    this.#handles = Array.from({ length }, (_, index) => new Handle(new Import(number, index)))
    /** The rest of a body is the index of a stub. */
    this.inSession = inSession
  }

  /** Returns a stub that the disposal of the value does not end. @param {unknown} index */
  take(index) {
    const handle = this.#find(index)
    this.#handles[Number(index)] = undefined
    return handle
  }

  /** @param {unknown} index */
  #find(index) {
    const handle = typeof index === "number" ? this.#handles[index] : undefined
    if (handle === undefined) throw new TypeError("Unable to deserialize a stub.")
    return handle
  }

  /** Undoes Sending.add. @param {string} type @param {string} head @param {unknown} index */
  open(type, head, index) {
    const address = head.slice(head.indexOf("\n") + 1)
    switch (type) {
      case "RpcObject": return restoreStub(JSON.parse(address))
      case "RpcService": return load("./services.js").bindService(address)
      case "RpcWritable": return load("./rpc-streams.js").openWritable(this.take(index))
    }
    return makeStub(this.#find(index))
  }

  /** @param {string} [why] */
  dispose(why) {
    for (const handle of this.#handles) handle?.dispose(why)
  }
}

/**
 * Runs a method that unpacks its arguments, and disposes their stubs when it has returned.
 * @template T
 * @param {any} tree @param {() => T | Promise<T>} run
 * @returns {Promise<T>}
 */
export async function disposeArguments(tree, run) {
  try {
    return await run()
  } finally {
    tree.receipt?.dispose(RETURNED)
  }
}
