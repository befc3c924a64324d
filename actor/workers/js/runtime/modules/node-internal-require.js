// require() and import() of a built-in module in a bundle. The module loads only when they run.
import { load } from "../lazy.js"

/** @param {string} name */
export const requireBuiltin = (name) => load(name).default
