// Prints what Node.js answers to the programs: node node.mjs COUNT. Each line is a JSON array.
import { current, mixesPromises, runProgram } from "./scenes.js"

// In a Worker, as in workerd, a tick is a microtask. That shows only where ticks and promises mix,
// so only those programs get such ticks here too.
const ownTick = process.nextTick
const microTick = (f, ...args) => queueMicrotask(() => f(...args))

process.on("uncaughtException", (error) => current.log("uncaught", error))
process.on("unhandledRejection", () => {})
process.removeAllListeners("warning")

const answers = []
for (let seed = 0; seed < Number(process.argv[2]); seed++) {
  process.nextTick = mixesPromises(seed) ? microTick : ownTick
  answers.push(JSON.stringify(await runProgram(seed, setImmediate)))
}
process.nextTick = ownTick
console.log(answers.join("\n"))
