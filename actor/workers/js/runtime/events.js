// Events and their targets. Targets form no tree, so nothing bubbles.
import { DOMException } from "./exception.js"
import { flags } from "./flags.js"
import { report } from "./host.js"
import { badArgument, constants, expose, isObject } from "./webidl.js"

/**
 * @typedef {{bubbles?: boolean, cancelable?: boolean, composed?: boolean}} Init
 * @typedef {((event: any) => unknown) | {handleEvent(event: any): unknown}} Callback
 * @typedef {{aborted: boolean, addEventListener: Function, removeEventListener: Function}} Signal
 * @typedef {{capture?: boolean, once?: boolean, passive?: boolean, signal?: Signal}} Options
 * @typedef {object} Listener
 * @property {Callback} callback
 * @property {object} key see keyOf
 * @property {number} number grows with each listener that is added
 * @property {boolean} once
 * @property {Signal} [signal]
 * @property {() => void} [onAbort] listens to signal
 * @typedef {Map<unknown, Listener>} Listeners those of one type by their keys, the oldest first
 */

// The bits of an event's state.
const BUBBLES = 1, CANCELABLE = 2, COMPOSED = 4, TRUSTED = 8, CANCELED = 16, DISPATCHING = 32
const STOPPED = 64, STOPPED_AT_ONCE = 128

/**
 * Marks an event as made by the runtime, and returns it.
 * @type {<T extends Event>(event: T) => T}
 */
export let trusted

/** @type {(event: Event, target: EventTarget, handler: unknown, list?: Listeners) => boolean} */
let dispatch

let lastNumber = 0

/** @type {WeakMap<object, object>} */
const captureKeys = new WeakMap()

/**
 * Returns the key of a listener. A callback may listen twice: with capture, and without.
 * @param {object} callback @param {unknown} capture
 */
function keyOf(callback, capture) {
  if (!capture) return callback
  if (!captureKeys.has(callback)) captureKeys.set(callback, {})
  return /** @type {object} */ (captureKeys.get(callback))
}

export class Event {
  #type
  #state = 0
  /** @type {EventTarget | null} */
  #target = null

  /**
   * @param {string} type
   * @param {Init | null} [init]
   */
  constructor(type, init = undefined) {
    if (arguments.length < 1) throw badArgument("Event", "", 1, "string")
    this.#type = `${type}`
    if (init) {
      this.#state = (init.bubbles ? BUBBLES : 0) | (init.cancelable ? CANCELABLE : 0) |
        (init.composed ? COMPOSED : 0)
    }
  }

  get type() { return this.#type }
  get bubbles() { return (this.#state & BUBBLES) !== 0 }
  get cancelable() { return (this.#state & CANCELABLE) !== 0 }
  get composed() { return (this.#state & COMPOSED) !== 0 }
  get isTrusted() { return (this.#state & TRUSTED) !== 0 }
  get defaultPrevented() { return (this.#state & CANCELED) !== 0 }
  get returnValue() { return (this.#state & CANCELED) === 0 }
  get eventPhase() { return this.#state & DISPATCHING ? 2 : 0 }
  get target() { return this.#target }
  get srcElement() { return this.#target }
  // workerd keeps it after the dispatch, so listeners can use it after an await.
  get currentTarget() { return this.#target ?? undefined }
  get timeStamp() { return 0 }
  get cancelBubble() { return (this.#state & STOPPED) !== 0 }

  set cancelBubble(stop) {
    if (stop) this.#state |= STOPPED
  }

  preventDefault() {
    if (this.#state & CANCELABLE) this.#state |= CANCELED
  }

  stopPropagation() {
    this.#state |= STOPPED
  }

  stopImmediatePropagation() {
    this.#state |= STOPPED | STOPPED_AT_ONCE
  }

  composedPath() {
    return this.#state & DISPATCHING ? [this.#target] : []
  }

  static {
    trusted = (event) => {
      event.#state |= TRUSTED
      return event
    }

    // As in workerd, an exception of a listener ends the dispatch and reaches its caller, and a
    // listener that returns true cancels the event.
    dispatch = (event, target, handler, list) => {
      if (event.#state & DISPATCHING) {
        throw new DOMException("The event is already being dispatched.", "InvalidStateError")
      }
      event.#state |= DISPATCHING
      event.#target = target
      try {
        if (typeof handler === "function" && invoke(handler, target, event) === true) {
          event.preventDefault()
        }
        // The iterator skips a listener that is removed meanwhile, but would reach a new one.
        const last = lastNumber
        for (const listener of list?.values() ?? []) {
          if (event.#state & STOPPED_AT_ONCE || listener.number > last) break
          if (listener.signal?.aborted) continue
          if (listener.once) remove(target, event.#type, listener)
          if (invoke(listener.callback, target, event) === true) event.preventDefault()
        }
      } finally {
        event.#state &= ~(DISPATCHING | STOPPED | STOPPED_AT_ONCE)
      }
      return (event.#state & CANCELED) === 0
    }
  }
}

/**
 * Calls a listener, and returns its result.
 * @param {any} callback @param {EventTarget} target @param {Event} event
 */
function invoke(callback, target, event) {
  try {
    return typeof callback === "function"
      ? callback.call(flags.set_event_target_this ? target : globalThis, event)
      : callback.handleEvent(event)
  } catch (thrown) {
    if (!flags.spec_compliant_dispatch_exceptions) throw thrown
    report(thrown)
  }
}

/** @type {(target: EventTarget, type: string, listener: Listener) => void} */
let remove

/**
 * Keeps dispatchEvent from calling the target's property on + type. It is for a class whose setter
 * adds that handler as a listener, which would otherwise run twice.
 * @type {(target: EventTarget, type: string) => void}
 */
export let managesHandler

/** As in workerd, every target has on-properties: onping hears "ping" before the listeners do. */
export class EventTarget {
  /** @type {Map<string, Listeners> | undefined} */
  #listeners
  /** @type {string | undefined} */
  #managed

  /**
   * @param {string} type
   * @param {Callback | null} callback
   * @param {Options | boolean | null} [options]
   */
  addEventListener(type, callback, options = undefined) {
    type = `${type}`
    const { capture, once, signal } = isObject(options)
      ? /** @type {Options} */ (options)
      : { capture: options, once: false, signal: undefined }
    if (signal !== undefined && !(signal instanceof EventTarget)) {
      throw badArgument("EventTarget", "addEventListener", 3, "AddEventListenerOptions")
    }
    if (callback == null || signal?.aborted) return
    if (!isObject(callback)) {
      throw badArgument("EventTarget", "addEventListener", 2, "function or HandlerObject")
    }

    const key = keyOf(callback, capture)
    let list = (this.#listeners ??= new Map()).get(type)
    if (list?.has(key)) return
    if (!list) this.#listeners.set(type, list = new Map())
    /** @type {Listener} */
    const listener = { callback, key, number: ++lastNumber, once: !!once, signal }
    list.set(key, listener)
    signal?.addEventListener("abort", listener.onAbort = () => remove(this, type, listener))
  }

  /**
   * @param {string} type
   * @param {Callback | null} callback
   * @param {Options | boolean | null} [options]
   */
  removeEventListener(type, callback, options = undefined) {
    type = `${type}`
    const capture = isObject(options) ? options.capture : options
    if (!isObject(callback)) return
    const listener = this.#listeners?.get(type)?.get(keyOf(callback, capture))
    if (listener) remove(this, type, listener)
  }

  /** @param {Event} event */
  dispatchEvent(event) {
    if (!(event instanceof Event)) throw badArgument("EventTarget", "dispatchEvent", 1, "Event")
    const type = event.type
    const handler = type === this.#managed ? null : /** @type {any} */ (this)["on" + type]
    return dispatch(event, this, handler, this.#listeners?.get(type))
  }

  static {
    remove = (target, type, listener) => {
      listener.signal?.removeEventListener("abort", listener.onAbort)
      const list = target.#listeners?.get(type)
      if (list?.get(listener.key) === listener) list.delete(listener.key)
      if (list?.size === 0) target.#listeners?.delete(type)
    }
    managesHandler = (target, type) => {
      target.#managed = type
    }
  }
}

export class CustomEvent extends Event {
  #detail

  /**
   * @param {string} type
   * @param {Init & {detail?: unknown} | null} [init]
   */
  constructor(type, init = undefined) {
    super(type, init)
    this.#detail = init?.detail
  }

  get detail() { return this.#detail }
}

/** As in workerd, this class and the next have their data as properties of the instance. */
export class MessageEvent extends Event {
  /**
   * @param {string} type
   * @param {Init & {data?: any, origin?: string, lastEventId?: string} | null} [init]
   */
  constructor(type, init = undefined) {
    super(type, init)
    /** @type {unknown[]} */
    this.ports = []
    this.source = null
    this.lastEventId = `${init?.lastEventId ?? ""}`
    this.origin = `${init?.origin ?? ""}`
    this.data = init?.data ?? null
  }
}

export class CloseEvent extends Event {
  /**
   * @param {string} type
   * @param {Init & {code?: number, reason?: string, wasClean?: boolean} | null} [init]
   */
  constructor(type, init = undefined) {
    super(type, init)
    this.wasClean = !!init?.wasClean
    this.reason = `${init?.reason ?? ""}`
    this.code = (init?.code ?? 0) & 0xffff
  }
}

export class ErrorEvent extends Event {
  #filename
  #message
  #lineno
  #colno
  #error

  /**
   * @param {string} type
   * @param {Init & {filename?: string, message?: string, lineno?: number, colno?: number,
   *   error?: unknown} | null} [init]
   */
  constructor(type, init = undefined) {
    super(type, init)
    this.#filename = `${init?.filename ?? ""}`
    this.#message = `${init?.message ?? ""}`
    this.#lineno = (init?.lineno ?? 0) >>> 0
    this.#colno = (init?.colno ?? 0) >>> 0
    this.#error = init?.error
  }

  get filename() { return this.#filename }
  get message() { return this.#message }
  get lineno() { return this.#lineno }
  get colno() { return this.#colno }
  get error() { return this.#error }
}

expose(Event, EventTarget, CustomEvent, MessageEvent, CloseEvent, ErrorEvent)
constants(Event, { NONE: 0, CAPTURING_PHASE: 1, AT_TARGET: 2, BUBBLING_PHASE: 3 })
