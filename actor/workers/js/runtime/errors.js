// In V8 a stack begins with the error's name and message, and programs log or send only the stack.
// In QuickJS it has only the frames. So the constructors of errors are replaced, and
// engine/patch_stack.go repairs the engine's own. Load this module before any that extends Error.

const scope = /** @type {any} */ (globalThis)
const { defineProperty, setPrototypeOf } = Object, textOf = Error.prototype.toString

export const isV8 = scope.InternalError === undefined

/** host.js sets note, which gets the refusals of stand-ins in the bundle, such as unenv's. */
export const refusals = { note: (/** @type {Error} */ error) => error }

/** The engine's own constructor. On QuickJS, the stacks of its errors have only frames. */
export const NativeError = Error

/**
 * The parts of a stack. They stay apart, because a message may contain lines that look like frames.
 * The frames of the function above and of its callees are not call sites.
 * @typedef {{head: string, frames: string, above?: Function}} Trace
 */

/**
 * For code that names Error.prepareStackTrace, language.js sets define, which replaces the
 * assignment of a stack.
 * @type {{define?: (target: object, trace: Trace) => void}}
 */
export const stacks = {}

/**
 * Returns an error's stack as text, even if the code's Error.prepareStackTrace throws.
 * @param {Error} error
 */
export function stackText(error) {
  try {
    return String(error.stack ?? "")
  } catch {
    return ""
  }
}

const REFUSAL = /^(\[unenv\] [\w.]+ is not implemented|[\w.:/]+ is not supported by Ringfence)/

/** @param {Error} error @param {unknown} message */
function noteRefusal(error, message) {
  if (typeof message === "string" && message.length < 300 && message.includes(" is not ") &&
    REFUSAL.test(message)) refusals.note(error)
}

for (const name of ["Error", "AggregateError", "EvalError", "RangeError", "ReferenceError",
  "SyntaxError", "TypeError", "URIError"]) {
  const Native = scope[name], { prototype } = Native
  if (isV8 && name !== "Error") { // only Error is replaced, to see refusals
    setPrototypeOf(Native, Error)
    continue
  }
  /** @type {Function} */
  const Made = isV8 ? function (/** @type {unknown[]} */ ...args) {
    const error = Reflect.construct(Native, args, new.target ?? Made)
    noteRefusal(error, args[0])
    return error
  } : function (/** @type {unknown[]} */ ...args) {
    const error = new Native(...args), frames = `${error.stack}`
    if (new.target && new.target !== Made) setPrototypeOf(error, new.target.prototype)
    let head = name
    try {
      head = textOf.call(error)
    } catch { /* a getter needs fields that the constructor has yet to set */ }
    const callers = frames.slice(frames.indexOf("\n")).trimEnd() // without this frame
    const above = new.target === Made ? undefined : new.target
    if (stacks.define) stacks.define(error, { head, frames: callers, above })
    else error.stack = head + callers
    noteRefusal(error, args[0])
    return error
  }
  Object.defineProperties(Made, Object.getOwnPropertyDescriptors(Native))
  if (isV8) { // it reads the limit from its own constructor
    defineProperty(Made, "stackTraceLimit",
      { get: () => Native.stackTraceLimit, set: (limit) => { Native.stackTraceLimit = limit } })
  }
  if (name !== "Error") setPrototypeOf(Made, Error)
  defineProperty(prototype, "constructor", { value: Made })
  scope[name] = Made
}

if (!isV8) { // recursion that is too deep is a RangeError in V8
  const { prototype: internal } = scope.InternalError
  setPrototypeOf(internal, RangeError.prototype)
  delete internal.name
  delete internal.constructor
  delete scope.InternalError
}
