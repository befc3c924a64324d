// A TCP connection, below cloudflare:sockets and node:net. tcp.go is its other half.
import { begin, current, expect, host, nextNumber } from "./host.js"
import { defer, ignore } from "./streams-promise.js"

/** The most that crosses in one write. */
const PIECE = 256 << 10

/** A failure that Go has reported. Its code is that of Node, or "" for a refusal. */
export class TCPError extends Error {
  /** @param {string} code @param {string} message */
  constructor(code, message) {
    super(message)
    this.code = code
  }
}

/** @param {any} result @returns {any} */
function unwrap(result) {
  if (result === false) {
    throw new TCPError("", "cannot use the socket: its event has ended, or its object has moved")
  }
  if (!result[0]) throw new TCPError(result[1], result[2])
  return result[1]
}

/** Joins the texts of an option such as ca. @param {any} given @returns {string} */
export const joinPEM = (given) => [given ?? []].flat()
  .map((pem) => typeof pem === "string" ? pem : new TextDecoder().decode(pem)).join("\n")

/** Its methods take effect in the order of their calls. After a failure, all of them fail. */
export class Connection {
  #inlet = nextNumber()
  #owner = current.number
  #closed = false
  /** The last operation that sends. @type {Promise<unknown>} */
  #last
  /** The last dial or upgrade. @type {Promise<unknown>} */
  #ready

  /**
   * It throws where fetch is not allowed.
   * @param {string} hostname
   * @param {number} port
   */
  constructor(hostname, port) {
    const operation = nextNumber(), first = defer()
    host.dialTCP(operation, this.#inlet, hostname, port)
    expect(operation, first)
    /** The remote and the local address. @type {Promise<[string, string]>} */
    this.opened = this.#finish(first.promise,
      () => begin(host.dialTCP, this.#inlet, hostname, port))
    this.#last = this.#ready = this.opened
    this.opened.catch(ignore)
  }

  /**
   * Tries once more if the gate has stayed shut: see sendTCP.
   * @param {Promise<any>} first
   * @param {() => Promise<any>} again
   */
  async #finish(first, again) {
    try {
      return unwrap(await first || (!this.#closed && await again()))
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** @param {() => Promise<any>} start */
  #send(start) {
    return this.#last = this.#last.then(() => this.#finish(start(), start))
  }

  /** Throws in another request or object, whose data would pass the wrong output gate. */
  checkOwner() {
    if (current.number === this.#owner) return
    throw new Error("Cannot perform I/O on behalf of a different request. A socket belongs to " +
      "the request or object that has opened it; open one for each request.")
  }

  /** @param {Uint8Array} bytes must not change until the promise is settled */
  write(bytes) {
    for (let at = 0; at < bytes.length; at += PIECE) {
      this.#send(() => begin(host.writeTCP, this.#inlet, bytes.subarray(at, at + PIECE)))
    }
    return this.#last
  }

  /** Ends the sending half. */
  end() {
    return this.#send(() => begin(host.writeTCP, this.#inlet, null))
  }

  /**
   * Upgrades to TLS. A read that waits then fails.
   * @param {string} name
   * @param {"full" | "chain" | "none"} verify
   * @param {[roots: string, cert: string, key: string]} pems
   * @returns {Promise<[commonName: string, altNames: string, der: ArrayBuffer]>}
   */
  secure(name, verify, pems) {
    return this.#ready = this.#send(() => begin(host.secureTCP, this.#inlet, name, verify, pems))
  }

  /** Returns null at the end. Call it once at a time. @returns {Promise<ArrayBuffer | null>} */
  async read() {
    await this.#ready
    return unwrap(await begin(host.readTCP, this.#inlet))
  }

  /** Closes at once, and drops what is not sent. */
  close() {
    this.#closed = true
    try {
      host.closeInlet(this.#inlet)
    } catch {
      // The instance has ended, and the connection with it.
    }
  }
}
