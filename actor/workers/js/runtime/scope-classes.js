// Classes that libraries test values against. As in workerd, a module never gets an instance, and
// cannot make one. A service worker's bundle replaces the events with classes of its own.
import { Event, EventTarget } from "./events.js"
import { expose } from "./webidl.js"

/**
 * In workerd, `self instanceof WorkerGlobalScope` is false. Where it is true, libraries assume a
 * browser's worker, and use postMessage or importScripts.
 */
export class WorkerGlobalScope extends EventTarget {
  constructor() {
    super()
    throw new TypeError("Illegal constructor")
  }
}

export class ExtendableEvent extends Event {
  constructor() {
    super("")
    throw new TypeError("Illegal constructor")
  }

  waitUntil() {}
}

export class FetchEvent extends ExtendableEvent {
  respondWith() {}
  passThroughOnException() {}
}

export class ScheduledEvent extends ExtendableEvent {
  noRetry() {}
}

expose(WorkerGlobalScope, ExtendableEvent, FetchEvent, ScheduledEvent)
