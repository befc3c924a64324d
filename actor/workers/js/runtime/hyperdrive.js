// The Hyperdrive binding: see hyperdrive.go.
import { host } from "./host.js"
import { load } from "./lazy.js"

const PROPERTIES = ["connectionString", "host", "port", "user", "password", "database", "scheme"]

class Hyperdrive {
  /** @param {string} name */
  constructor(name) {
    const values = host.describeHyperdrive(name)
    const get = () => { throw new Error(`${values}`) }
    // Libraries look at every binding, so the properties that throw are not enumerable.
    PROPERTIES.forEach((property, i) => Object.defineProperty(this, property,
      typeof values === "string" ? { get } : { value: values[i], enumerable: true }))
  }

  /** @this {any} */
  connect() {
    return load("./tcp-socket.js").connect({ hostname: this.host, port: this.port })
  }

  get [Symbol.toStringTag]() {
    return "Hyperdrive"
  }
}

/** @param {string} name */
export const bind = (name) => new Hyperdrive(name)
