// The modules such as node:_http_agent, which have parts of node:http.
import { invalidCharacter } from "./node-http-headers.js"
import { http } from "./node-http-modules.js"

const { Agent, ClientRequest, IncomingMessage, METHODS, OutgoingMessage, STATUS_CODES, Server,
  ServerResponse, globalAgent, validateHeaderName, validateHeaderValue } = http

export const _http_agent = { Agent, globalAgent }
export const _http_client = { ClientRequest }
export const _http_incoming = { IncomingMessage }
export const _http_outgoing = { OutgoingMessage, validateHeaderName, validateHeaderValue }
export const _http_server = { STATUS_CODES, Server, ServerResponse }

export const _http_common = {
  CRLF: "\r\n",
  methods: METHODS,
  _checkInvalidHeaderChar: (/** @type {string} */ text) => invalidCharacter.test(text),
  _checkIsHttpToken: (/** @type {string} */ text) => /^[\w!#$%&'*+.^`|~-]+$/.test(text),
}
