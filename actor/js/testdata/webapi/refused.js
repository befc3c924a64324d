/* global test, is, thrown, HTMLRewriter */

test("use throws", async () => {
  class Mine extends HTMLRewriter {}
  for (const [use, want] of [
    [() => new Mine(), "Error: HTMLRewriter"],
    [() => caches.default.match("http://a/"), "Error: caches"],
  ]) {
    is(await thrown(use), `${want} is not supported by Ringfence`)
  }
})

test("libraries can test for these", () => {
  is(["WebAssembly", "URLPattern"].filter((name) => name in globalThis), [])
})
