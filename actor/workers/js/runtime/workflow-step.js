// The argument step of a workflow's run(). It checks what the code asks for.
import { DURATION, findUnknown, makeFatal, readDuration } from "./workflow-errors.js"
import { isObject } from "./webidl.js"

/** @typedef {import("./border.js").StepConfig} StepConfig */
/**
 * A callback with its settings.
 * @typedef {{ callback: Function, config: StepConfig, delay?: Function }} Work
 */
/**
 * @typedef {object} Ask
 * @property {"step" | "sleep" | "wait"} kind
 * @property {string} name
 * @property {Work} [work]
 * @property {Work} [rollback]
 * @property {number} [duration]
 * @property {boolean} [isTime]
 * @property {string} [type]
 */

const MAX_NAME = 256
const RETRIES = { limit: 5, backoff: "exponential", delay: 10_000 }
const TIMEOUT = "10 minutes", WAIT = "24 hours"

/**
 * Returns ctx.config of a callback.
 * @param {string} given the JSON of the code's settings, with null for a delay function
 */
export function describeConfig(given) {
  const config = JSON.parse(given || "{}"), retries = { ...RETRIES, ...config.retries }
  if (retries.delay === null) delete retries.delay
  retries.limit ??= Infinity
  const all = { retries, timeout: TIMEOUT, ...config }
  all.retries = retries
  return all
}

/** @param {any} config @returns {string | undefined} what is wrong with it */
function checkConfig(config) {
  if (!isObject(config) || Array.isArray(config)) return "it is not an object"
  const { retries = {}, timeout = TIMEOUT, sensitive = "output" } = config
  if (!isObject(retries)) return "retries is not an object"
  const unknown = findUnknown(config, ["retries", "timeout", "sensitive"]) ??
    findUnknown(retries, ["limit", "delay", "backoff"])
  const { limit = 0, delay = 0, backoff = "constant" } = retries
  if (unknown !== undefined) return `the option ${unknown} is unknown`
  if (typeof limit !== "number" || !(limit >= 0)) return "retries.limit must be 0 or more"
  if (typeof delay !== "function" && (delay < 0 || readDuration(delay) === undefined)) {
    return `retries.delay must be ${DURATION}`
  }
  if (!["constant", "linear", "exponential"].includes(backoff)) {
    return "retries.backoff must be constant, linear or exponential"
  }
  if (readDuration(timeout) === undefined) return `timeout must be more than 0 ${DURATION}`
  return sensitive === "output" ? undefined : "sensitive must be \"output\""
}

/**
 * @param {string} what begins an error @param {any} config @param {Function} callback
 * @returns {Work}
 */
function readWork(what, config, callback) {
  const problem = checkConfig(config)
  if (problem) throw makeFatal(`${what} is in a invalid format: ${problem}`)
  const { limit = RETRIES.limit, delay = RETRIES.delay, backoff = RETRIES.backoff } =
    config.retries ?? {}
  const computes = typeof delay === "function"
  const given = JSON.stringify(config, (_, value) => typeof value === "function" ? null : value)
  return { callback, delay: computes ? delay : undefined,
    config: [Math.min(Math.floor(limit), 1e9), computes ? -1 : readDuration(delay) ?? 0, backoff,
      readDuration(config.timeout ?? TIMEOUT) ?? 0, given === "{}" ? "" : given] }
}

/** @param {string} name @param {any} options */
function readRollback(name, options) {
  if (options === undefined) return undefined
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw makeFatal(`Rollback options for "${name}" must be an object`)
  }
  if (typeof options.rollback !== "function") {
    throw makeFatal(`Rollback for "${name}" must be a function`)
  }
  const unknown = findUnknown(options, ["rollback", "rollbackConfig"])
  if (unknown) throw makeFatal(`Rollback options for "${name}" have the unknown option ${unknown}`)
  return readWork(`Rollback config for "${name}"`, options.rollbackConfig ?? {}, options.rollback)
}

/** @param {any} name */
function checkName(name) {
  if (typeof name !== "string") throw makeFatal("The name of a step must be a string")
  if (name.length > MAX_NAME || /[^ -\uffff]/.test(name)) {
    throw makeFatal(`Step name "${name.slice(0, 2 * MAX_NAME)}" exceeds max length (${MAX_NAME} ` +
      "chars) or invalid characters found")
  }
}

/** @param {string} name @param {unknown} duration */
function checkDuration(name, duration) {
  const ms = readDuration(duration)
  if (ms === undefined) throw makeFatal(`The duration of "${name}" must be ${DURATION}`)
  return ms
}

/**
 * Returns step. Its methods need no this, and libraries add their own to it.
 * @param {(ask: Ask) => Promise<any>} send
 */
export function makeStep(send) {
  /**
   * Each step's promise is that of send. An async function would add jobs to it, and with them a
   * way for kinds of steps to overtake each other.
   * @param {(name: string, ...args: any[]) => Omit<Ask, "name">} read
   * @returns {(name: any, ...args: any[]) => Promise<any>}
   */
  const method = (read) => (name, ...args) => {
    try {
      checkName(name)
      return send({ name, ...read(name, ...args) })
    } catch (error) {
      return Promise.reject(error)
    }
  }
  return {
    do: method((name, ...args) => {
      const [config, callback, options] = typeof args[0] === "function" ? [{}, ...args] : args
      if (typeof callback !== "function") {
        throw makeFatal(`Step "${name}" requires a callback function`)
      }
      const rollback = readRollback(name, options)
      return { kind: "step", rollback,
        work: readWork(`Step config for "${name}"`, config ?? {}, callback) }
    }),
    sleep: method((name, duration) => ({ kind: "sleep", duration: checkDuration(name, duration) })),
    sleepUntil: method((name, time) => {
      const duration = time instanceof Date || typeof time === "number" ? new Date(time).getTime()
        : NaN
      if (Number.isNaN(duration)) {
        throw makeFatal(`The time of "${name}" must be a valid Date, or milliseconds since 1970`)
      }
      return { kind: "sleep", duration, isTime: true }
    }),
    waitForEvent: method((name, options) => {
      const type = options?.type
      if (typeof type !== "string" || type === "" || type.length > MAX_NAME) {
        throw makeFatal(`The wait "${name}" needs a type of 1 to ${MAX_NAME} characters`)
      }
      const unknown = findUnknown(options, ["type", "timeout"])
      if (unknown) throw makeFatal(`The wait "${name}" has the unknown option ${unknown}`)
      return { kind: "wait", type, duration: checkDuration(name, options.timeout || WAIT) }
    }),
  }
}
