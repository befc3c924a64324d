// Seeded programs on a few keys, which V8 keeps within a step and gets with the next event.
import { DurableObject } from "cloudflare:workers"

const KEYS = ["a", "b", "\ud800", "\ufffd", "k".repeat(300), "", 7]
const VALUES = [0, -0, NaN, "", "x\ud800", "v".repeat(300), null, true, 5n, [1], { a: 1 },
  undefined]

/** @param {any} value */
function show(value) {
  if (value instanceof Map) return [...value].map(show).join()
  if (Array.isArray(value)) value.push("changed") // which no later read may see
  return JSON.stringify(Object.is(value, -0) ? "-0" : [typeof value, String(value)])
}

export class Test extends DurableObject {
  #seed = 1

  /** @param {any[]} list */
  #pick(list) {
    this.#seed = this.#seed * 48271 % 2147483647
    return list[this.#seed % list.length]
  }

  /** @returns {any} */
  #operate() {
    const { storage } = this.ctx, { kv } = storage, key = this.#pick(KEYS)
    const get = () => kv.get(key), put = () => kv.put(key, this.#pick(VALUES))
    const rollBack = () => storage.transactionSync(() => {
      put()
      throw new Error(show(get()))
    })
    return this.#pick([get, get, get, get, put, put, put, rollBack, () => kv.delete(key),
      () => storage.get(key), () => storage.get([key, "a"]), () => storage.put({ a: 1, b: 2 }),
      () => storage.list(), () => key === "a" && storage.deleteAll()])()
  }

  async event() {
    const seen = []
    for (let i = 0; i < 12; i++) {
      try {
        seen.push(show(await this.#operate()))
      } catch (error) {
        seen.push(`${error}`)
      }
    }
    return seen.join(" ")
  }

  async run() {
    const lines = [], other = /** @type {any} */ (this.env).Test.getByName("b")
    for (let i = 0; i < 300; i++) lines.push(await other.event())
    return lines
  }
}
