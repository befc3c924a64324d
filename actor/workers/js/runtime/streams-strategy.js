import { method } from "./streams-promise.js"
import { badArgument, expose } from "./webidl.js"

/**
 * @typedef {{highWaterMark?: number, size?: (chunk: any) => number}} Strategy
 * @typedef {{highWaterMark: number, size?: Function}} Limit a strategy that has been checked
 */

/**
 * @param {Strategy | undefined} strategy
 * @param {number} usual the high-water mark if the strategy has none
 * @returns {Limit}
 */
export function limitOf(strategy, usual) {
  const given = strategy?.highWaterMark
  const highWaterMark = given === undefined ? usual : +given
  const size = method(strategy, "size")
  if (!(highWaterMark >= 0)) throw new RangeError("The highWaterMark must not be negative or NaN.")
  return { highWaterMark, size }
}

/**
 * @param {string} owner
 * @param {{highWaterMark: number}} init
 */
function markOf(owner, init) {
  const mark = init?.highWaterMark
  if (mark === undefined) throw badArgument(owner, "", 1, "QueuingStrategyInit")
  return +mark
}

const count = { size: () => 1 }
const bytes = { size: (/** @type {{byteLength: number}} */ chunk) => chunk?.byteLength }

export class CountQueuingStrategy {
  #mark

  /** @param {{highWaterMark: number}} init */
  constructor(init) {
    this.#mark = markOf("CountQueuingStrategy", init)
  }

  get highWaterMark() { return this.#mark }
  get size() { return count.size }
}

export class ByteLengthQueuingStrategy {
  #mark

  /** @param {{highWaterMark: number}} init */
  constructor(init) {
    this.#mark = markOf("ByteLengthQueuingStrategy", init)
  }

  get highWaterMark() { return this.#mark }
  get size() { return bytes.size }
}

expose(CountQueuingStrategy, ByteLengthQueuingStrategy)
