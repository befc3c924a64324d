// A continuation must run in a step of its own instance, whichever step settles its promise. An
// await calls no function that could see to that, unless the promise's constructor is not the
// built-in one. It then waits through `then`, which is two jobs later than the standard says.
//
// So each promise has a tag, which says whose steps can settle it. An instance awaits its own
// promises natively, and those of others through a guard of marks.js.
//
//   made by                    tag
//   an async function, `then`  the instance that has called it, since its code settles the promise
//   new Promise                a Gate, since any instance may call its resolve function
//
// The global Promise is replaced to make those gates.
import { findWaiter, noteAsked, noteMade } from "./adopted.js"
import { findOwner, readMark, runGuarded, step } from "./marks.js"
import { watchPromises } from "./node.js"

const SHARED = -2, SETTLED = -3 // the other tags are instances

const { Object, Promise: Builtin, Reflect } = globalThis, { prototype } = Builtin
const { then: builtinThen } = prototype, { defineProperty } = Object, { construct } = Reflect

/** Lets a subclass add its private fields to any object. */
class Existing {
  /** @param {object} object */
  constructor(object) { return object }
}

class Tag extends Existing {
  /** @type {number | Gate} */
  #tag = readMark().instance

  /** @param {any} value */
  static read(value) {
    return typeof value === "object" && value !== null && #tag in value ? value.#tag : undefined
  }

  /** @param {object} promise @param {number | Gate} tag */
  static write(promise, tag) {
    if (#tag in promise) promise.#tag = tag
  }
}

watchPromises((promise, parent) => {
  if (Tag.read(new Tag(promise)) !== step.instance) noteMade(promise, parent)
})

/**
 * The state of a promise of `new Promise`. The first instance that waits for it claims it, and it
 * is then settled only in a step of that instance. All others wait for a twin, which is settled at
 * once.
 */
class Gate {
  done = false
  shared = false // the twin has a waiter
  /** @type {import("./marks.js").Mark[] | undefined} one for each scope; empty: it has no claims */
  claims
  /** @type {{ promise: Promise<unknown>, resolve: Function, reject: Function } | undefined} */
  twin
  /** @type {any} */
  promise
  /** @type {any} */
  resolve
  /** @type {any} */
  reject

  /** Reports whether the code that runs may wait for the promise itself. @param {boolean} own */
  claim(own) {
    if (this.done) return false // the claimant's step may have to wait for this very code
    const claims = this.claims ??= own ? [findOwner()] : []
    if (!own || claims[0]?.instance !== step.instance) return false
    if (claims[claims.length - 1].scope !== step.scope) claims.push(findOwner())
    return true
  }

  findTwin() {
    if (this.twin !== undefined) return this.twin
    const twin = this.twin = /** @type {any} */ (Builtin).withResolvers()
    Tag.write(twin.promise, SHARED)
    return twin
  }

  /** Returns the twin to a waiter, which from now on handles or reports a rejection. */
  share() {
    if (!this.shared) callThen(this.promise, undefined, () => {})
    this.shared = true
    return this.findTwin().promise
  }

  /** @param {boolean} ok @param {unknown} value */
  settle(ok, value) {
    if (this.done) return
    const { instance } = readMark(), claimant = this.claims?.[0]?.instance ?? instance
    if (this.twin === undefined && claimant === instance &&
      (instance === step.instance || this.claims === undefined)) {
      // A thenable settles the promise later, through a continuation of this instance.
      Tag.write(this.promise, ok && Object(value) === value ? instance : SETTLED)
      this.done = true
      return void (ok ? this.resolve : this.reject)(value)
    }
    const twin = this.findTwin()
    this.done = true
    const claims = this.claims?.length ? this.claims : [{ ...step, instance: 0 }]
    for (const mark of claims) {
      guard(twin.promise, mark, (result) => this.#follow(this.resolve, result),
        (reason) => this.#follow(this.reject, reason))
    }
    (ok ? twin.resolve : twin.reject)(value)
  }

  /** @param {Function} settle @param {unknown} value */
  #follow(settle, value) {
    Tag.write(this.promise, SETTLED)
    settle(value)
  }
}

/** Reports whether the code that runs may wait without a guard. @param {unknown} promise */
function isOwn(promise) {
  const tag = Tag.read(promise), { instance } = readMark(), own = instance === step.instance
  return typeof tag === "object" ? tag.claim(own) : own && (tag === instance || tag === SETTLED)
}

/** While a built-in function asks for this promise's constructor, no await does. @type {unknown} */
let unawaited

/** @param {unknown} promise @param {any} yes @param {any} no */
function callThen(promise, yes, no) {
  unawaited = promise
  try {
    return builtinThen.call(promise, yes, no)
  } finally {
    unawaited = undefined
  }
}

const passOn = (/** @type {unknown} */ value) => value

const throwOn = (/** @type {unknown} */ reason) => { throw reason }

/**
 * Guards a missing handler too, or another instance's step would settle the result.
 * @param {any} promise @param {import("./marks.js").Mark} mark
 * @param {(value: unknown) => unknown} yes @param {(reason: unknown) => unknown} no
 */
function guard(promise, mark, yes, no) {
  /** @param {(value: unknown) => unknown} handler */
  const wrap = (handler) => (/** @type {unknown} */ value) => {
    Tag.write(promise, SETTLED)
    return runGuarded(mark, handler, value)
  }
  return callThen(promise, wrap(typeof yes === "function" ? yes : passOn),
    wrap(typeof no === "function" ? no : throwOn))
}

/** @param {(resolve: Function, reject: Function) => void} start @returns {any} */
function Promise(start) {
  if (new.target === undefined) return /** @type {any} */ (Builtin)(start) // both throw
  if (typeof start !== "function") return new Builtin(start)
  const gate = new Gate()
  /** @param {Function} resolve @param {Function} reject */
  const keep = (resolve, reject) => {
    gate.resolve = resolve
    gate.reject = reject
  }
  const promise = gate.promise =
    new.target === Promise ? new Builtin(keep) : construct(Builtin, [keep], new.target)
  Tag.write(promise, gate)
  try {
    start((/** @type {unknown} */ value) => gate.settle(true, value),
      (/** @type {unknown} */ reason) => gate.settle(false, reason))
  } catch (reason) {
    gate.settle(false, reason)
  }
  return promise
}

/** Adds methods as the engine would. @param {object} target @param {object} members */
export function defineMethods(target, members) {
  for (const [name, value] of Object.entries(members)) {
    defineProperty(target, name, { value, writable: true, configurable: true })
  }
}

Object.defineProperties(Promise, Object.getOwnPropertyDescriptors(Builtin))
defineMethods(globalThis, { Promise })

defineMethods(Promise, {
  /** @param {unknown} value */
  resolve(value) {
    if (this !== Promise) return Builtin.resolve.call(this, value)
    unawaited = value
    const promise = Builtin.resolve(value)
    unawaited = undefined
    if (Object(value) !== value) Tag.write(promise, SETTLED)
    return promise
  },
})

const { resolve } = /** @type {any} */ (Promise), { getOwnPropertyDescriptor } = Object

// The results of these need no gate: only the caller's own handlers settle them. But the
// combinators must call a Promise.resolve that a program has replaced, and Builtin lacks that.
for (const name of ["all", "allSettled", "any", "race", "reject", "try"]) {
  const builtin = /** @type {any} */ (Builtin)[name]
  defineMethods(Promise, {
    [name](/** @type {unknown} */ first, /** @type {unknown[]} */ ...rest) {
      const plain = this === Promise && getOwnPropertyDescriptor(this, "resolve")?.value === resolve
      return builtin.call(plain ? Builtin : this, first, ...rest)
    },
  })
}

defineMethods(prototype, {
  /** @param {any} yes @param {any} no */
  then(yes, no) {
    if (isOwn(this)) return callThen(this, yes, no)
    const tag = Tag.read(this)
    return guard(typeof tag === "object" ? tag.share() : this, findWaiter(this), yes, no)
  },
})

/** @type {PropertyDescriptor & ThisType<object>} */
const accessor = {
  configurable: true,
  get() {
    if (this === unawaited || isOwn(this)) return Builtin
    noteAsked(this)
    return Promise
  },
  set(value) {
    if (this === prototype) return // every await depends on the getter
    defineProperty(this, "constructor",
      { value, writable: true, enumerable: true, configurable: true })
  },
}
defineProperty(prototype, "constructor", accessor)

/** Hides the getter from Node's inspect, which would see no promise. @param {() => string} show */
export function withPlainConstructor(show) {
  Reflect.defineProperty(prototype, "constructor", { value: Promise })
  try {
    return show()
  } finally {
    Reflect.defineProperty(prototype, "constructor", accessor)
  }
}

// A call of a busy generator is answered by the code of its present caller.
const generators = Object.getPrototypeOf(async function* () {}).prototype
for (const name of ["next", "return", "throw"]) {
  const builtin = generators[name]
  defineMethods(generators, {
    /** @this {any} @param {unknown} value */
    [name](value) {
      const promise = builtin.call(this, value)
      if (typeof this !== "object" || this === null) return promise
      if (Tag.read(this) === undefined) new Tag(this)
      if (Tag.read(this) !== Tag.read(promise)) {
        Tag.write(this, SHARED)
        Tag.write(promise, SHARED)
      }
      return promise
    },
  })
}
