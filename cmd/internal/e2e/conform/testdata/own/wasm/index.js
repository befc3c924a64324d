import { DurableObject } from "cloudflare:workers"
import { run, thrown } from "../cases.js"
import tiny from "./tiny.wasm"
import queried from "./tiny.wasm?module"

const imports = { host: { map: n => 2 * n } }
const start = (given = imports, module = tiny) => new WebAssembly.Instance(module, given).exports
const atTop = await WebAssembly.instantiate(tiny, imports)
const empty = new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0])

export class Sum extends DurableObject {
  async add(n) {
    const { exports } = await WebAssembly.instantiate(tiny, imports)
    const sum = exports.add(await this.ctx.storage.get("sum") ?? 0, n)
    await this.ctx.storage.put("sum", sum)
    return sum
  }

  // The bytes are stored within a call from the module.
  keepMemory() {
    const { kv } = this.ctx.storage
    const wasm = start({ host: { map: () => kv.put("bytes", view.slice()) } })
    const view = new Uint8Array(wasm.memory.buffer, 0, 2).fill(7)
    wasm.mapByte(0)
    return kv.get("bytes")
  }
}

const cases = {
  "a module": () => [tiny instanceof WebAssembly.Module, String(tiny),
    WebAssembly.Module.imports(tiny), WebAssembly.Module.exports(tiny)],
  "with a query": () => start(imports, queried).add(1, 2),
  "a dynamic import": async () => start(imports, (await import("./tiny.wasm")).default).add(3, 4),
  "at the top level": () => [atTop instanceof WebAssembly.Instance, atTop.exports.add(2 ** 31, -1)],
  "memory and imports"() {
    const { memory, mapByte } = start(), before = memory.buffer
    new TextEncoder().encodeInto("a", new Uint8Array(before, 9))
    return [mapByte(9), memory.grow(1), before.byteLength, memory.buffer.byteLength]
  },
  async "memory in web APIs"() {
    const view = new Uint8Array(start().memory.buffer, 8, 2).fill(97)
    return [new TextDecoder().decode(view), await new Response(view).text(),
      await crypto.subtle.digest("SHA-1", view), crypto.getRandomValues(view) === view]
  },
  "beyond the maximum": () => thrown(() => start().memory.grow(2)),
  "a trap": () => start().divide(1, 0),
  "an import throws": () => start({ host: { map() { throw new URIError("mine") } } }).mapByte(0),
  "an import is missing": () => thrown(() => WebAssembly.instantiate(tiny, { host: {} })),
  "validate": () => [WebAssembly.validate(empty), WebAssembly.validate(empty.slice(1))],
  "bytes to Module": () => thrown(() => new WebAssembly.Module(empty)),
  "bytes to compile": () => thrown(() => WebAssembly.compile(empty)),
  "bytes to instantiate": () => thrown(() => WebAssembly.instantiate(empty)),
  "streaming": () => [typeof WebAssembly.compileStreaming, typeof WebAssembly.instantiateStreaming],
  async "in objects"(env) {
    const a = env.SUM.getByName("a"), b = env.SUM.getByName("b")
    return [await a.add(1), ...await Promise.all([a.add(2), b.add(5)]), await a.keepMemory()]
  },
}

export default { fetch: (_, env) => run(cases, env) }
