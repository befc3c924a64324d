// @ts-nocheck: the package is installed only for a measurement.
// The WebAssembly of --compute. It is a Worker of its own, because QuickJS refuses it.
import { initWasm, Resvg } from "@resvg/resvg-wasm"
import module from "@resvg/resvg-wasm/index_bg.wasm"

const circles = Array.from({ length: 100 }, (_, i) =>
  `<circle cx="${i * 6}" cy="${i * 37 % 315}" r="30" fill="#${100 + i * 8}" opacity=".5"/>`)
const svg =
  `<svg xmlns="http://www.w3.org/2000/svg" width="600" height="315">${circles.join("")}</svg>`

/** @type {Promise<void> | undefined} */
let ready

export default {
  /** @param {Request} request */
  async fetch(request) {
    if (request.url.includes("/probe/")) return new Response()
    await (ready ??= initWasm(module))
    const drawing = new Resvg(svg), image = drawing.render(), png = image.asPng()
    image.free()
    drawing.free()
    return new Response(png)
  },
}
