/* global test, is, thrown */

test("use throws", async () => {
  class Mine extends EventSource {}
  for (const [use, want] of [
    [() => new Mine(), "Error: EventSource"],
    [() => new EventSource("http://a/"), "Error: EventSource"],
  ]) {
    is(await thrown(use), `${want} is not supported by Ringfence`)
  }
})

test("libraries can test for these", () => {
  is("WebAssembly" in globalThis, "DisplayNames" in Intl) // V8 has both
})
