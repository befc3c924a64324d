// Checks all that the other modules need beyond Node's stable API, before a Worker relies on it.
import { flush, queue } from "./frames.js"
import { findUsedKeys, Handle } from "./handles.js"
import { collect, measure } from "./heap.js"
import { beginStep, readMark, resume, setRouter } from "./marks.js"
import { isConfined, runLater } from "./node.js"
import { peek } from "./reflect.js"

/** @param {unknown} holds @param {string} what */
function check(holds, what) {
  if (!holds) throw new Error(`it does not ${what}`)
}

/** Runs code and all its promise jobs. @param {number} instance @param {() => void} code */
const runStep = (instance, code) => new Promise((resolve) => runLater(() => {
  beginStep(instance, 1, "")
  code()
  runLater(() => {
    beginStep(0, 0, "")
    resolve(null)
  })
}))

check(isConfined(), "confine a process")
try {
  /** @type {any} */ (runLater).constructor("")
  check(false, "refuse to compile strings in its own context")
} catch (error) {
  if (/** @type {Error} */ (error).name !== "EvalError") throw error
}

const before = measure(true)[0], kept = new Uint8Array(8 << 20)
collect()
check(Math.abs(measure()[0] - before - kept.length) < 4 << 20, "count the memory of buffers")

const handle = (() => [new Handle(7), new Handle(8)][0])()
check(`${findUsedKeys()}` === `${Handle.read(handle)}`, "find the objects of a class")

const [state, result] = peek(Promise.resolve([1]))
check(peek(new Promise(() => {}))[0] === "pending" && state === "fulfilled" &&
  result[Symbol.for("nodejs.util.inspect.custom")]() === "[ 1 ]", "show promises as expected")

/** @type {unknown[]} */
const seen = []
const shared = /** @type {any} */ (Promise).withResolvers()
setRouter(() => 1) // it parks
await runStep(1, () => {
  const own = (async () => {})()
  void (async () => {
    await own
    seen.push("await")
    await shared.promise
    seen.push(readMark().instance)
  })()
  own.then(() => seen.push("then"))
})
await runStep(2, shared.resolve)
check(seen.join() === "await,then", "keep the order of promise jobs, or hold one back")
await runStep(1, () => resume(1, 1))
check(seen[2] === 1, "carry values along continuations")

queue(0, [])
flush()
