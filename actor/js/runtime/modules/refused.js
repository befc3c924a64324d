// What the modules have only so that libraries can import and extend it.
import { markRefused, unsupported } from "../host.js"

/**
 * Returns a function that throws when it is called or constructed.
 * @param {string} name
 * @returns {any}
 */
export function refusedFunction(name) {
  return markRefused(Object.defineProperty(function () {
    throw unsupported(name)
  }, "name", { value: name }))
}
