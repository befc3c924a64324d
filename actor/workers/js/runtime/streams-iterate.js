// From readable streams to iterators, and back.
import { attempt, ignore } from "./streams-promise.js"
import { Reader, Source } from "./streams-source.js"
import { isObject } from "./webidl.js"

const asyncIterators =
  Object.getPrototypeOf(Object.getPrototypeOf(async function* () {}).prototype)

/**
 * @param {Source} source
 * @param {boolean} preventCancel
 * @returns {AsyncIterableIterator<any>}
 */
export function iteratorOf(source, preventCancel) {
  const reader = new Reader(source)
  /** @type {Promise<unknown> | undefined} the newest call, until it has succeeded */
  let busy

  /** @param {() => Promise<unknown>} call runs when the earlier calls have ended */
  function inTurn(call) {
    /** @type {Promise<unknown>} */
    const mine = (busy ? busy.then(call, call) : call()).then((result) => {
      if (busy === mine) busy = undefined
      return result
    })
    return busy = mine
  }

  const read = () => new Promise((resolve, reject) => {
    const close = () => {
      reader.release()
      resolve({ value: undefined, done: true })
    }
    if (!reader.source) return close()
    reader.read({
      chunk: (value) => resolve({ value, done: false }),
      close,
      fail(error) {
        reader.release()
        reject(error)
      },
    })
  })

  /** @param {unknown} value */
  function leave(value) {
    const cancelled = reader.source && !preventCancel ? reader.cancel(value) : Promise.resolve()
    reader.release()
    return cancelled.then(() => ({ value, done: true }))
  }

  return /** @type {any} */ ({
    __proto__: asyncIterators,
    next: () => inTurn(read),
    return: (/** @type {unknown} */ value) => inTurn(() => leave(value)),
  })
}

/** @param {any} iterable */
export function sourceOfIterable(iterable) {
  const openAsync = iterable?.[Symbol.asyncIterator]
  const open = openAsync ?? iterable?.[Symbol.iterator]
  if (typeof open !== "function") throw new TypeError("The value is not iterable.")
  const iterator = object(open.call(iterable)), next = iterator.next
  /** @type {Source} */
  const source = new Source({
    pull: () => attempt(() => next.call(iterator), undefined).then((result) => {
      if (object(result).done) return source.close()
      if (openAsync) return source.enqueue(result.value)
      return Promise.resolve(result.value).then((value) => source.enqueue(value))
    }),
    cancel: (reason) => attempt(() => {
      const leave = iterator.return
      if (leave == null) return {}
      if (typeof leave !== "function") {
        throw new TypeError("The iterator's return is not a function.")
      }
      return leave.call(iterator, reason)
    }, undefined).then(object).then(ignore),
  }, { highWaterMark: 0 })
  return source.start()
}

/** @param {unknown} value an iterator, or what it has returned */
function object(value) {
  if (!isObject(value)) throw new TypeError("An iterator and its results must be objects.")
  return value
}
