// node:http2. Libraries read its constants and test for its classes, also if they use HTTP/1.
import { STATUS_CODES } from "./node-http-constants.js"

/** @type {Record<string, string | number>} */
const constants = {}

/** @param {string} text */
const toName = (text) => text.replace(":", "").replace(/\W/g, "_").toUpperCase()

for (const name of (":authority :method :path :protocol :scheme :status accept accept-encoding " +
  "accept-language authorization cache-control connection content-disposition content-encoding " +
  "content-length content-type cookie date etag host keep-alive last-modified location " +
  "proxy-connection range set-cookie te transfer-encoding upgrade user-agent vary").split(" ")) {
  constants[`HTTP2_HEADER_${toName(name)}`] = name
}

for (const name of "CONNECT DELETE GET HEAD OPTIONS PATCH POST PUT TRACE".split(" ")) {
  constants[`HTTP2_METHOD_${name}`] = name
}

for (const [status, reason] of Object.entries(STATUS_CODES)) {
  constants[`HTTP_STATUS_${toName(reason)}`] = Number(status)
}

const errors = ("NO_ERROR PROTOCOL_ERROR INTERNAL_ERROR FLOW_CONTROL_ERROR SETTINGS_TIMEOUT " +
  "STREAM_CLOSED FRAME_SIZE_ERROR REFUSED_STREAM CANCEL COMPRESSION_ERROR CONNECT_ERROR " +
  "ENHANCE_YOUR_CALM INADEQUATE_SECURITY HTTP_1_1_REQUIRED").split(" ")
for (const [code, name] of errors.entries()) constants[`NGHTTP2_${name}`] = code

export const http2 = { constants, sensitiveHeaders: Symbol("sensitiveHeaders") }
