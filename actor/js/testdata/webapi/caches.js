/* global test, is, thrown */

test("a cache reads the body and keeps nothing", async () => {
  for (const cache of [caches.default, await caches.open("named")]) {
    const response = new Response("text"), copy = response.clone()
    await cache.put(new Request("http://a/"), copy)
    is([cache instanceof Cache, copy.bodyUsed, await response.text()], [true, true, "text"])
    is(await cache.match("http://a/") === undefined, true)
    is(await cache.delete("http://a/"), false)
  }
})

test("a cache refuses a POST", async () => {
  const post = new Request("http://a/", { method: "POST" })
  is(await thrown(() => caches.default.put(post, new Response())),
    "TypeError: Cannot cache response to non-GET request.")
})
