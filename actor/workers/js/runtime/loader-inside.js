// Prepares the isolate of loaded code, before that runs. Nothing here confines it: Go does that.
import { console } from "./console.js"
import { env } from "./env.js"
import { flags } from "./flags.js"
import { current, host } from "./host.js"
import { env as processEnv } from "./process.js"
import { ServiceStub } from "./rpc-classes.js"
import { unpackAddressed } from "./values.js"

/** @param {ArrayBuffer} encoded */
function fillEnv(encoded) {
  const entries = Object.entries(unpackAddressed(encoded))
  Object.defineProperties(env, Object.getOwnPropertyDescriptors(Object.fromEntries(entries)))
  if (!flags.nodejs_compat_populate_process_env) return

  for (const [name, value] of entries) {
    if (value === undefined || value instanceof ServiceStub) continue
    try {
      processEnv[name] = typeof value === "string" ? value : JSON.stringify(value)
    } catch { /* it has no form as JSON */ }
  }
}

/** @param {boolean} isAllowedAtStartup */
function refuseEval(isAllowedAtStartup) {
  /** @param {unknown[]} args */
  const check = (args) => {
    if (args.length === 0 || isAllowedAtStartup && current.number === 0) return
    throw new EvalError("Code generation from strings disallowed for this context")
  }
  /** @type {ProxyHandler<any>} */
  const traps = {
    apply: (target, self, args) => (check(args), Reflect.apply(target, self, args)),
    construct: (target, args, type) => (check(args), Reflect.construct(target, args, type)),
  }

  const guarded = new Proxy(Function, traps)
  for (const example of [async function () {}, function* () {}, async function* () {}]) {
    const type = Object.setPrototypeOf(example.constructor, guarded)
    Object.defineProperty(type.prototype, "constructor", { value: new Proxy(type, traps) })
  }
  Function.prototype.constructor = guarded
  globalThis.Function = guarded
  globalThis.eval = new Proxy(globalThis.eval, traps)
}

/** Returns an argument of the console as a tail gets it. @param {any} value */
function encodeArgument(value) {
  try {
    const text = JSON.stringify(value) ?? "null"
    return text === "{}" && value instanceof Error ? JSON.stringify(`${value}`) : text
  } catch {
    return JSON.stringify(typeof value === "bigint" ? `${value}` : "[object Object]")
  }
}

/** The most characters of the arguments of one line. A longer one reaches tails as text. */
const LONGEST = 64 * 1024

/** Lets each line carry the arguments of the console, for the tails. */
function watchConsole() {
  const { log } = host
  /** @type {string | undefined} */
  let encoded
  host.log = (level, text) => log(level, text, encoded)

  for (const name of ["debug", "error", "info", "log", "warn"]) {
    const write = console[name]
    console[name] = (...args) => {
      const text = `[${args.map(encodeArgument)}]`
      encoded = text.length > LONGEST ? undefined : text
      write(...args)
      encoded = undefined
    }
  }
}

/** @param {ArrayBuffer} encodedEnv @param {boolean} hasTails @param {boolean} mayEvalAtStartup */
export function prepare(encodedEnv, hasTails, mayEvalAtStartup) {
  fillEnv(encodedEnv)
  refuseEval(mayEvalAtStartup)
  if (hasTails) watchConsole()
}
