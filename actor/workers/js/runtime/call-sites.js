// V8's Error.prepareStackTrace for QuickJS, whose frames exist only as lines of text. This module
// loads at its first use.

const FRAME = /^ {4}at (async )?(.*) \((?:native|(.*?):(\d+)(?::(\d+))?)\)$/
const ANONYMOUS = "<anonymous>"

/** As in V8's strict mode, it has no receiver and no function. It also lacks their type. */
class CallSite {
  #isAsync
  #name
  #file
  #line
  #column

  /** @param {string[]} match of FRAME */
  constructor([, async, name, file, line, column]) {
    this.#isAsync = async !== undefined
    this.#name = name === ANONYMOUS ? null : name
    this.#file = file ?? null
    this.#line = line ? Number(line) : null
    this.#column = column ? Number(column) : null
  }

  getFunctionName() { return this.#name }
  getFileName() { return this.#file }
  getScriptNameOrSourceURL() { return this.#file }
  getLineNumber() { return this.#line }
  getColumnNumber() { return this.#column }
  getEnclosingLineNumber() { return null }
  getEnclosingColumnNumber() { return null }
  getEvalOrigin() { return undefined }
  getFunction() { return undefined }
  getThis() { return undefined }
  getMethodName() { return null }
  getTypeName() { return null }
  getPosition() { return 0 }
  getPromiseIndex() { return null }
  getScriptHash() { return "" }
  isAsync() { return this.#isAsync }
  isToplevel() { return true }
  isConstructor() { return false }
  isEval() { return false }
  isNative() { return false }
  isPromiseAll() { return false }

  toString() {
    const place = this.#file === null ? ANONYMOUS : `${this.#file}:${this.#line}:${this.#column}`
    return (this.#isAsync ? "async " : "") + (this.#name ? `${this.#name} (${place})` : place)
  }
}

/** V8 has no frames for these, and libraries find their caller by counting. @param {string} line */
const isForwarder = (line) => /^ {4}at (call|apply|construct) \(native\)$/.test(line)

/** @param {import("./errors.js").Trace} trace @param {number} limit */
function listCallSites({ frames: text, above }, limit) {
  const frames = text.split("\n").filter((line) => FRAME.test(line) && !isForwarder(line))
  const sites = frames.map((line) => new CallSite(/** @type {string[]} */ (FRAME.exec(line))))

  const last = above ? sites.findIndex((s) => (s.getFunctionName() ?? "") === above.name) : -1
  return sites.slice(last + 1).slice(0, limit)
}

let preparing = false

/**
 * Returns the result of the code's hook. A stack that the hook itself reads is the usual text.
 * @param {object} error
 * @param {import("./errors.js").Trace} trace
 * @param {number} limit of the call sites
 */
export function prepareStack(error, trace, limit) {
  if (preparing) return trace.head + trace.frames
  preparing = true
  try {
    return /** @type {any} */ (Error).prepareStackTrace(error, listCallSites(trace, limit))
  } finally {
    preparing = false
  }
}
