/* global test, is, thrown, HTMLRewriter */

test("use throws", async () => {
  class Mine extends HTMLRewriter {}
  for (const [use, want] of [
    [() => new Mine(), "Error: HTMLRewriter"],
    [() => new EventSource("http://a/"), "Error: EventSource"],
  ]) {
    is(await thrown(use), `${want} is not supported by Ringfence`)
  }
})

test("libraries can test for these", () => {
  is(["WebAssembly"].filter((name) => name in globalThis), [])
})
