// node:timers/promises. That of unenv does not wait, so a loop that backs off would spin.
import { globals } from "../timers.js"

/** @typedef {{ signal?: AbortSignal }} Options */

/** @param {number} [delay] @param {unknown} [value] @param {Options} [options] */
export const setTimeout = (delay = 0, value = undefined, options = undefined) =>
  globals.scheduler.wait(delay, options).then(() => value, (cause) => {
    if (!options?.signal?.aborted) throw cause
    throw Object.assign(new Error("The operation was aborted", { cause }),
      { name: "AbortError", code: "ABORT_ERR" })
  })

/** @param {unknown} [value] @param {Options} [options] */
export const setImmediate = (value, options) => setTimeout(0, value, options)

/** @param {number} [delay] @param {unknown} [value] @param {Options} [options] */
export async function* setInterval(delay, value, options) {
  for (;;) yield await setTimeout(delay, value, options)
}

export const scheduler = {
  /** @param {number} [delay] @param {Options} [options] */
  wait: (delay, options) => setTimeout(delay, undefined, options),
  yield: () => setTimeout(),
}

export default { scheduler, setImmediate, setInterval, setTimeout }
