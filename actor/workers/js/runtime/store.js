// Calls to the objects behind D1, KV, R2 and queues: see store.go.
import { expect, host, nextNumber, throwLater } from "./host.js"
import { pack, unpack } from "./values.js"

/** A store's own refusal rejects with an Error that has a `code`. System errors have none. */
export class Store {
  /** @param {string} cls @param {string} key */
  constructor(cls, key) {
    this.cls = cls
    this.key = key
  }

  /**
   * Calls a method that is harmless to repeat.
   * @param {string} method @param {unknown} [arg]
   */
  read(method, arg) {
    return this.#call(method, false, arg)
  }

  /**
   * Calls a method that takes a stores.Write, and so runs at most once.
   * @param {string} method @param {unknown} [arg]
   */
  write(method, arg) {
    return this.#call(method, true, arg)
  }

  /**
   * Makes a read if the request or object ends before the returned function is called.
   * @param {string} method @param {unknown} arg
   */
  readAtEnd(method, arg) {
    const claim = nextNumber()
    host.callStoreAtEnd(claim, this.cls, this.key, method, pack(arg, true, true))
    return () => host.dropClaim(claim)
  }

  /**
   * @param {string} method @param {boolean} once @param {unknown} arg
   * @returns {Promise<any>}
   */
  #call(method, once, arg) {
    return new Promise((resolve, reject) => {
      const number = nextNumber()
      host.callStore(number, this.cls, this.key, method, once, pack(arg ?? null, true, true))
      expect(number, { reject, adopt: resolve, resolve(result) {
        try {
          if (result[0]) resolve(unpack(result[1]))
          else resolve(throwLater(Object.assign(new Error(result[2]), { code: result[1] })))
        } catch (thrown) {
          reject(thrown)
        }
      } })
    })
  }
}

/** Lets one piece of an upload into the isolate: see store_turns.go. End it once that is stored. */
export class Turn {
  #claim = nextNumber()
  #store
  #limit

  /** @param {Store} store @param {number} limit the size of the piece, unless it is the last */
  constructor(store, limit) {
    this.#store = store
    this.#limit = limit
  }

  /** @returns {[claim: number, cls: string, key: string, limit: number]} */
  describe() {
    return [this.#claim, this.#store.cls, this.#store.key, this.#limit]
  }

  end() {
    host.dropClaim(this.#claim)
  }
}
