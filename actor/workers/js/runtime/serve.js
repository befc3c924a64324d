// Runs the fetch of the Worker and of objects, and sends their responses.
import { chunkBytes, lengthOf, sourceOf } from "./body.js"
import { env, exported, findExports } from "./env.js"
import { upgrades } from "./fetch-exchange.js"
import { flags } from "./flags.js"
import { describeWithCauses, handlers, host, nextNumber, Pending, report } from "./host.js"
import { Inlet } from "./inlet.js"
import { load } from "./lazy.js"
import { headerLines, incomingRequest } from "./request.js"
import { Client } from "./request-signal.js"
import { responseHead } from "./response.js"
import { packThrown } from "./values.js"
import { wellFormed } from "./webidl.js"

/** @typedef {import("./host.js").Context} Context */

const ignore = () => {}

/** The client of each response that streams, by its reader. @type {WeakMap<object, Client>} */
const clients = new WeakMap()

/**
 * Returns a handler's result as it crosses: see answer in fetch_head.go.
 * @param {Context} context
 * @param {any} response
 * @param {string} method of the request
 * @param {Client | undefined} client
 * @returns {import("./border.js").Answer}
 */
function packResponse(context, response, method, client) {
  const head = responseHead(response)
  if (head === undefined) {
    throw new TypeError("Incorrect type for Promise: the Promise did not resolve to 'Response'.")
  }
  if (head.status === 0) {
    throw new TypeError(
      "Return value from serve handler must not be an error response (like Response.error())")
  }
  const socket = head.webSocket ? upgrades.pack(context, head.webSocket) : null
  const source = sourceOf(response)
  /** @type {any} */
  let body = source?.take() ?? null, stream = null, length = -1
  if (source?.whole === null) {
    if (method === "HEAD") body.cancel().catch(ignore)
    else (context.readers ??= new Map()).set(stream = nextNumber(), body.getReader())
    if (client && stream !== null) clients.set(context.readers?.get(stream), client)
    length = lengthOf(body)
    body = null
  } else if (typeof body === "object" && body instanceof Inlet) {
    length = body.length
    if (method === "HEAD") body.close()
    body = method === "HEAD" ? null : body.pass()
    if (typeof body === "number") stream = nextNumber()
  }
  /** @type {import("./border.js").Answer} */
  const answer = [head.status, head.statusText, headerLines(head), body, stream, !!head.encoded,
    socket, context.number]
  if (stream !== null) answer.push(length)
  return answer
}

/**
 * @param {Context} context
 * @param {any} result of a fetch handler
 * @param {string} method
 * @param {Client | undefined} client
 */
const respond = (context, result, method, client) => typeof result?.then === "function"
  ? new Pending(result, (response) => packResponse(context, response, method, client))
  : packResponse(context, result, method, client)

/**
 * Copies a stream to its pipe until that is full: see fetch_pipe.go.
 * @param {Map<number, any>} readers
 * @param {number} number
 */
async function pump(readers, number) {
  const reader = readers.get(number)
  try {
    for (let next; !(next = await reader.read()).done;) {
      const chunk = typeof next.value === "string" ? wellFormed(next.value) : chunkBytes(next.value)
      if (!host.writePipe(number, chunk)) return
    }
    host.endPipe(number)
  } catch (error) {
    host.endPipe(number, packThrown(error), ...describeWithCauses(error))
    reader.cancel(error).catch(ignore)
  }
  readers.delete(number)
}

handlers.pump = ({ readers }, number, resumes) => {
  if (!readers?.has(number)) return
  if (resumes) {
    pump(readers, number)
  } else {
    clients.get(readers.get(number))?.disconnect()
    readers.get(number).cancel(new Error("Network connection lost.")).catch(ignore)
    readers.delete(number)
  }
}

/** @param {any} self */
function checkHandler(self) {
  if (typeof self?.fetch !== "function") {
    throw new Error("Handler does not export a fetch() function.")
  }
}

handlers.fetch = (context, method, url, lines, body, cf) => {
  checkHandler(context.self)
  const client = flags.enable_request_signal && new Client()
  const request = incomingRequest(method, url, lines, body, cf, client)
  return respond(context, context.self.fetch(request), method, client)
}

class ExecutionContext {
  #context

  /** @param {Context} context */
  constructor(context) {
    this.#context = context
    this.props = {}
  }

  /** @param {any} promise */
  waitUntil(promise) {
    this.#context.waitUntil?.(promise, true)
  }

  /** There is no origin server to pass a request to. */
  passThroughOnException() {}

  get exports() {
    return findExports()
  }

  get tracing() {
    return load("./spans.js").tracing
  }

  /** Code may bring its own. */
  set tracing(value) {
    Object.defineProperty(this, "tracing",
      { value, writable: true, enumerable: true, configurable: true })
  }

  get [Symbol.toStringTag]() {
    return "ExecutionContext"
  }
}

/**
 * @this {Context}
 * @param {any} promise
 */
function waitUntil(promise, isOfProgram = false) {
  if (this.waiting === undefined) host.linger()
  const waiting = this.waiting ??= new Map()
  /** @type {Promise<unknown>} */
  const settled = Promise.resolve(promise).catch(report).then(() => waiting.delete(settled))
  waiting.set(settled, isOfProgram)
}

handlers.request = (context, method, url, lines, body, entrypoint, cf) => {
  context.waitUntil = waitUntil
  const ctx = new ExecutionContext(context)
  let main = exported.default
  if (entrypoint || typeof main === "function" && !main.fetch) {
    main = load("./entrypoint.js").openEntrypoint(entrypoint ?? ["default", ""], ctx)
  }
  checkHandler(main)
  const client = context.client = flags.enable_request_signal && new Client()
  const request =
    incomingRequest(method, url, lines, body, cf || (entrypoint ? null : "{}"), client)
  return respond(context, main.fetch(request, env, ctx), method, client)
}

handlers.entrypoint = (context, entrypoint) => {
  context.waitUntil = waitUntil
  context.self = load("./entrypoint.js").openReceiver(entrypoint, new ExecutionContext(context))
}

handlers.tail = ({ self }, events) => {
  if (typeof self.tail !== "function") throw new Error("Handler does not export a tail() function.")
  return new Pending(self.tail(JSON.parse(events)), () => null)
}

handlers.scheduled = (context, cron, time) =>
  load("./triggers.js").runScheduled(context, new ExecutionContext(context), cron, time)

handlers.email = (context, from, to, lines, raw) =>
  load("./email-handler.js").runEmail(context, new ExecutionContext(context), from, to, lines, raw)

handlers.queue = (context, queue, deliveries, count, bytes, oldest) => load("./triggers.js")
  .runQueue(context, new ExecutionContext(context), queue, deliveries, { count, bytes, oldest })

handlers.workflow = (context, name, workflow, instance, created, params, rollbacks) => {
  context.waitUntil = waitUntil
  load("./workflow-run.js").beginPass(context, new ExecutionContext(context), name, workflow,
    instance, created, params, rollbacks)
}

handlers.workflowOrder = ({ self }, order) => self.obey(order)

handlers.disconnect = ({ client }) => client?.disconnect()

handlers.abandon = ({ watchers }) => watchers?.forEach((watcher) => watcher.leave())

handlers.linger = async ({ waiting }) => {
  while (waiting?.size) await Promise.all(waiting.keys())
}

handlers.awaitsProgram = ({ waiting }) => [...waiting?.values() ?? []].includes(true)
