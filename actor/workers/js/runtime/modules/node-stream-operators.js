// The methods of Readable that resemble those of arrays.
import { checkType, integer, nodeError, outOfRange } from "./node-errors.js"
import { ignore } from "./node-stream-base.js"
import { compose } from "./node-stream-compose.js"
import { aborted, abortedBy, checkOptions, checkSignal } from "./node-stream-errors.js"
import { addAbortSignal, whenFinished } from "./node-stream-finished.js"
import { fromIterable } from "./node-stream-from.js"
import { isAsyncIterable } from "./node-stream-kinds.js"
import { Loop } from "./node-stream-loop.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** Results of a mapping that are no values. */
const SKIP = Symbol("skip"), END = Symbol("end")

/** Checks the options, and returns their signal. @param {any} options */
function readSignal(options) {
  if (options == null) return undefined
  checkOptions(options)
  checkSignal(options.signal ?? undefined, "options.signal")
  return options.signal ?? undefined
}

/** @param {unknown} f */
const checkFunction = (f) => checkType(f, "fn", "function")

/** @param {unknown} given */
function readCount(given) {
  const count = Number(given) || 0
  if (count < 0) throw outOfRange("number", ">= 0", count)
  return count
}

/** Calls a function for the chunks of a stream, ahead of the reader of the results. */
class Mapping {
  /** The promises of the results, in order. @type {any[]} */
  results = []
  running = 0
  stopped = false
  wakeReader = ignore
  wakeSource = ignore

  /** @param {any} options */
  constructor(options) {
    const read = (/** @type {string} */ name, /** @type {number} */ otherwise, least = 0) =>
      integer(Math.floor(options?.[name] ?? otherwise), `options.${name}`, least,
        Number.MAX_SAFE_INTEGER)
    this.signal = readSignal(options) ?? new AbortController().signal
    this.concurrency = read("concurrency", 1, 1)
    this.limit = this.concurrency + read("highWaterMark", this.concurrency - 1)
  }

  get hasRoom() { return this.running < this.concurrency && this.results.length < this.limit }

  /** @param {any} result a promise, or END */
  add(result) {
    this.results.push(result)
    this.wakeReader()
  }

  /** @param {Promise<unknown>} result */
  track(result) {
    const settle = (/** @type {boolean} */ failed) => {
      this.stopped ||= failed
      this.running--
      if (!this.stopped && this.hasRoom) this.wakeSource()
    }
    this.running++
    result.then(() => settle(false), () => settle(true))
    this.add(result)
  }

  /** @param {any} stream @param {Fn} f */
  async produce(stream, f) {
    const loop = new Loop(stream), { signal } = this
    try {
      try {
        while (loop.took(await loop.next()) && !this.stopped) {
          if (signal.aborted) throw aborted()
          this.track(attempt(f, loop.value, { signal }))
          if (!this.stopped && !this.hasRoom) {
            await new Promise((resolve) => { this.wakeSource = () => resolve(undefined) })
          }
        }
      } finally {
        if (loop.open) await loop.close()
      }
      this.add(END)
    } catch (error) {
      this.track(Promise.reject(error))
    }
    this.stopped = true
  }

  /** @param {any} stream @param {Fn} f */
  async *run(stream, f) {
    this.produce(stream, f)
    try {
      for (;;) {
        while (this.results.length > 0) {
          const value = await this.results[0]
          if (value === END) return
          if (this.signal.aborted) throw aborted()
          if (value !== SKIP) yield value
          this.results.shift()
          if (!this.stopped && this.hasRoom) this.wakeSource()
        }
        await new Promise((resolve) => { this.wakeReader = () => resolve(undefined) })
      }
    } finally {
      this.stopped = true
      this.wakeSource()
    }
  }
}

/** Returns the outcome of a call as a promise. @param {Fn} f @param {unknown[]} args */
function attempt(f, ...args) {
  try {
    return Promise.resolve(f(...args))
  } catch (error) {
    return Promise.reject(error)
  }
}

/** @type {Fn} */
function map(stream, f, options) {
  checkFunction(f)
  return new Mapping(options).run(stream, f)
}

/** @type {Fn} */
function filter(stream, test, options) {
  checkFunction(test)
  /** @param {unknown} value @param {object} context */
  const keep = async (value, context) => await test(value, context) ? value : SKIP
  return map(stream, keep, options)
}

/**
 * Returns an iterable for yield*. An array's iterator has no method throw, and newer engines would
 * then replace the error with a TypeError.
 * @param {any} list @returns {any}
 */
function delegate(list) {
  if (isAsyncIterable(list)) return list
  const loop = new Loop(list)
  const end = (/** @type {any} */ outcome) => {
    loop.close()
    return outcome
  }
  return { [Symbol.asyncIterator]: () => ({
    next: () => loop.next(),
    return: (/** @type {unknown} */ value) => end(Promise.resolve({ value, done: true })),
    throw: (/** @type {unknown} */ error) => end(Promise.reject(error)),
  }) }
}

/** @param {AsyncIterable<any>} lists */
async function* flatten(lists) {
  const loop = new Loop(lists)
  try {
    while (loop.took(await loop.next())) yield* delegate(loop.value)
  } finally {
    if (loop.open) await loop.close()
  }
}

/**
 * Yields the chunks from one index up to another.
 * @param {any} stream @param {number} start @param {number} end @param {AbortSignal} [signal]
 */
async function* slice(stream, start, end, signal) {
  if (signal?.aborted) throw aborted()
  const loop = new Loop(stream)
  try {
    for (let i = 0; loop.took(await loop.next()); i++) {
      if (signal?.aborted) throw aborted()
      if (i >= start && i < end) yield loop.value
      if (i + 1 >= end) return
    }
  } finally {
    if (loop.open) await loop.close()
  }
}

/**
 * Returns what `answer` makes of the first chunk that passes a test, if any.
 * @param {any} stream @param {Fn} test @param {any} options @param {Fn} answer
 */
async function search(stream, test, options, answer) {
  const loop = new Loop(filter(stream, test, options)), found = loop.took(await loop.next())
  if (found) await loop.close()
  return answer(found, loop.value)
}

/** @type {Record<string, Fn>} */
export const operators = {
  map(f, options) { return fromIterable(map(this, f, options)) },
  filter(test, options) { return fromIterable(filter(this, test, options)) },
  flatMap(f, options) { return fromIterable(flatten(map(this, f, options))) },
  drop(count, options = undefined) {
    return fromIterable(slice(this, readCount(count), Infinity, readSignal(options)))
  },
  take(count, options = undefined) {
    return fromIterable(slice(this, 0, readCount(count), readSignal(options)))
  },
  compose(stream, options) {
    const signal = readSignal(options), composed = compose(this, stream)
    return fromIterable(signal ? addAbortSignal(signal, composed) : composed)
  },
  some(test, options = undefined) {
    return search(this, test, options, (/** @type {boolean} */ found) => found)
  },
  find(test, options) {
    return search(this, test, options, /** @type {Fn} */ (_, value) => value)
  },
  async every(test, options = undefined) {
    checkFunction(test)
    const fails = async (/** @type {unknown[]} */ ...args) => !await test(...args)
    return !await operators.some.call(this, fails, options)
  },
  async forEach(f, options) {
    checkFunction(f)
    const visit = async (/** @type {unknown[]} */ ...args) => {
      await f(...args)
      return SKIP
    }
    await map(this, visit, options).next()
  },
  async toArray(options) {
    const signal = readSignal(options), loop = new Loop(this), all = []
    try {
      while (loop.took(await loop.next())) {
        if (signal?.aborted) throw abortedBy(signal)
        all.push(loop.value)
      }
    } finally {
      if (loop.open) await loop.close()
    }
    return all
  },
  async reduce(reducer, ...rest) {
    checkType(reducer, "reducer", "function")
    const signal = readSignal(rest[1])
    if (signal?.aborted) {
      const error = abortedBy(signal)
      await whenFinished(this.once("error", ignore).destroy(error))
      throw error
    }

    const controller = new AbortController(), loop = new Loop(this)
    const abort = () => controller.abort()
    let [sum] = rest, hasSum = rest.length > 0
    signal?.addEventListener("abort", abort)
    try {
      while (loop.took(await loop.next())) {
        if (signal?.aborted) throw aborted()
        sum = hasSum ? await reducer(sum, loop.value, { signal: controller.signal }) : loop.value
        hasSum = true
      }
    } finally {
      if (loop.open) await loop.close()
      signal?.removeEventListener("abort", abort)
      abort()
    }

    if (hasSum) return sum
    throw nodeError(TypeError, "ERR_MISSING_ARGS",
      "Reduce of an empty stream requires an initial value")
  },
}
