import { DurableObject } from "cloudflare:workers"
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks"
import * as nodeCrypto from "node:crypto"
import { env as variables } from "node:process"
import * as timers from "node:timers/promises"
import { bytes, outcome, run } from "../cases.js"

const local = new AsyncLocalStorage(), now = () => local.getStore()

export class Traced extends DurableObject {
  trace(name) {
    return local.run(name, async () => [
      await this.ctx.storage.get("a").then(now),
      await this.ctx.blockConcurrencyWhile(async () => now()),
      await this.ctx.storage.transaction(async () => now()),
      this.ctx.storage.transactionSync(now),
      await scheduler.wait(1).then(now)])
  }

  outside() { return now() }
}

const cases = {
  run: () => [local.run(1, (a, b) => [now(), a, b, local.run(2, now), now()], "a", "b"), now()],
  exit: () => local.run(1, () => local.exit(now)),
  "two at once": () => Promise.all([2, 1].map(n => local.run(n, async () => {
    await scheduler.wait(n)
    await null
    return now()
  }))),
  "after an exception": async () => [await outcome(() => local.run(1, async () => {
    await null
    throw new Error(now())
  })), now()],
  callbacks: () => local.run(1, () => Promise.all([setTimeout, queueMicrotask]
    .map(later => new Promise(resolve => later(() => resolve(now())))))),
  "a promise of another context"() {
    const promise = local.run(1, () => scheduler.wait(1))
    return local.run(2, async () => { await promise; return now() })
  },
  generators: () => local.run(1, async () => {
    const seen = []
    for await (const n of (async function* () { await null; yield now() })()) seen.push(n, now())
    return seen
  }),
  "async functions are known as such"() {
    const AsyncFunction = Object.getPrototypeOf(async () => {}).constructor
    class Kinds {
      async method(a, b = 1) { return a + b }
      static async shared({ a }) { return a }
      async ["com" + "puted"]() {}
      async größe() {}
      async #hidden() {}
      get hidden() { return this.#hidden }
      field = async (...args) => args
      plain() { return (async () => {})() }
    }
    async function declared() {}
    const k = new Kinds(), literal = { async a() {}, async "b c"() {}, d: async function () {} }
    return [k.method, Kinds.shared, k.computed, k.größe, k.hidden, k.field, declared,
      ...Object.values(literal), k.plain, () => {}].map(fn => fn instanceof AsyncFunction)
  },
  snapshots: () => [local.run(1, () => AsyncLocalStorage.snapshot())(now),
    local.run(2, () => AsyncLocalStorage.bind(now))(),
      local.run(3, () => AsyncResource.bind(now))()],
  "a body and a digest": () => local.run(1, async () => {
    await crypto.subtle.digest("SHA-1", await new Response(new Blob(["a"]).stream()).bytes())
    return now()
  }),
  "in an object": env => Promise.all(["a", "b"].map(n => env.TRACED.getByName("a").trace(n))),
  "not across a call": env => local.run(1, async () =>
    [await env.TRACED.getByName("a").outside(), now()]),
  "process.env": () => [process.env.TEXT, variables.TEXT, process.env.NONE],
  nextTick: () => new Promise(resolve => process.nextTick(resolve, 1)),
  createHash: () => ["md5", "sha1", "sha256"]
    .map(name => nodeCrypto.createHash(name).update("a").update(bytes("b")).digest("base64url")),
  createHmac: () => nodeCrypto.createHmac("sha256", "key").update("6162", "hex").digest("hex"),
  "a secret key"() {
    const key = nodeCrypto.createSecretKey("key", "utf8")
    return [key instanceof nodeCrypto.KeyObject, key.type, key.symmetricKeySize,
      key.export().toString("hex"), key.export({ format: "jwk" }).k,
      nodeCrypto.createHmac("sha256", key).update("ab").digest("hex")]
  },
  "promises of timers wait": () =>
    Promise.race([timers.setTimeout(1, "timer"), new Promise(resolve => {
      Promise.resolve("job").then(v => v).then(v => v).then(resolve)
    })]).then(async first => [first, await timers.setTimeout(1, 2), await timers.setImmediate(3)]),
  async "an aborted timer"() {
    const error = await outcome(() => timers.setTimeout(1, 1, { signal: AbortSignal.abort("why") }))
    return [error, error.code, error.cause]
  },
  "an unknown hash": () => nodeCrypto.createHash("none"),
  random: () => [nodeCrypto.randomBytes(3).toString("hex").length, nodeCrypto.randomUUID().length,
    nodeCrypto.randomInt(4, 5), nodeCrypto.webcrypto.subtle === crypto.subtle],
}

export default { fetch: (_, env) => run(cases, env) }
