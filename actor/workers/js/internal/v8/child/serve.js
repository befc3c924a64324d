// The child's main loop. engine/child.go is the other end.
import { flush, kind, limitFrames, queue, receive } from "./frames.js"
import { findUsedKeys, takeUnusedKeys } from "./handles.js"
import { collect, measure, measureWasm } from "./heap.js"
import { borrowing, makePure } from "./local.js"
import { abandon, beginStep, endStep, isOrphaned, readMark, resetMark, resume, setRouter,
  setStores, step } from "./marks.js"
import { importMain, importNow, isOuterError, listen, runLater, setLoader } from "./node.js"
import { classOf, namedKeys, peek } from "./reflect.js"
import { fitJSON, nameRows } from "./rows.js"
import { endShortcuts, makeShortcuts } from "./shortcuts.js"
import { takeHints } from "./storage.js"

const START = 0, STEP = 1, CALL = 2, POST = 3, IMPORT = 4, COLLECT = 5, RETURN = 6, THROW = 7,
  RESUME = 8, ABANDON = 9, END = 10

/** The functions whose result and errors do not matter. They travel with the next frame. */
const POSTED = ["done", "uncaught", "notice", "clearTimer", "weakenTimer", "endWork", "linger",
  "watchRequest", "notePath"]

/** @type {Record<string, Function>} */
const go = {}

/** @type {Record<string, Function>} */
const post = {}

/** The exports of the main module. @type {any} */
let main

/** Steps that have come while an earlier one waited for Go. @type {any[][]} */
const ahead = []

let calls = 0
let refused = false // Go has thrown in this step, and so may refuse all else too

/** @param {number} index @param {boolean} orphaned @param {string} label @param {unknown[]} args */
function callGo(index, orphaned, label, args) {
  const number = ++calls
  queue(CALL, [number, index, orphaned, label, args])
  for (;;) {
    const values = receive()
    if (kind === STEP) ahead.push(values)
    else if (kind !== RETURN && kind !== THROW) obey(kind, values)
    else if (values[0] !== number) continue // a full stack has ended that call
    else if (kind === RETURN) return values[1]
    else {
      refused = true
      throw main.failure(...values[1])
    }
  }
}

/** @param {string} name @param {number} index */
function bind(name, index) {
  go[name] = (/** @type {unknown[]} */ ...args) => {
    const mark = name[0] === "$" ? step : readMark()
    return callGo(index, isOrphaned(mark), mark.label, args)
  }
  post[name] = (/** @type {unknown[]} */ ...args) => {
    const mark = name[0] === "$" ? step : readMark()
    queue(POST, [0, index, isOrphaned(mark), mark.label, args])
  }
}

/** Gives an error of Node's context the prototypes of the Worker. @param {any} error */
const localize = (error) => !isOuterError(error) ? error
  : new (error.name === "RangeError" ? RangeError : TypeError)(`${error.message}`)

/** @param {Function} f */
const shield = (f) => (/** @type {unknown[]} */ ...args) => {
  try {
    return f(...args)
  } catch (error) {
    throw localize(error)
  }
}

/** As arguments these take 64 KiB of the stack; V8 needs 40 to compile a function. */
const FILLER = new Array(8192).fill(0), { apply } = Reflect

/** @param {string[]} names of Go's functions @param {string} mainName */
function makeHost(names, mainName) {
  const isAllowed = () => step.instance > 0 && readMark().instance === step.instance && !refused
  const shortcuts = makeShortcuts(go, post, { isAllowed })
  /** @type {Record<string, Function>} */
  const twins = {
    ...shortcuts,
    ...Object.fromEntries(POSTED.map((name) => [name, post[name]])),
    log(/** @type {unknown[]} */ ...args) {
      post.log(...args)
      flush() // the step may never end
    },
    transactionSync(/** @type {unknown[]} */ ...args) {
      // Go calls back. A full stack must throw now, or Go would wait for that reply in vain.
      apply(Boolean, undefined, FILLER)
      return shortcuts.transactionSync(...args)
    },
    hasRoom(/** @type {number} */ bytes) {
      post.$heap(...measure()) // Go knows only the size before this step
      return go.hasRoom(bytes)
    },
    packPlain() {}, // V8 walks a value faster than it could cross twice
    copyPlain() {},
    ...borrowing,
    ...makePure(go),
  }
  const all = {
    ...Object.fromEntries(names.filter((name) => name[0] !== "$").map((name) =>
      [name, Object.hasOwn(twins, name) ? twins[name] : go[name]])),
    getStores: () => readMark().stores,
    loadModule: (/** @type {string} */ path) => ({ all: importNow(mainName, path) }),
    setStores, classOf, peek, namedKeys, nameRows, fitJSON,
  }
  return Object.fromEntries(Object.entries(all).map(([name, f]) => [name, shield(f)]))
}

/** @param {string[]} names @param {string} mainName @param {number} maxFrame */
function start(names, mainName, maxFrame) {
  names.forEach(bind)
  limitFrames(maxFrame)
  setRouter((instance, scope) => go.$route(instance, scope))
  setLoader((importer, list) => {
    const wanted = JSON.parse(list), found = go.$resolve(importer, wanted)
    const missing = found.indexOf(null)
    if (missing >= 0) throw new ReferenceError(`No such module "${wanted[missing]}".`)
    return JSON.stringify(found)
  }, (identifier) => go.$read(identifier))
  Object.assign(globalThis, { __host: makeHost(names, mainName) })
  main = { ...importMain(mainName, () => {}, fail) }
}

/** The result of the order that runs, or null and the text and stack of an exception. */
let outcome = /** @type {unknown[] | undefined} */ (undefined)

/** @param {any} thrown */
function describe(thrown) {
  try {
    return [null, String(thrown), `${thrown?.stack ?? ""}`]
  } catch {
    return [null, "a value that has no text", ""]
  }
}

/** @param {unknown} thrown */
function fail(thrown) {
  outcome = describe(thrown)
}

/** @param {unknown[]} result */
function reply(result) {
  queue(END, [...measure(), ...result])
}

/**
 * Carries out an order of Go. It returns true if promise jobs must run before the reply.
 * @param {number} order
 * @param {any[]} a
 */
function obey(order, a) {
  let result = /** @type {unknown[]} */ ([])
  try {
    switch (order) {
      case START:
        start(a[0], a[1], a[2])
        break
      case STEP:
        beginStep(a[0], a[1], a[2])
        takeHints(a[5])
        main[a[3]](...a[4])
        break
      case IMPORT:
        result = describe("Error: a top-level await of the module never ends")
        importMain(a[0], (namespace) => {
          try {
            outcome = [main[a[1]](namespace)]
          } catch (thrown) {
            fail(thrown)
          }
        }, fail)
        break
      case CALL: case POST:
        result = [main[a[0]](...a[1])]
        break
      case COLLECT:
        if (a[0]) result = [findUsedKeys()]
        collect()
        break
      case RESUME:
        resume(a[0], a[1])
        break
      case ABANDON:
        abandon(a[0])
    }
  } catch (thrown) {
    result = describe(thrown)
  }
  if (order === CALL || order === COLLECT) reply(result)
  if (order !== START && order !== STEP && order !== IMPORT) return false
  outcome = result
  return true
}

/** Node's loop turns once in each step, and never between two steps. */
function turn(measured = false) {
  if (!measured && measureWasm()) return runLater(() => turn(true))
  const unused = takeUnusedKeys()
  if (unused !== null) post.$free(unused)
  if (outcome !== undefined) reply(outcome)
  endStep()
  endShortcuts()
  refused = false
  flush() // before the next step: see engine/child_ahead.go
  for (let hasBegun = false; !hasBegun;) {
    const announced = ahead.shift(), values = announced ?? receive()
    hasBegun = obey(announced ? STEP : kind, values)
  }
  runLater(turn)
}

listen((promise, reason) => {
  resetMark()
  main.unhandled(promise, localize(reason))
}, (promise) => main.handledLate(promise), fail)
runLater(turn)
