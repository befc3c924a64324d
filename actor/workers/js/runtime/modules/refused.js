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

/**
 * Gives a module the functions that it lacks, and returns it: see node_modules.go.
 * @param {any} module
 * @param {string} moduleName
 * @param {string} names separated by spaces
 */
export function addRefused(module, moduleName, names) {
  for (const name of names.split(" ")) {
    if (!(name in module)) module[name] = refusedFunction(`${moduleName}.${name}`)
  }
  return module
}
