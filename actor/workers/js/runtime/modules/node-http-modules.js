// node:http and node:https.
import { CloseEvent, MessageEvent } from "../events.js"
import { WebSocket } from "../websocket.js"
import { Agent, globalAgent, SecureAgent, secureGlobalAgent } from "./node-http-agent.js"
import { ClientRequest, readArguments } from "./node-http-client.js"
import { METHODS, STATUS_CODES } from "./node-http-constants.js"
import { validateHeaderName, validateHeaderValue } from "./node-http-headers.js"
import { IncomingMessage, inheritReadable } from "./node-http-request.js"
import { inheritWritable, OutgoingMessage, ServerResponse } from "./node-http-response.js"
import { Server } from "./node-http-server.js"
import { Readable, Writable } from "./node-stream.js"

inheritReadable(Readable)
inheritWritable(Writable)

/**
 * Returns what both modules have. Their servers are alike, because the web port provides TLS.
 * @param {unknown} agent
 */
function makeModule(agent) {
  /** @param {unknown[]} args */
  function request(...args) {
    const [options, listener] = readArguments(args)
    return new ClientRequest({ _defaultAgent: module.globalAgent, ...options }, listener)
  }

  /** @type {Record<string, any>} */
  const module = {
    Server, request, globalAgent: agent,
    createServer: (/** @type {unknown[]} */ ...args) => new Server(...args),
    get: (/** @type {unknown[]} */ ...args) => request(...args).end(),
  }
  return module
}

export const http = Object.assign(makeModule(globalAgent), {
  Agent, ClientRequest, CloseEvent, IncomingMessage, METHODS, MessageEvent, OutgoingMessage,
  STATUS_CODES, ServerResponse, WebSocket, maxHeaderSize: 16384, validateHeaderName,
  validateHeaderValue,
})

export const https = Object.assign(makeModule(secureGlobalAgent), { Agent: SecureAgent })
