// The errors of Workflows, and the durations that both a run and its binding read.
import { host } from "./host.js"

export class NonRetryableError extends Error {
  /** @param {string} [message] @param {string} [name] */
  constructor(message, name = "NonRetryableError") {
    super(message)
    this.name = name
  }
}

/** @param {string} name @param {string} message */
export const makeError = (name, message) => Object.defineProperty(new Error(message), "name",
  { value: name, writable: true, configurable: true })

/** @param {string} message */
export const makeFatal = (message) => makeError("WorkflowFatalError", message)

export const DURATION = "milliseconds, or a text such as \"30 seconds\""

/**
 * Returns the milliseconds of a duration, or undefined if it is none.
 * @param {unknown} duration
 */
export function readDuration(duration) {
  if (typeof duration !== "number" && typeof duration !== "string") return undefined
  return host.parseDuration(`${duration}`) ?? undefined
}

/**
 * Returns the first option that has a value and is not known.
 * @param {any} options @param {string[]} known
 */
export const findUnknown = (options, known) =>
  Object.keys(options).find((name) => !known.includes(name) && options[name] !== undefined)
