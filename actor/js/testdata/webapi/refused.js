/* global test, is, thrown, HTMLRewriter */

test("use throws", async () => {
  class Mine extends HTMLRewriter {}
  for (const [use, want] of [
    [() => new Mine(), "Error: HTMLRewriter"],
    [() => new CompressionStream("gzip"), "Error: CompressionStream"],
    [() => caches.default.match("http://a/"), "Error: caches"],
    [() => new TextDecoder("latin1"), 'RangeError: TextDecoder for "latin1"'],
    [() => new Blob().stream().getReader({ mode: "byob" }), "TypeError: ReadableStreamBYOBReader"],
  ]) {
    is(await thrown(use), `${want} is not supported by Ringfence`)
  }
})

test("libraries can test for these", () => {
  is(["Intl", "WebAssembly", "URLPattern"].filter((name) => name in globalThis), [])
})
