// Runs the handlers scheduled and queue: see worker_event.go. This module loads at its first use.
import { openEntrypoint } from "./entrypoint.js"
import { env } from "./env.js"
import { host, report } from "./host.js"
import { describeBacklog, readDelay } from "./queue.js"
import { unpack } from "./values.js"
import { expose } from "./webidl.js"

/** @typedef {import("./host.js").Context} Context */
/** @typedef {import("./border.js").Delivery} Delivery */

class ScheduledController {
  #context

  /** @param {Context} context @param {string} cron @param {number} time */
  constructor(context, cron, time) {
    this.#context = context.number
    this.scheduledTime = time
    this.cron = cron
  }

  noRetry() {
    host.declineRetry(this.#context)
  }
}

/** @param {string} type @param {string} text @param {ArrayBuffer} data */
function decodeBody(type, text, data) {
  if (type === "json") return JSON.parse(text)
  if (type === "v8") return unpack(host.decodeMessage(data))
  return type === "text" ? text : data
}

class QueueMessage {
  #context
  #index

  /** @param {Context} context @param {number} index @param {Delivery} delivery */
  constructor(context, index, [id, sent, attempts, type, text, data]) {
    this.#context = context.number
    this.#index = index
    this.id = id
    this.timestamp = new Date(sent)
    this.body = decodeBody(type, text, data ?? new ArrayBuffer(0))
    this.attempts = attempts
  }

  ack() {
    host.decideMessage(this.#context, this.#index, false, 0)
  }

  /** @param {{delaySeconds?: number}} [options] */
  retry(options = undefined) {
    host.decideMessage(this.#context, this.#index, true, readDelay(options, -1))
  }
}

class QueueController {
  /** The handler may change the list messages. */
  #all

  /** @param {string} queue @param {QueueMessage[]} messages @param {object} metrics */
  constructor(queue, messages, metrics) {
    this.#all = [...messages]
    this.messages = messages
    this.queue = queue
    this.metadata = { metrics }
  }

  ackAll() {
    for (const message of this.#all) message.ack()
  }

  /** @param {{delaySeconds?: number}} [options] */
  retryAll(options = undefined) {
    for (const message of this.#all) message.retry(options)
  }
}
expose(ScheduledController, QueueMessage, QueueController)

/**
 * Waits for a handler and all its promises of waitUntil, and then throws the first failure.
 * @param {Context} context
 * @param {any} ctx
 * @param {string} name
 * @param {object} controller
 * @param {(error: unknown) => boolean} [excuse] returns true for a failure that is only logged
 */
export async function runHandler(context, ctx, name, controller, excuse = undefined) {
  const waiting = new Set()
  /** @type {unknown[]} */
  const failures = []
  /** @param {unknown} error */
  const fail = (error) =>
    excuse?.(error) || failures.length > 0 ? report(error) : failures.push(error)
  context.waitUntil = (promise) => {
    /** @type {Promise<unknown>} */
    const settled = Promise.resolve(promise).catch(fail).then(() => waiting.delete(settled))
    waiting.add(settled)
  }
  try {
    const main = openEntrypoint(["default", ""], ctx)
    if (typeof main[name] !== "function") {
      throw new Error(`Handler does not export a ${name}() function.`)
    }
    await main[name](controller, env, ctx)
  } catch (error) {
    fail(error)
  }
  while (waiting.size > 0) await Promise.all(waiting)
  if (failures.length > 0) throw failures[0]
}

/** @param {Context} context @param {object} ctx @param {string} cron @param {number} time */
export const runScheduled = (context, ctx, cron, time) =>
  runHandler(context, ctx, "scheduled", new ScheduledController(context, cron, time))

/**
 * @param {Context} context
 * @param {object} ctx
 * @param {string} queue
 * @param {Delivery[]} deliveries
 * @param {Parameters<typeof describeBacklog>[0]} backlog
 */
export function runQueue(context, ctx, queue, deliveries, backlog) {
  const messages = deliveries.map((delivery, i) => new QueueMessage(context, i, delivery))
  const batch = new QueueController(queue, messages, describeBacklog(backlog))
  return runHandler(context, ctx, "queue", batch)
}
