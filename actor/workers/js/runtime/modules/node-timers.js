// node:timers. Its timers are objects under every compatibility date, unlike the global ones.
import { timerObjects } from "../timer-objects.js"
import promises from "./node-timers-promises.js"
import { refusedFunction } from "./refused.js"

export { promises }
export const {
  clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout,
} = timerObjects

const promisified = Symbol.for("nodejs.util.promisify.custom")
Object.assign(setTimeout, { [promisified]: promises.setTimeout })
Object.assign(setImmediate, { [promisified]: promises.setImmediate })

/** @param {any} timer */
export function active(timer) { timer?.refresh?.() }
export const _unrefActive = active, unenroll = clearTimeout
export const enroll = refusedFunction("timers.enroll")

export default { ...timerObjects, _unrefActive, active, enroll, promises, unenroll }
