// Bounds the calls of stubs that wait for each other. Callbacks count toward no other limit, so an
// endless recursion between two instances would use up the budget.
//
// A call carries its chain and its depth. A call that its caller does not await is deeper too, so a
// depth counts only while many calls of its chain run here, each at another depth.
import { bindStores, current, host } from "./host.js"

const MAX_DEPTH = 64, MAX_RUNNING = MAX_DEPTH / 2

/** @typedef {[chain: number, depth: number]} Nesting */

/** The key of the Nesting among the stores, which follow each continuation. */
const NESTING = {}

/**
 * For each instance and chain, how many calls run at each depth.
 * @type {WeakMap<object, Map<number, Map<number, number>>>}
 */
const tables = new WeakMap()

/** Returns what a call that begins now must carry. @returns {Nesting} */
export function findNesting() {
  const [chain, depth] = host.getStores()?.get(NESTING) ?? [Math.random(), 0]
  return [chain, depth + 1]
}

/** Runs a call that has come. @param {Nesting} nesting @param {() => unknown} call */
export async function runNested(nesting, call) {
  const running = tables.get(current) ?? new Map()
  tables.set(current, running)
  const [chain, depth] = nesting, levels = running.get(chain) ?? new Map()
  if (depth > MAX_DEPTH && levels.size >= MAX_RUNNING) {
    throw new RangeError("Subrequest depth limit exceeded: calls of stubs nest at most " +
      MAX_DEPTH + " deep; look for callbacks that call each other in a loop")
  }
  running.set(chain, levels.set(depth, (levels.get(depth) ?? 0) + 1))
  try {
    return await bindStores(call, new Map(host.getStores()).set(NESTING, nesting))()
  } finally {
    if (levels.get(depth) > 1) levels.set(depth, levels.get(depth) - 1)
    else if (levels.delete(depth) && levels.size === 0) running.delete(chain)
  }
}
