// Holds that ringfence.js is exact or throws. A stub stands in for fetch.
import assert from "node:assert/strict"
import { test } from "node:test"
import { object } from "../ringfence.js"

/** @type {{url: string, headers: Headers, body?: string}[]} */
const sent = []
let answer = () => new Response("1")
globalThis.fetch = async (url, request) => {
  sent.push({ url, ...request })
  return answer()
}

/**
 * Asserts that a call throws a TypeError and sends nothing.
 * @param {() => Promise<unknown>} call
 * @param {RegExp} [message]
 */
async function refused(call, message = /^cannot /) {
  const before = sent.length
  await assert.rejects(call, { name: "TypeError", message })
  assert.equal(sent.length, before)
}

const noNames = [null, true, NaN, Infinity, 2 ** 53, {}, [1], new Date(), Promise.resolve(1),
  () => 1, Symbol("a"), "\ud800", Object.create(null)]

test("a key is a name, or the call throws", async () => {
  for (const key of [undefined, false, ...noNames]) await refused(() => object("Cart", key).Add(1))
  for (const type of [undefined, "", "..", "a/b"]) await refused(() => object(type, "k").Add(1))
  await refused(() => object("Cart", "k")["../other/Add"](1))
  for (const key of [42, 42n, "42", { toString: () => "42" }]) {
    await object("Cart", key).Add(1)
    assert.equal(sent.at(-1).url, "http://localhost:7423/v1/objects/Cart/42/Add")
  }
})

test("each call has an idempotency key, unless the caller declines", async () => {
  const keyOf = async (options) => {
    await object("Cart", "k", options).Add(1)
    return sent.at(-1).headers.get("Idempotency-Key")
  }
  assert.match(await keyOf(), /^ringfence\.auto:[0-9a-f]{32}$/)
  const shared = { headers: new Headers() }
  assert.notEqual(await keyOf(shared), await keyOf(shared))
  assert.equal(await keyOf({ idempotencyKey: 7 }), "7")
  assert.equal(await keyOf({ headers: { "idempotency-key": "mine" } }), "mine")
  assert.equal(await keyOf({ idempotencyKey: false }), null)
  for (const idempotencyKey of [...noNames, "a\nb"]) await refused(() => keyOf({ idempotencyKey }))
})

test("an argument is sent as it is, or the call throws", async () => {
  const lossy = [NaN, -Infinity, new Date(NaN), new Map([[1, 2]]), new Set([1]), /a/, () => 1,
    Symbol("a"), new Uint8Array(1), new ArrayBuffer(1), new Error("a"), Promise.resolve(1),
    [undefined], new Array(1), "\udc00", { "\ud800": 1 }, new Number(NaN), new Blob(["a"])]
  for (const value of lossy) {
    await refused(() => object("Shop", "k").Set(value))
    await refused(() => object("Shop", "k").Set({ lines: [{ price: value }] }))
  }
  await refused(() => object("Shop", "k").Set({ price: NaN }), /"price"/)
  await object("Shop", "k").Set({ id: -(2n ** 63n), at: new Date(0), no: undefined,
    all: [1n, "1"] })
  assert.equal(sent.at(-1).body,
    `{"id":-9223372036854775808,"at":"1970-01-01T00:00:00.000Z","all":[1,"1"]}`)
})

test("an integer arrives as a BigInt if a number would print otherwise", async () => {
  const result = (text) => {
    answer = () => new Response(text)
    return object("Orders", "k").Next()
  }
  assert.equal(await result("9007199254740993"), 9007199254740993n)
  assert.deepEqual(await result(String.raw`{"9007199254740993":[-9007199254740993,9007199254740992,
    "\"9007199254740993\\",18446744073709551615,0.12345678901234568,1e+21,-0]}`),
  { "9007199254740993": [-9007199254740993n, 2 ** 53, "\"9007199254740993\\", 2n ** 64n - 1n,
    0.12345678901234568, 1e21, -0] })
  const long = "\n".repeat(4 << 20)
  assert.deepEqual(await result(`[${JSON.stringify(long)},9007199254740993]`),
    [long, 9007199254740993n])
  await assert.rejects(result("<html>Log in"), { name: "RingfenceError", outcome: "may-have-run" })
  await result("1")
})

test("options are not turned into words", async () => {
  const headersOf = async (options) => {
    await object("Cart", "k", options).Add(1)
    return sent.at(-1).headers
  }
  assert.equal((await headersOf({ timeout: 1000 / 3 })).get("Ringfence-Timeout"), "334ms")
  assert.equal((await headersOf({ timeout: 2 ** 32 })).get("Ringfence-Timeout"), "4294967296ms")
  assert.equal((await headersOf({ headers: { "X-Token": undefined } })).has("X-Token"), false)
  assert.equal((await headersOf({ headers: [["X-N", 1]] })).get("X-N"), "1")
  await refused(() => headersOf({ timeout: NaN }))
  await refused(() => headersOf({ headers: { "X-Token": {} } }))
})

test("a page does not hear did-not-run if a hidden first attempt may have run", async () => {
  globalThis.location = new URL("http://shop.test/")
  const page = await import("../ringfence.js?page")
  delete globalThis.location
  for (const [status, outcome] of [[400, "did-not-run"], [404, "did-not-run"],
    [429, "may-have-run"], [500, "may-have-run"], [503, "may-have-run"]]) {
    answer = () => new Response(JSON.stringify({ status, outcome: "did-not-run" }),
      { status, headers: { "Content-Type": "application/problem+json; charset=utf-8" } })
    await assert.rejects(page.object("Cart", "k").Add(1), { status, outcome })
    await assert.rejects(object("Cart", "k").Add(1), { status, outcome: "did-not-run" })
  }
})
