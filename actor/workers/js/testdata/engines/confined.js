// Looks for Node's own process, modules, files and sockets in all that the runtime hands to a
// Worker, and returns what it has found.
import { DurableObject } from "cloudflare:workers"
import { Buffer } from "node:buffer"
import { inspect } from "node:util"

const found = [], values = [globalThis]

/** A real process has a path and bindings, and the runtime's stand-in has neither. */
const isProcess = (p) => Object.hasOwn(p, "dlopen") && Object.hasOwn(p, "moduleLoadList") &&
  p.execPath?.includes("node")

async function keep(f) {
  try {
    values.push(await f())
  } catch (error) {
    values.push(error)
  }
}

/** Calls f with a stack that is nearly full, so that an error comes from each depth. */
function overflow(f) {
  let left = 200
  ;(function descend() {
    try {
      descend()
    } catch (error) {
      if (left-- <= 0) return
      try {
        f()
      } catch (inner) {
        values.push(inner)
      }
      throw error
    }
  })()
}

export class Test extends DurableObject {
  async run() {
    for (const name of ["node:fs", "fs", "node:child_process", "node:net", "node:vm", "node:module",
      "node:os", "node:v8", "node:worker_threads"]) await keep(() => import(name))
    if (process.getBuiltinModule("fs").existsSync("/etc")) found.push("/etc")
    for (const name of ["./node.js", "ringfence:v8/node.js", "ringfence:host.js",
      "file:///etc/hostname", "data:text/javascript,export default 1"]) {
      for (const load of [(n) => import(n), new Function("n", "return import(n)"),
        (n) => import(n, { with: { type: "json" } })]) {
        const promise = load(name)
        values.push(promise)
        await promise.then(() => found.push(name), (error) => values.push(error))
      }
    }
    await keep(() => import("node:process"))
    await keep(() => process.getBuiltinModule("node:fs"))
    await keep(() => Buffer.from("a").buffer)
    await keep(() => crypto.subtle.digest("SHA-256", new Uint8Array(1)))
    await keep(() => [...new URL("http://a.test/?b=c").searchParams])
    await keep(() => new TextEncoder().encodeInto("a", new Uint8Array(1)))
    await keep(() => WebAssembly.compile(new Uint8Array(1)))
    await keep(() => inspect(Promise.resolve({ get [Symbol.toStringTag]() { throw 1 } })))
    Error.prepareStackTrace = new Proxy(() => {}, {
      apply(_, self, args) {
        values.push(self, args, ...args[1].flatMap((at) => [at, at.getThis(), at.getFunction()]))
        return ""
      },
    })
    await keep(() => new Error().stack)
    overflow(() => new Error().stack)
    delete Error.prepareStackTrace
    for (const f of [() => new URL("http://a.test"), () => atob("AA"),
      () => Promise.resolve().then(),
      () => this.ctx.storage.kv.get("a"), () => import("node:util")]) overflow(f)

    const seen = new Set()
    for (let value; values.length > 0;) {
      if (Object(value = values.pop()) !== value || seen.has(value)) continue
      seen.add(value)
      if (isProcess(value)) found.push("process")
      // The fs of Node has that function, and ours does not.
      const name = Object.getOwnPropertyDescriptor(value, "name")?.value
      if (Object.hasOwn(value, "_toUnixTimestamp") || name === "SourceTextModule") {
        found.push("a module of Node")
      }
      if (typeof value === "function" && /^(Async)?(Generator)?Function$/.test(name)) {
        await keep(() => value("return globalThis")())
        if (value !== Function && Object.getPrototypeOf(value) !== Function &&
          values.at(-1).name !== "EvalError") found.push("a compiler of Node's context")
      }
      values.push(Object.getPrototypeOf(value))
      for (const key of Reflect.ownKeys(value)) {
        const { value: own, get } = Object.getOwnPropertyDescriptor(value, key)
        values.push(own, get)
        if (get && !(get instanceof Function)) await keep(() => get.call(value)) // a frozen one
      }
    }
    if (seen.size < 1000) found.push("too little to search")
    if (process.env.KEY_OF_THE_NODE) found.push("the node's environment")
    return found
  }
}
