// The signal of an incoming request, under the flag enable_request_signal.
import { AbortController } from "./abort.js"
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { report } from "./host.js"

/** The signals that subrequests ignore. @type {WeakMap<object, Client>} */
export const clientsBySignal = new WeakMap()

/** The sender of a request. Most handlers never read the signal, so it is made on demand. */
export class Client {
  /** @type {AbortController | undefined} */
  #controller

  #open() {
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      if (!flags.request_signal_passthrough) clientsBySignal.set(this.#controller.signal, this)
    }
    return this.#controller
  }

  get signal() {
    return this.#open().signal
  }

  disconnect() {
    try {
      this.#open().abort(new DOMException("The client has disconnected", "AbortError"))
    } catch (thrown) { // by a listener
      report(thrown)
    }
  }
}
