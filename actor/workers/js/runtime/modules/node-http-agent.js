// The Agent of node:http and node:https. It keeps its settings for libraries to read. The
// connections are those of fetch.
import { EventEmitter } from "./node-events.js"
import { refusedFunction } from "./refused.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @type {any} */
export const Agent = /** @type {Fn} */ (function Agent(given) {
  if (!(this instanceof Agent)) return Reflect.construct(Agent, [given])
  EventEmitter.call(this)
  const options = { __proto__: null, noDelay: true, ...given, path: null }
  return Object.assign(this, {
    options, defaultPort: options.defaultPort ?? 80, protocol: options.protocol ?? "http:",
    keepAlive: options.keepAlive ?? false, keepAliveMsecs: options.keepAliveMsecs ?? 1000,
    maxSockets: options.maxSockets || Reflect.get(Agent, "defaultMaxSockets"),
    maxFreeSockets: options.maxFreeSockets || 256,
    maxTotalSockets: options.maxTotalSockets ?? Infinity,
    scheduling: options.scheduling ?? "lifo", totalSocketCount: 0,
    freeSockets: {}, requests: {}, sockets: {},
  })
})
Agent.defaultMaxSockets = Infinity
Object.setPrototypeOf(Agent, EventEmitter)
Object.setPrototypeOf(Agent.prototype, EventEmitter.prototype)

Object.assign(Agent.prototype, /** @type {Record<string, Fn>} */ ({
  addRequest: refusedFunction("http.Agent.addRequest"),
  createConnection: refusedFunction("http.Agent.createConnection"),
  createSocket: refusedFunction("http.Agent.createSocket"),
  getName: ({ host, port, localAddress, family } = {}) =>
    `${host || "localhost"}:${port || ""}:${localAddress || ""}${family ? `:${family}` : ""}`,
  keepSocketAlive: () => false,
  removeSocket() {},
  reuseSocket() {},
  destroy() {},
}))

/** @type {any} */
export const SecureAgent = /** @type {Fn} */ (function (options) {
  if (!(this instanceof SecureAgent)) return new SecureAgent(options)
  Agent.call(this, { defaultPort: 443, protocol: "https:", ...options })
  this.maxCachedSessions = options?.maxCachedSessions ?? 100
  return this
})
Object.defineProperty(SecureAgent, "name", { value: "Agent" })
Object.setPrototypeOf(SecureAgent, Agent)
Object.setPrototypeOf(SecureAgent.prototype, Agent.prototype)

const defaults = { keepAlive: true, scheduling: "lifo", timeout: 5000 }

export const globalAgent = new Agent(defaults), secureGlobalAgent = new SecureAgent(defaults)
