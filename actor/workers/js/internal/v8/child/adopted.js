// An async function of a module's top level, or of an ended request, goes on in the steps of other
// instances. A function that it calls there belongs to that step's instance, or its fetch could
// pass the output gate of another object. But V8 gives both functions the same mark. Only the hook
// on promises tells them apart: an await asks a promise for its constructor, wraps it in a promise
// whose parent is that of the awaiting function, and calls `then` in a later job.
import { findOwner, isAdopted, readMark, step } from "./marks.js"

/** @typedef {import("./marks.js").Mark} Mark */

const { WeakMap } = globalThis

/** The step in which an async function has begun, by its promise. @type {WeakMap<object, Mark>} */
const beginnings = new WeakMap()

/**
 * The awaits of each promise that have not called `then` yet, as their entries in beginnings.
 * @type {WeakMap<object, (Mark | undefined)[]>}
 */
const awaits = new WeakMap()

/** @type {object | undefined} */
let asked

/** Notes that the code may be about to await a promise. @param {object} promise */
export function noteAsked(promise) {
  asked = readMark().instance === step.instance ? undefined : promise
}

/**
 * Notes a promise that was made under the mark of another instance than that of the step.
 * @param {object} promise @param {object} [parent]
 */
export function noteMade(promise, parent) {
  if (parent === undefined) beginnings.set(promise, step)
  else if (asked !== undefined) {
    const list = awaits.get(asked) ?? []
    awaits.set(asked, list)
    list.push(beginnings.get(parent))
  }
  asked = undefined
}

/** Returns the mark for a handler that the code adds to a promise. @param {object} promise */
export function findWaiter(promise) {
  const mark = findOwner()
  if (mark.instance === step.instance) return mark
  const list = awaits.get(promise), owner = list?.length ? list.shift() : step
  asked = undefined
  if (owner === undefined || !isAdopted(mark)) return mark
  return { ...mark, instance: owner.instance, scope: owner.scope }
}
