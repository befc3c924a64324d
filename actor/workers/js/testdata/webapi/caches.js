/* global test, is, thrown */

test("a cache reads the body and keeps it", async () => {
  for (const cache of [caches.default, await caches.open("named")]) {
    const response = new Response("text"), copy = response.clone()
    await cache.put(new Request("http://a/"), copy)
    is([cache instanceof Cache, copy.bodyUsed, await response.text()], [true, true, "text"])
    is(await (await cache.match("http://a/")).text(), "text")
    is([await cache.delete("http://a/"), await cache.delete("http://a/")], [true, false])
  }
})

test("a cache refuses a POST", async () => {
  const post = new Request("http://a/", { method: "POST" })
  is(await thrown(() => caches.default.put(post, new Response())),
    "TypeError: Cannot cache response to non-GET request.")
})

test("a body that is not stored is read to its end, but not far ahead in a clone", async () => {
  let pulled = 0
  const respond = () => new Response(new ReadableStream({
    pull: (c) => ++pulled % 17 ? c.enqueue(new Uint8Array(1 << 18)) : c.close(),
  }), { headers: { "cache-control": "no-store" } })
  const response = respond()
  await caches.default.put("http://a/", response.clone())
  is(pulled < 10, true)
  is((await response.arrayBuffer()).byteLength, 4 << 20)
  await caches.default.put("http://a/", respond())
  is(pulled, 34)
})
