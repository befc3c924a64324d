// MessageChannel. Both ports stay in their isolate: libraries use them to schedule work.
import { Event, EventTarget, managesHandler, MessageEvent, trusted } from "./events.js"
import { queueMicrotask } from "./timers.js"
import { structuredClone } from "./values.js"
import { expose, INTERNAL, internalOnly } from "./webidl.js"

export class MessagePort extends EventTarget {
  /** Null once either port is closed. @type {MessagePort | null} */
  #other = null
  /** What has come before the port was started. @type {unknown[] | null} */
  #early = []
  /** @type {((event: Event) => unknown) | null} */
  #handler = null
  #hear = (/** @type {Event} */ event) => this.#handler?.(event)

  /** @param {unknown} key @param {MessagePort} [other] */
  constructor(key, other = undefined) {
    internalOnly(key)
    super()
    managesHandler(this, "message")
    if (other) [this.#other, other.#other] = [other, this]
  }

  get onmessage() { return this.#handler }

  set onmessage(handler) {
    this.#handler = typeof handler === "function" ? handler : null
    if (this.#handler) this.addEventListener("message", this.#hear)
  }

  /**
   * As in workerd, a listener starts the port.
   * @param {Parameters<EventTarget["addEventListener"]>} args
   */
  addEventListener(...args) {
    super.addEventListener(...args)
    if (args[0] === "message") this.start()
  }

  start() {
    const early = this.#early
    this.#early = null
    for (const data of early ?? []) this.#receive(data)
  }

  /** @param {unknown} [data] @param {any} [options] */
  postMessage(data = undefined, options = undefined) {
    if ((options?.transfer ?? options)?.length) throw new Error("Transfer list is not supported")
    if (this.#other) this.#other.#receive(structuredClone(data))
  }

  close() {
    const other = this.#other
    if (!other) return
    this.#other = other.#other = null
    other.dispatchEvent(new Event("close"))
    this.dispatchEvent(new Event("close"))
  }

  /** @param {unknown} data */
  #receive(data) {
    if (this.#early) this.#early.push(data)
    else queueMicrotask(() => {
      const event = trusted(new MessageEvent("message"))
      this.dispatchEvent(Object.assign(event, { data, source: this }))
    })
  }
}

export class MessageChannel {
  #port1 = new MessagePort(INTERNAL)
  #port2 = new MessagePort(INTERNAL, this.#port1)

  get port1() { return this.#port1 }
  get port2() { return this.#port2 }
}

expose(MessageChannel, MessagePort)
