// The producer's side of a queue: see actor/workers/stores/queue. This module loads at its first
// use.
import { flags } from "./flags.js"
import { host } from "./host.js"
import { pack } from "./values.js"
import { badArgument, expose, isObject, wellFormed } from "./webidl.js"

/** @typedef {import("./store.js").Store} Store */

/** @param {{count: number, bytes: number, oldest: number}} backlog */
export const describeBacklog = ({ count, bytes, oldest }) => ({
  backlogCount: count,
  backlogBytes: bytes,
  oldestMessageTimestamp: oldest ? new Date(oldest) : undefined,
})

/**
 * Returns the whole seconds of an option delaySeconds. The queue checks their range.
 * @param {any} options
 * @param {number} fallback
 */
export const readDelay = (options, fallback) => options?.delaySeconds === undefined
  ? fallback
  : Math.max(-1e9, Math.min(Number(options.delaySeconds), 1e9)) | 0

/**
 * @param {any} body
 * @param {unknown} contentType
 */
function encodeBody(body, contentType = flags.queues_json_messages ? "json" : "v8") {
  if (body === undefined) throw new TypeError("Message body cannot be undefined")
  const type = `${contentType}`.toLowerCase()
  const refuse = (/** @type {string} */ want) => new TypeError(
    `Content Type "${type}" requires a value of type ${want}, but received: ${typeof body}`)
  switch (type) {
    case "json": {
      const text = JSON.stringify(body)
      if (text === undefined) throw refuse("JSON")
      return { type, text }
    }
    case "text":
      if (typeof body !== "string") throw refuse("string")
      return { type, text: wellFormed(body) }
    case "bytes":
      if (!ArrayBuffer.isView(body)) throw refuse("ArrayBufferView")
      return { type, data: new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice() }
    case "v8":
      return { type, data: new Uint8Array(host.encodeMessage(pack(body))) }
  }
  throw new TypeError(`Unsupported queue message content type: ${contentType}`)
}

/**
 * @param {unknown} body
 * @param {any} options
 * @param {number} delay unless the options have one
 */
const encodeMessage = (body, options, delay) =>
  ({ ...encodeBody(body, options?.contentType), delay: readDelay(options, delay) })

class WorkerQueue {
  #store
  #delay

  /** @param {Store} store @param {number} delay */
  constructor(store, delay) {
    this.#store = store
    this.#delay = delay
  }

  /** @param {unknown} body @param {any} [options] */
  async send(body, options = undefined) {
    if (!isObject(options ?? {})) throw badArgument("WorkerQueue", "send", 2, "SendOptions")
    return this.#write([encodeMessage(body, options, this.#delay)])
  }

  /** @param {Iterable<any>} batch @param {any} [options] */
  async sendBatch(batch, options = undefined) {
    if (!isObject(batch) || !batch[Symbol.iterator]) {
      throw badArgument("WorkerQueue", "sendBatch", 1, "Sequence")
    }
    if (!isObject(options ?? {})) {
      throw badArgument("WorkerQueue", "sendBatch", 2, "SendBatchOptions")
    }
    const delay = readDelay(options, this.#delay)
    const messages = Array.from(batch, (item) => encodeMessage(item?.body, item, delay))
    if (messages.length === 0) throw new TypeError("sendBatch() requires at least one message")
    return this.#write(messages)
  }

  async metrics() {
    return describeBacklog(await this.#store.read("Measure", undefined))
  }

  /** @param {object[]} messages */
  async #write(messages) {
    return { metadata: { metrics: describeBacklog(await this.#store.write("Send", messages)) } }
  }
}
expose(WorkerQueue)

/**
 * @param {Store} store
 * @param {{delivery_delay?: number}} props
 */
export function bind(store, props) {
  return new WorkerQueue(store, props.delivery_delay ?? 0)
}
