import { RESOLVED } from "./streams-promise.js"
import { Reader, Source } from "./streams-source.js"

/** The results of tee. @type {WeakSet<object>} */
export const teeBranches = new WeakSet()

/**
 * Returns two streams that both get all chunks of source. The faster one sets the pace, and source
 * is cancelled when both are. As in workerd, the first cancel does not wait for the second, as the
 * standard would have it: code that peeks into a clone would hang.
 * @param {Source} source
 */
export function tee(source) {
  const reader = new Reader(source)
  /** @type {unknown[]} */
  const reasons = [undefined, undefined]
  let left = 2, reading = false, readAgain = false

  /** @type {import("./streams-source.js").Read} */
  const read = {
    // An error of source takes one job to reach the branches. The chunk must not overtake it.
    chunk: (chunk) => void RESOLVED.then(() => {
      readAgain = false
      const copy = source.bytes && left === 2 ? new Uint8Array(chunk) : chunk
      branches[0].enqueue(chunk)
      branches[1].enqueue(copy)
      reading = false
      if (readAgain) pull(branches.find((branch) => branch.starved))
    }),
    close() {
      reading = false
      for (const branch of branches) branch.close()
    },
    fail() {
      reading = false
    },
  }

  /** @param {Source} [branch] */
  function pull(branch) {
    if (reading) {
      readAgain = true
    } else {
      reading = true
      read.branch = branch
      reader.read(read)
    }
    return RESOLVED
  }

  const branches = reasons.map((_, i) => {
    /** @param {unknown} reason */
    function cancel(reason) {
      reasons[i] = reason
      return --left === 0 ? source.cancel(reasons) : Promise.resolve()
    }
    /** @type {Source} */
    const branch = new Source({ pull: () => pull(branch), cancel },
      { highWaterMark: source.bytes ? 0 : 1 })
    branch.bytes = source.bytes
    branch.byob = source.byob
    teeBranches.add(branch)
    return branch.start()
  })

  reader.closed.promise.then(undefined, (error) => {
    for (const branch of branches) branch.fail(error)
  })
  return branches
}
