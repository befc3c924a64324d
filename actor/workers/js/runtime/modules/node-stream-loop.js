// What `for await` does, which the runtime must not use: that of QuickJS does not wait for return.

/**
 * A loop over an iterable of either kind. It takes as many microtasks as the statement would:
 *
 *     try {
 *       while (loop.took(await loop.next())) use(loop.value)
 *     } finally {
 *       if (loop.open) await loop.close()
 *     }
 */
export class Loop {
  /** The iterator has given a value, and expects another call. */
  open = false
  /** @type {any} */
  value

  /** @param {any} iterable */
  constructor(iterable) {
    this.isAsync = iterable[Symbol.asyncIterator] != null
    this.iterator = iterable[this.isAsync ? Symbol.asyncIterator : Symbol.iterator]()
  }

  next() {
    this.open = false
    if (this.isAsync) return this.iterator.next()
    try {
      const { done, value } = this.iterator.next()
      return Promise.resolve(value).then((settled) => ({ done, value: settled }))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Reports whether a result has a value. @param {IteratorResult<unknown>} result */
  took(result) {
    this.open = !result.done
    this.value = result.value
    return this.open
  }

  close() {
    this.open = false
    const result = this.iterator.return?.()
    return this.isAsync || !result ? result : Promise.resolve(result.value).then(() => result)
  }
}
