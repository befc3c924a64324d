// The globals of workerd that Ringfence does not have. Libraries name and extend them while they
// load, so they exist, and only their use throws. On QuickJS, WebAssembly is undefined instead,
// because libraries test for it. The bundler adds a stand-in for code that does not.
import { markRefused, unsupported } from "./host.js"

/** @type {Record<string, unknown>} */
export const refused = {}

for (const name of ["EventSource"]) {
  refused[name] = Object.defineProperty(class {
    constructor() {
      throw unsupported(name)
    }
  }, "name", { value: name })
}

for (const value of Object.values(refused)) markRefused(/** @type {object} */ (value))
