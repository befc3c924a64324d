// The objects that stand for values of Go: see engine/native.go.
import { describeTokens, makeToken } from "./node.js"

/** @type {number[]} */
const unused = []

// A WeakRef would keep each handle until the end of its step.
const finalizer = new FinalizationRegistry((/** @type {number} */ key) => { unused.push(key) })

export class Handle {
  #token

  /** @param {number} key */
  constructor(key) {
    this.#token = makeToken(key)
    finalizer.register(this, key)
  }

  /** @param {object} value */
  static read(value) { return #token in value ? value.#token.key : undefined }
}

/** Returns the keys of the handles that were finalized since the last call, or null. */
export const takeUnusedKeys = () => unused.length > 0 ? unused.splice(0) : null

/** Searches the whole heap. Unlike the finalizer, that also works within a step. */
export const findUsedKeys = () => (describeTokens().match(/\d+/g) ?? []).map(Number)
