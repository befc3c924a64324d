// Drives ringfence.js against a port whose URL is the first argument. Says nothing if all is well.
import assert from "node:assert/strict"
import { object, RingfenceError } from "../ringfence.js"

const url = process.argv[2]
const desk = (key, options) => object("Desk", key, { url, ...options })

assert.equal(await desk("js").Add(5), 5)
assert.equal(await desk("js").Rest(), undefined)
assert.deepEqual(await desk("js").Write({ text: "hi" }), { text: "hi" })
for (const key of ["a b", "a/b", "100%", ".", "..", "a/../b", "%2e%2e", "grün", "?#"]) assert.equal(await desk(key).Key(), key)
for (let i = 0; i < 2; i++) assert.equal(await desk("once", { idempotencyKey: "a" }).Add(1), 1)
for (const key of ["https://example.com/x", "QUJD//8=", "dir/", "/", "a\\b", "a;b", "a+b&c=d/"]) assert.equal(await desk(key).Key(), key)
const names = ["größe", "鍵", "k", " k", "k ", '"k"', '"k\\"']
for (let i = 0; i < 2; i++) {
  for (const [n, idempotencyKey] of names.entries()) assert.equal(await desk("names", { idempotencyKey }).Add(1), n + 1)
}
assert.equal(await desk("large").Add(2n ** 53n + 1n), 2n ** 53n + 1n)

const failure = (promise) => promise.then(() => assert.fail("no error"), (e) => e)
const sold = await failure(desk("js").Sold())
assert.ok(sold instanceof RingfenceError)
assert.deepEqual([sold.status, sold.code, sold.outcome, sold.app, sold.object, sold.message], [422, "App", "ran", "sold-out", "Desk/js", "only 2 left"])
assert.equal((await failure(desk("js", { timeout: 50 }).Wait())).code, "Deadline")
assert.equal((await failure(desk("js", { signal: AbortSignal.abort() }).Rest())).name, "AbortError")
assert.equal((await failure(object("Desk", "js", { url: "http://127.0.0.1:1" }).Rest())).outcome, "may-have-run")
assert.equal((await failure(desk("js").Add(1, 2))).name, "TypeError")

const same = desk("js")
assert.equal(await same, same)

// A refusal says when to come again, and the call is not repeated.
assert.equal(sold.retryAfter, undefined)
let refusals = 0
globalThis.fetch = async () => {
  refusals++
  return new Response(JSON.stringify({ code: "Overloaded", outcome: "did-not-run" }),
    { status: 429, headers: { "Content-Type": "application/problem+json", "Retry-After": "3" } })
}
assert.deepEqual([(await failure(desk("js").Rest())).retryAfter, refusals], [3000, 1])
