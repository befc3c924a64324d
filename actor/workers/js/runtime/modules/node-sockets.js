// node:net and node:tls, around their clients.
import { isIP, isIPv4, isIPv6 } from "./node-internal-overrides.js"
import { net as plain } from "./node-net.js"
import { tls as secure } from "./node-tls.js"

// A socket always tries both families, so these settings are only kept.
let selectsFamily = false, attemptTimeout = 500

export const net = {
  isIP, isIPv4, isIPv6,
  getDefaultAutoSelectFamily: () => selectsFamily,
  getDefaultAutoSelectFamilyAttemptTimeout: () => attemptTimeout,
  setDefaultAutoSelectFamily(/** @type {boolean} */ value) { selectsFamily = value },
  setDefaultAutoSelectFamilyAttemptTimeout(/** @type {number} */ ms) { attemptTimeout = ms },
  ...plain,
}

export const tls = {
  CLIENT_RENEG_LIMIT: 3, CLIENT_RENEG_WINDOW: 600, DEFAULT_CIPHERS: "", DEFAULT_ECDH_CURVE: "auto",
  DEFAULT_MAX_VERSION: "TLSv1.3", DEFAULT_MIN_VERSION: "TLSv1.2", rootCertificates: [],
  ...secure,
}

const { SecureContext, TLSSocket, connect, createSecureContext } = secure

export const _tls_common = { SecureContext, createSecureContext }
export const _tls_wrap = { TLSSocket, connect }
