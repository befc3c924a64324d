import { Event, EventTarget, managesHandler, trusted } from "./events.js"
import { DOMException } from "./exception.js"
import { host } from "./host.js"
import { setTimeout } from "./timers.js"
import { INTERNAL, badArgument, expose, internalOnly } from "./webidl.js"

/**
 * Aborts a signal, unless it is aborted already.
 * @type {(signal: AbortSignal, reason?: unknown) => void}
 */
let abort

/**
 * Calls fn when a signal is aborted, before the listeners, which could throw or stop the event. It
 * returns a function that takes fn back.
 * @type {(signal: AbortSignal, fn: (reason: unknown) => void) => () => void}
 */
export let onAbort

export class AbortSignal extends EventTarget {
  /** @type {unknown} undefined until the signal is aborted */
  #reason
  /** @type {Set<(reason: unknown) => void> | undefined} */
  #waiting
  /** @type {Set<AbortSignal> | undefined} the signals of any that follow this one */
  #followers
  /** @type {Set<AbortSignal> | undefined} those that this one follows; they follow none */
  #sources
  /** @type {Function | null} */
  #handler = null
  /** @type {((event: Event) => unknown) | undefined} the listener that calls #handler */
  #listener

  /** @param {unknown} [key] */
  constructor(key = undefined) {
    internalOnly(key)
    super()
    managesHandler(this, "abort")
  }

  get aborted() { return this.#reason !== undefined }
  get reason() { return this.#reason }
  get onabort() { return this.#handler }

  set onabort(handler) {
    this.#handler = typeof handler === "function" ? handler : null
    this.#listener ??= (event) => this.#handler?.call(this, event)
    if (this.#handler) this.addEventListener("abort", this.#listener)
    else this.removeEventListener("abort", this.#listener)
  }

  throwIfAborted() {
    if (this.#reason !== undefined) throw this.#reason
  }

  /** @param {unknown} [reason] */
  static abort(reason = undefined) {
    const signal = new AbortSignal(INTERNAL)
    abort(signal, reason)
    return signal
  }

  /** @param {number} milliseconds */
  static timeout(milliseconds) {
    const signal = new AbortSignal(INTERNAL)
    const timer = setTimeout(() => {
      abort(signal, new DOMException("The operation was aborted due to timeout", "TimeoutError"))
    }, milliseconds)
    // Nobody can clear this timer. It would prevent an eviction long after its operation has ended.
    host.weakenTimer(timer)
    return signal
  }

  /** @param {Iterable<AbortSignal>} signals */
  static any(signals) {
    const all = [...signals]
    if (!all.every((signal) => signal instanceof AbortSignal)) {
      throw badArgument("AbortSignal", "any", 1, "Array")
    }
    const follower = new AbortSignal(INTERNAL)
    follower.#reason = all.find((signal) => signal.aborted)?.reason
    if (follower.aborted) return follower
    follower.#sources = new Set(all.flatMap((signal) => [...signal.#sources ?? [signal]]))
    for (const source of follower.#sources) (source.#followers ??= new Set()).add(follower)
    return follower
  }

  static {
    abort = (first, reason) => {
      if (first.#reason !== undefined) return
      if (reason === undefined) reason = new DOMException("The operation was aborted", "AbortError")
      // All are aborted before the first listener runs.
      const all = [first, ...first.#followers ?? []]
      for (const signal of all) {
        signal.#reason = reason
        for (const source of signal.#sources ?? []) source.#followers?.delete(signal)
        signal.#sources = undefined
      }
      // A listener that throws must not keep a follower from ending its fetch or pipe.
      const thrown = []
      for (const signal of all) {
        try {
          for (const fn of signal.#waiting ?? []) fn(reason)
          signal.#waiting = undefined
          signal.dispatchEvent(trusted(new Event("abort")))
        } catch (error) {
          thrown.push(error)
        }
      }
      if (thrown.length > 0) throw thrown[0]
    }

    onAbort = (signal, fn) => {
      const waiting = signal.#waiting ??= new Set()
      waiting.add(fn)
      return () => void waiting.delete(fn)
    }
  }
}

export class AbortController {
  #signal = new AbortSignal(INTERNAL)

  get signal() { return this.#signal }

  /** @param {unknown} [reason] */
  abort(reason = undefined) {
    abort(this.#signal, reason)
  }
}

expose(AbortSignal, AbortController)
