// The client's half of node:tls.
import { host, unsupported } from "../host.js"
import { nextTick } from "../process.js"
import { joinPEM } from "../tcp.js"
import { Buffer } from "./node-buffer.js"
import { nodeError } from "./node-errors.js"
import { Socket, dial, linkKey, readArguments } from "./node-net.js"

/** @typedef {import("./node-net.js").Link} Link */

class SecureContext {
  /** @param {any} [options] */
  constructor(options) {
    if (options?.pfx || options?.passphrase) {
      throw unsupported("An encrypted key for TLS", "give cert and key as plain PEM")
    }
    /** @type {[string, string, string]} */
    this.context = [joinPEM(options?.ca), joinPEM(options?.cert), joinPEM(options?.key)]
  }
}

class TLSSocket extends Socket {
  encrypted = true
  authorized = false
  /** @type {object} */
  _certificate = {}

  /** @param {unknown} [socket] @param {object} [options] */
  constructor(socket, options) {
    if (socket) throw unsupported("new TLSSocket(socket)", "use tls.connect({ socket })")
    super(options)
  }

  connect() { // that of Socket would send plain text
    throw unsupported("TLSSocket.connect", "use tls.connect")
  }

  getPeerCertificate() { return this._certificate }
}

/** @param {string} hostname @param {any} cert */
function checkServerIdentity(hostname, cert) {
  const name = `${hostname}`.toLowerCase().replace(/\.$/, "")
  const wanted = host.ipVersion(name) ? [`ip address:${name}`]
    : [`dns:${name}`, `dns:${name.replace(/^[^.]+(?=\.)/, "*")}`]
  const names = `${cert?.subjectaltname ?? ""}`
  if (names.toLowerCase().split(", ").some((given) => wanted.includes(given))) return undefined
  return nodeError(Error, "ERR_TLS_CERT_ALTNAME_INVALID", "Hostname/IP does not match " +
    `certificate's altnames: Host: ${hostname}. is not in the cert's altnames: ${names}`)
}

/** Moves the connection of a plain Socket to a secure one. @param {any} plain @param {any} to */
function takeOver(plain, to) {
  const from = /** @type {Link | undefined} */ (plain[linkKey]), connection = from?.connection
  if (!from || !connection) throw unsupported("TLS over anything but a Socket that has connected")
  connection.checkOwner()
  if (plain.writableLength > 0) from.flush()
  Object.assign(to[linkKey], { connection, hostname: from.hostname })
  Object.assign(from, { connection: undefined, open: false })
  for (const name of Object.keys(plain)) {
    if (/^(remote|local)[A-Z]/.test(name)) to[name] = plain[name]
  }
  to.connecting = true
  plain.setTimeout(0).once("close", () => to.destroy())
  to.once("close", () => plain.destroy())
}

/** @param {any[]} args */
function connect(...args) {
  const [options, listener] = readArguments(args)
  const { context } = options.secureContext ?? new SecureContext(options)
  const socket = /** @type {any} */ (new TLSSocket(undefined, options)), link = socket[linkKey]
  if (options.socket) takeOver(options.socket, socket)
  else dial(socket, options).then(() => socket.emit("connect"), () => {}) // the upgrade fails too
  const name = `${options.servername || options.host || link.hostname}`
  const verifies = options.rejectUnauthorized !== false, check = options.checkServerIdentity
  link.connection.secure(name, !verifies ? "none" : check ? "chain" : "full", context)
    .then((/** @type {[string, string, ArrayBuffer]} */ [CN, subjectaltname, der]) => {
      socket._certificate = { subject: { CN }, subjectaltname, raw: Buffer.from(der) }
      const error = verifies && check?.(name, socket._certificate)
      if (error) throw error
      socket.authorized = verifies
      nextTick(() => link.start("secureConnect", "secure"))
    }).catch((/** @type {unknown} */ error) => link.fail(error))
  if (listener) socket.once("secureConnect", listener)
  return options.timeout ? socket.setTimeout(options.timeout) : socket
}

/** @param {object} [options] */
const createSecureContext = (options) => new SecureContext(options)

export const tls = { SecureContext, TLSSocket, checkServerIdentity, connect, createSecureContext }
