// The storage of an object, its transactions and its critical sections.
import { begin, bound, expect, handlers, host, nextNumber } from "./host.js"
import { SqlStorage } from "./sql.js"
import { Operations, SyncKvStorage } from "./storage-keys.js"
import { noteChange } from "./storage-list.js"

/** @typedef {import("./host.js").Context} Context */

/** @typedef {{ number: number, rolledBack: boolean, ended: boolean }} TransactionState */

/** @param {TransactionState} state @param {string} operation */
function checkOpen(state, operation) {
  if (state.rolledBack) throw new Error(`Cannot ${operation} on rolled back transaction`)
  if (state.ended) {
    throw new Error(`Cannot call ${operation} on transaction that has already committed: ` +
      "did you move `txn` outside of the closure?")
  }
}

class DurableObjectTransaction extends Operations {
  #context
  #state

  /**
   * @param {Context} context
   * @param {SyncKvStorage} kv
   * @param {TransactionState} state
   */
  constructor(context, kv, state) {
    super(context, kv, (operation) => checkOpen(state, operation))
    this.#context = context
    this.#state = state
  }

  rollback() {
    const state = this.#state
    if (state.rolledBack) return
    checkOpen(state, "rollback()")
    host.rollback(this.#context.number, state.number)
    noteChange()
    state.rolledBack = true
  }

  async deleteAll() {
    throw new Error("Cannot call deleteAll() within a transaction")
  }
}

export class DurableObjectStorage extends Operations {
  #context
  #kv
  /** @type {SqlStorage | undefined} */
  #sql

  /** @param {Context} context */
  constructor(context) {
    const kv = new SyncKvStorage(context.number)
    super(context, kv)
    this.#context = context
    this.#kv = kv
  }

  get kv() {
    return this.#kv
  }

  get sql() {
    return (this.#sql ??= new SqlStorage(this.#context.number))
  }

  async deleteAll() {
    noteChange()
    host.deleteAll(this.#context.number)
    await undefined // a reset before this undoes it, as it does any other write
    host.noteCleared(this.#context.number)
  }

  async sync() {
    await begin(host.sync, this.#context.number)
  }

  /** @param {(txn: DurableObjectTransaction) => any} callback */
  async transaction(callback) {
    const state = { number: nextNumber(), rolledBack: false, ended: false }
    const txn = new DurableObjectTransaction(this.#context, this.#kv, state)
    try {
      return await section(host.transaction, this.#context, () => callback(txn), state.number)
    } catch (e) {
      noteChange()
      state.rolledBack = true
      throw e
    } finally {
      state.ended = true
    }
  }

  /** @param {() => any} callback */
  transactionSync(callback) {
    /** @type {Work} */
    const work = (synchronous = { callback })
    host.transactionSync(this.#context.number)
    if ("error" in work) throw work.error
    return work.value
  }

  async getCurrentBookmark() {
    return begin(host.currentBookmark, this.#context.number)
  }

  /** @param {Date | number} timestamp */
  async getBookmarkForTime(timestamp) {
    const isTime = timestamp instanceof Date || typeof timestamp === "number"
    const millis = isTime ? new Date(timestamp).getTime() : NaN
    if (Number.isNaN(millis)) {
      throw new TypeError("getBookmarkForTime() needs a valid Date, or milliseconds since 1970.")
    }
    return begin(host.bookmarkForTime, this.#context.number, millis)
  }

  /** @param {string} bookmark */
  async onNextSessionRestoreBookmark(bookmark) {
    if (typeof bookmark !== "string") {
      throw new TypeError("onNextSessionRestoreBookmark() needs a bookmark, which is a string.")
    }
    return begin(host.restoreNextSession, this.#context.number, bookmark)
  }
}

/** @typedef {{ callback: () => any, value?: any, error?: any }} Work */

/** What transactionSync has just asked Go to call. @type {Work | undefined} */
let synchronous

/** Reports whether to commit. @type {import("./border.js").Exports["inTransaction"]} */
export function inTransaction() {
  const work = /** @type {Work} */ (synchronous)
  synchronous = undefined
  try {
    work.value = work.callback.call(undefined)
    return true
  } catch (e) {
    noteChange()
    work.error = e
    return false
  }
}

/**
 * Asks Go to run a callback after this step, while no other event runs.
 * @param {typeof host.block | typeof host.transaction} start
 * @param {Context} context
 * @param {() => any} callback
 */
export function section(start, context, callback, number = nextNumber()) {
  return new Promise((resolve, reject) => {
    if (typeof callback !== "function") throw new TypeError("The callback is not a function.")
    start(number, context.number)
    /** @type {Work & import("./host.js").Settlers} */
    const work = {
      callback: bound(callback),
      resolve: () => "error" in work ? reject(work.error) : resolve(work.value),
      reject,
    }
    expect(number, work)
  })
}

handlers.section = async (context, number) => {
  const work = /** @type {any} */ (context.operations?.get(number))
  try {
    work.value = await work.callback.call(undefined)
  } catch (e) {
    work.error = e
    throw e
  }
}
