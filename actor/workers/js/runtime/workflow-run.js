// One pass over a workflow's run(): see workflow.go. Go decides everything; this module asks, and
// obeys. It loads at its first use.
import { reduceError } from "./call.js"
import { env, exported } from "./env.js"
import { flags } from "./flags.js"
import { bindStores, describeWithCauses, host, origins, useStores } from "./host.js"
import { clearTimeout, setTimeout } from "./timers.js"
import { pack, packThrown, unpack } from "./values.js"
import { isObject } from "./webidl.js"
import {
  DURATION, makeError, makeFatal, NonRetryableError, readDuration,
} from "./workflow-errors.js"
import { describeConfig, makeStep } from "./workflow-step.js"

/** @typedef {import("./host.js").Context} Context */
/** @typedef {import("./border.js").StoredResult} StoredResult */
/** @typedef {import("./border.js").Verdict} Verdict */
/** @typedef {import("./workflow-step.js").Ask} Ask */
/** @typedef {import("./workflow-step.js").Work} Work */
/** @typedef {Ask & import("./host.js").Settlers & { stores?: Map<object, any> }} Asked */
/** @typedef {{ pass: Pass, attempt: number, isRollback: boolean }} Parent */

useStores()

/** The key of the Parent among the stores, which the engine carries along continuations. */
const PARENT = {}

const OWN_ERRORS =
  ["NonRetryableError", "NonRetryableDelayError", "WorkflowFatalError", "WorkflowTimeoutError"]

const DELAY_TIME = 5000, DEFAULT_DELAY = 10_000

/** Returns a value that has every property and method: see standIns in package workflow. */
function makeStandIn() {
  /** @type {Map<string | symbol, unknown>} */
  const special = new Map()
  special.set("then", undefined).set(Symbol.toPrimitive, () => 0)
    .set(Symbol.iterator, () => [].values())
  /** @type {any} */
  const standIn = new Proxy(() => {},
    { get: (_, key) => special.has(key) ? special.get(key) : standIn, apply: () => standIn })
  return standIn
}

/**
 * The first pass decodes a result as a replay does, so that code cannot tell them apart.
 * @param {StoredResult} result
 */
function decodeResult([encoded, json, name, message]) {
  if (json === "?") return makeStandIn()
  if (!encoded) return name ? makeError(name, message) : json ? JSON.parse(json) : undefined
  const value = unpack(host.decodeMessage(encoded))
  return name ? deliverThrown(value) : value
}

/**
 * Returns an Error, whatever was thrown. It follows the date as in RPC, except that the errors of
 * Workflows keep their name and message: programs compare both.
 * @param {unknown} thrown
 */
function deliverThrown(thrown) {
  if (!(thrown instanceof Error)) {
    return isObject(thrown) ? reduceError(thrown) : new Error(String(thrown))
  }
  return flags.enhanced_error_serialization || OWN_ERRORS.includes(thrown.name) ? thrown
    : reduceError(thrown)
}

/** An error that has crossed RPC may have its name only in its message. @param {any} error */
function isFinal(error) {
  try {
    return error instanceof NonRetryableError || error instanceof Error &&
      (error.name === "NonRetryableError" || `${error.message}`.startsWith("NonRetryableError"))
  } catch { // a getter has thrown, and the attempt must end all the same
    return false
  }
}

/**
 * Returns the milliseconds of a delay function, or throws the error with which its step fails.
 * @param {Function} delay @param {any} ctx @param {unknown} error
 */
async function computeDelay(delay, ctx, error) {
  const late = Symbol()
  let timer, problem
  try {
    const value = await Promise.race([delay({ ctx, error }),
      new Promise((resolve) => timer = setTimeout(resolve, DELAY_TIME, late))])
    const ms = value === late || value < 0 ? undefined : readDuration(value)
    if (ms !== undefined) return ms
    problem = value === late ? `did not return within ${DELAY_TIME / 1000} seconds`
      : `returned an invalid delay value (expected ${DURATION})`
  } catch (thrown) {
    problem = `threw an error: ${thrown instanceof Error ? thrown.message : thrown}`
  } finally {
    clearTimeout(timer)
  }
  throw makeError("NonRetryableDelayError",
    `The delay function for step "${ctx.step.name}-${ctx.step.count}" ${problem}`)
}

class Pass {
  #context
  #asks = 0
  /** The steps that are open, or have a rollback. @type {Map<number, Asked>} */
  #asked = new Map()
  /** @type {Map<number, { ended: Promise<void>, expire: (error: unknown) => void }>} */
  #attempts = new Map()
  #ended = false
  /** The message of a passing error that code outside of steps has got, until Go knows it. */
  #outage = ""

  /** @param {Context} context */
  constructor(context) {
    this.#context = context
    context.onSystemError = ({ retryable, overloaded, message }) => {
      if ((retryable || overloaded) && this.#attempts.size === 0) this.#outage = `${message}`
    }
  }

  /** Precedes whatever the code may have decided because of that error. */
  #reportOutage() {
    if (this.#outage) host.noteOutage(this.#context.number, this.#outage)
    this.#outage = ""
  }

  /** @param {string} name @param {object} ctx @param {() => object} makeEvent */
  async run(name, ctx, makeEvent) {
    const Workflow = exported[name]
    if (typeof Workflow !== "function" || !Workflow.prototype) {
      this.#fail(0, "unstarted", new TypeError(`the Worker exports no class ${name}`))
      return
    }
    try {
      const output = await new Workflow(ctx, env).run(makeEvent(), makeStep(this.#ask))
      this.#reportOutage()
      this.#succeed(0, "run()", output)
    } catch (thrown) {
      this.#fail(0, "threw", thrown)
    }
    // Steps that nobody awaits, or that have lost a race, get the time of waitUntil.
    this.#ended = true
    for (const { ended } of this.#attempts.values()) this.#context.waitUntil?.(ended)
  }

  /** @param {Ask} ask */
  #ask = (ask) => new Promise((resolve, reject) => {
    const stores = host.getStores(), id = ++this.#asks
    /** @type {Parent | undefined} */
    const parent = stores?.get(PARENT)?.pass === this ? stores?.get(PARENT) : undefined
    if (parent?.isRollback) throw makeFatal("Cannot execute steps during rollback phase")
    if (parent && ask.rollback) { // a replay skips the callback that declares it
      throw makeFatal(`Step "${ask.name}" is nested in another, and cannot have a rollback; ` +
        "give the rollback to the outer step")
    }
    this.#reportOutage()
    host.askStep(this.#context.number, id, parent?.attempt ?? 0, ask.kind, ask.name,
      ask.work?.config ?? null, ask.rollback?.config ?? null, ask.duration ?? 0, !!ask.isTime,
      ask.type ?? "")
    this.#asked.set(id, { ...ask, resolve, reject, stores })
  })

  /** @param {import("./border.js").Order} order */
  obey([action, id, attempt, count, tries, given, time, result, cause, excused]) {
    if (action === "expire") return this.#attempts.get(attempt)?.expire(decodeResult(result))
    const asked = /** @type {Asked} */ (this.#asked.get(id)), { name, type } = asked
    if (action === "settle") {
      const value = decodeResult(result)
      if (!asked.rollback) this.#asked.delete(id)
      if (result[2]) asked.reject(value)
      else asked.resolve(type ? { payload: value, type, timestamp: new Date(time) } : value)
      return
    }
    const isRollback = action === "rollback"
    const makeContext = () =>
      ({ step: { name, count }, attempt: tries, config: describeConfig(given) })
    const argument = !isRollback ? makeContext() : { ctx: makeContext(),
      error: decodeResult(cause), output: decodeResult(result), stepName: `${name}-${count}` }
    const work = /** @type {Work} */ (isRollback ? asked.rollback : asked.work)
    const stores = new Map(asked.stores).set(PARENT, { pass: this, attempt, isRollback })
    /** @type {import("./host.js").Settlers & { promise: Promise<unknown> }} */
    const { promise, resolve, reject } = /** @type {any} */ (Promise).withResolvers()
    const ended = promise.then(
      (value) => this.#succeed(attempt, `step "${name}"`, isRollback ? undefined : value),
      (error) => this.#retry(attempt, work, makeContext(), tries - excused, error))
    this.#attempts.set(attempt, { ended, expire: reject })
    if (this.#ended) this.#context.waitUntil?.(ended)
    bindStores(async () => (0, work.callback)(argument), stores)().then(resolve, reject)
  }

  /** @param {number} attempt @param {string} what @param {unknown} value */
  #succeed(attempt, what, value) {
    this.#attempts.delete(attempt)
    try {
      if (value instanceof ReadableStream) {
        throw new TypeError("a stream as a result is not supported by Ringfence; write it to R2, " +
          "and return its key")
      }
      host.endAttempt(this.#context.number, attempt, "returned", 0, pack(value))
    } catch (error) {
      this.#fail(attempt, "unfit", makeFatal("The execution of the Workflow instance was " +
        `terminated, as the ${what} returned a value which is not serialisable: ` +
        /** @type {Error} */ (error)?.message))
    }
  }

  /**
   * @param {number} attempt @param {Work} work @param {any} ctx
   * @param {number} spent the attempts that count, with this one @param {unknown} error
   */
  async #retry(attempt, { delay, config: [retries] }, ctx, spent, error) {
    if (isFinal(error)) return this.#fail(attempt, "gave-up", error)
    try {
      const computes = delay && spent <= retries
      this.#fail(attempt, "threw", error,
        computes ? await computeDelay(delay, ctx, error) : DEFAULT_DELAY)
    } catch (thrown) {
      this.#fail(attempt, "gave-up", thrown)
    }
  }

  /** @param {number} attempt @param {Verdict} verdict @param {unknown} error */
  #fail(attempt, verdict, error, delay = 0) {
    this.#attempts.delete(attempt)
    host.endAttempt(this.#context.number, attempt, verdict, delay, packThrown(error),
      ...describeWithCauses(error), origins.get(Object(error)) ?? "")
  }
}

/**
 * @param {Context} context @param {object} ctx
 * @param {string} name of the class @param {string} workflowName @param {string} instanceId
 * @param {number} created @param {ArrayBuffer} params @param {number} rollbacks
 */
export function beginPass(context, ctx, name, workflowName, instanceId, created, params,
  rollbacks) {
  // Cloudflare lacks rollbacks, so a copy or a comparison of the event must not see it.
  const makeEvent = () => Object.defineProperty({ timestamp: new Date(created),
    payload: unpack(host.decodeMessage(params)), instanceId, workflowName },
  "rollbacks", { value: rollbacks, writable: true, configurable: true })

  context.self = new Pass(context)
  context.self.run(name, ctx, makeEvent)
}
