// The Server of node:http. It opens no socket: its port is only a name for cloudflare:node.
import { current } from "../host.js"
import { nextTick } from "../process.js"
import { checkType, nodeError } from "./node-errors.js"
import { EventEmitter } from "./node-events.js"
import { IncomingMessage } from "./node-http-request.js"
import { ServerResponse } from "./node-http-response.js"

/** @typedef {import("./node-errors.js").Fn} Fn */
/** @typedef {{ server: any, port: number, table?: Map<number, Listener> }} Listener */

export const optionsKey = Symbol("options")
const listenerKey = Symbol("listener")

/** The ports of the isolate. @type {Map<number, Listener>} */
const ports = new Map()

/**
 * The ports of each object, by its context. An object finds its own server first, and may take a
 * port that another object has. Otherwise a constructor that listens would fail, or serve the
 * wrong object, whenever two objects share an isolate or one is constructed again.
 * @type {WeakMap<object, Map<number, Listener>>}
 */
const objectPorts = new WeakMap()

/** @param {number} port */
export const findServer = (port) => (objectPorts.get(current)?.get(port) ?? ports.get(port))?.server

/** Returns the ports of the running object, or undefined outside one. */
function openObjectPorts() {
  if (current.number === 0 || current.waitUntil) return undefined
  if (!objectPorts.has(current)) objectPorts.set(current, new Map())
  return objectPorts.get(current)
}

const FIRST_FREE = 32768, FREE_COUNT = 32768
let freeTries = 0

function findFreePort() {
  for (let i = 0; i < FREE_COUNT; i++) {
    const port = FIRST_FREE + freeTries++ % FREE_COUNT
    if (findServer(port) === undefined) return port
  }
  throw nodeError(Error, "EADDRINUSE", "cannot listen: all ports are taken; close unused servers")
}

/** @param {any} where the first argument of listen */
function readPort(where) {
  const given = typeof where === "object" ? where?.port : where, port = Number(given)
  if (typeof given !== "number" && Number.isNaN(port)) return 0 // a path, a callback or nothing
  if (Number.isInteger(port) && port >= 0 && port <= 65535) return port
  throw nodeError(RangeError, "ERR_SOCKET_BAD_PORT",
    `options.port should be >= 0 and < 65536. Received ${given}.`)
}

/** @type {any} */
export const Server = /** @type {Fn} */ (function Server(options, listener) {
  if (!(this instanceof Server)) return Reflect.construct(Server, [options, listener])
  EventEmitter.call(this)
  if (typeof options === "function") [options, listener] = [{}, options]
  checkType(options ??= {}, "options", "object")
  this[optionsKey] = { highWaterMark: options.highWaterMark,
    IncomingMessage: options.IncomingMessage ?? IncomingMessage,
    ServerResponse: options.ServerResponse ?? ServerResponse }
  // These have no effect: the web port has the connections and their timeouts.
  Object.assign(this, { timeout: 0, keepAliveTimeout: 5000, maxHeadersCount: null,
    maxRequestsPerSocket: 0, headersTimeout: options.headersTimeout ?? 60_000,
    requestTimeout: options.requestTimeout ?? 300_000, listening: false })
  if (listener) EventEmitter.prototype.on.call(this, "request", listener)
  return this
})
Object.setPrototypeOf(Server, EventEmitter)
Object.setPrototypeOf(Server.prototype, EventEmitter.prototype)

Object.assign(Server.prototype, /** @type {Record<string | symbol, Fn>} */ ({
  listen(...args) {
    const wanted = readPort(args[0]), port = wanted || findFreePort()
    const table = openObjectPorts(), holder = ports.get(port)
    if (this.listening) {
      throw nodeError(Error, "ERR_SERVER_ALREADY_LISTEN",
        "Listen method has been called more than once without closing.")
    }
    if (table?.has(port) || holder && !(table && holder.table)) {
      throw nodeError(Error, "EADDRINUSE", `listen EADDRINUSE: address already in use :${port}`)
    }
    const listener = this[listenerKey] = { server: this, port, table }
    table?.set(port, listener)
    if (wanted || !table) ports.set(port, listener) // or each object would stay there forever
    this.listening = true
    if (typeof args.at(-1) === "function") this.once("listening", args.at(-1))
    nextTick(() => this.emit("listening"))
    return this
  },
  close(callback) {
    const listener = this[listenerKey]
    listener?.table?.delete(listener.port)
    if (listener && ports.get(listener.port) === listener) ports.delete(listener.port)
    this[listenerKey] = undefined
    this.listening = false
    if (typeof callback === "function") this.once("close", callback)
    nextTick(() => this.emit("close"))
    return this
  },
  [Symbol.asyncDispose]() {
    return new Promise((resolve) => { this.close(resolve) })
  },
  address() {
    const port = this[listenerKey]?.port
    return port === undefined ? null : { port, family: "IPv4", address: "127.0.0.1" }
  },
  setTimeout(ms) {
    if (typeof ms === "number") this.timeout = ms
    return this
  },
  getConnections(callback) {
    if (callback) nextTick(callback, null, 0)
    return this
  },
  closeAllConnections() {},
  closeIdleConnections() {},
  ref() { return this },
  unref() { return this },
}))
