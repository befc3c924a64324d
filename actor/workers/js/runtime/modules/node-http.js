// The runtime's share of node:http in a stored bundle whose shim calls completeHTTP. Other
// bundles get node-http-modules.js.
import { EventEmitter } from "./node-events.js"
import { METHODS, STATUS_CODES } from "./node-http-constants.js"
import { validateHeaderName, validateHeaderValue } from "./node-http-headers.js"
import { IncomingMessage, inheritReadable } from "./node-http-request.js"
import { inheritWritable, OutgoingMessage, ServerResponse } from "./node-http-response.js"
import { Server } from "./node-http-server.js"
import { refusedFunction } from "./refused.js"

/** Libraries make agents while they load, even if they then use fetch. */
class Agent extends EventEmitter {
  constructor(options = {}) {
    super()
    this.options = options
  }

  destroy() {}
}

/**
 * Returns the module.
 * @param {object} unenv its node:http, or an empty object
 * @param {any} [streams] node:stream, if the project has the package readable-stream
 */
export function completeHTTP(unenv, streams) {
  if (streams) {
    inheritReadable(streams.Readable)
    inheritWritable(streams.Writable)
  }
  const refused = ["ClientRequest", "_connectionListener", "get", "request",
    "setMaxIdleHTTPParsers"].map((name) => [name, refusedFunction(`http.${name}`)])
  return {
    Agent, CloseEvent, MessageEvent, WebSocket, globalAgent: new Agent(), maxHeaderSize: 16384,
    ...unenv, ...Object.fromEntries(refused),
    IncomingMessage, METHODS, OutgoingMessage, STATUS_CODES, Server, ServerResponse,
    validateHeaderName, validateHeaderValue,
    createServer: (/** @type {unknown[]} */ ...args) => new Server(...args),
  }
}
