// The modules about threads, processes and terminals. They say that there is one thread, and no
// terminal.
import { MessageChannel, MessagePort } from "../channel.js"
import { EventEmitter } from "./node-events.js"

export const cluster = Object.assign(new EventEmitter(), {
  SCHED_NONE: 1, SCHED_RR: 2, schedulingPolicy: 2, settings: {}, worker: undefined, workers: {},
  isMaster: true, isPrimary: true, isWorker: false,
})

export const domain = { active: null }

export const tty = { isatty: () => false }

const environment = new Map(), untransferable = new WeakSet()

export const worker_threads = {
  MessageChannel, MessagePort,
  SHARE_ENV: Symbol.for("nodejs.worker_threads.SHARE_ENV"),
  isInternalThread: false, isMainThread: true, threadId: 0,
  parentPort: null, resourceLimits: {}, workerData: null,
  getEnvironmentData: (/** @type {unknown} */ key) => environment.get(key),
  /** @param {unknown} key @param {unknown} value */
  setEnvironmentData(key, value) {
    if (value === undefined) environment.delete(key)
    else environment.set(key, value)
  },
  // Libraries mark their objects for a transfer to another thread, which never happens.
  markAsUncloneable() {},
  markAsUntransferable(/** @type {any} */ value) {
    if (Object(value) === value) untransferable.add(value)
  },
  isMarkedAsUntransferable: (/** @type {any} */ value) => untransferable.has(value),
}
