import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
import { bytes, outcome, run, thrown } from "../../cases.js"

const get = async (service, path, init) => (await service.fetch(`http://b/${path}`, init)).text()

/** Ringfence adds a sentence with both versions. */
const refusal = async fn => `${await outcome(fn)}`.replace(/ The caller is .*/, "")

async function talk(service, path) {
  const { webSocket } =
    await service.fetch(`http://b/${path}`, { headers: { upgrade: "websocket" } })
  webSocket.accept()
  webSocket.send("hello")
  const { data } = await new Promise(resolve => webSocket.addEventListener("message", resolve))
  webSocket.close(1000)
  return data
}

export class Desk extends DurableObject {
  fetch(request) { return this.env.BACK.fetch(request) }
  talk() { return talk(this.env.BACK, "socket") }
  async repeat() {
    let sum = 0
    for (let i = 0; i < 50; i++) sum += (await this.env.NAMED.echo(i))[0]
    return sum
  }
  async refused() {
    const init = { headers: { upgrade: "websocket" } }
    const response = await this.env.PLAIN.fetch("http://b/", init)
    return [response.status, response.webSocket, await response.text()]
  }
  upgrade() { return this.env.BACK.fetch("http://b/socket", { headers: { upgrade: "websocket" } }) }
}

const cases = {
  binding: env => [`${env.BACK}`, env.BACK.constructor.name, Object.keys(env.BACK), env.BACK.then],
  "an instance for each call": async env => [await env.NAMED.count(), await env.NAMED.count()],
  values: env => env.NAMED.echo(1n, new Map([[1, new Date(5)]]), undefined, bytes("a")),
  getters: async env => [await env.NAMED.settings, await env.NAMED.settings.props.tenant],
  "no props": env => env.MAIN.readProps(),
  exception: env => env.NAMED.fail().catch(e => [e, e instanceof RangeError, e.code, e.remote]),
  "an instance of a class": env => env.NAMED.leak(),
  "no such method": env => refusal(() => env.NAMED.nothing()),
  "a field": env => refusal(() => env.NAMED.calls),
  env: env => refusal(() => env.NAMED.env.OWNER),
  ctx: env => refusal(() => env.NAMED.ctx),
  reserved: env => env.NAMED.alarm(),
  "plain object": env => env.PLAIN.greet("ann"),
  "plain object, two arguments": env => thrown(() => env.PLAIN.greet(1, 2)),
  "plain object, no argument": env => thrown(() => env.PLAIN.greet()),
  "plain object, no such method": env => refusal(() => env.PLAIN.nothing(1)),
  itself: env => env.SELF.descend(5),
  "fetch of a class": env => get(env.NAMED, ""),
  "fetch of a plain object": env => get(env.PLAIN, ""),
  "no fetch": env => get(env.EMPTY, ""),
  request: env => get(env.BACK, "show?q", { method: "PUT", body: "abc", cf: { note: 1 } }),
  response: env => env.BACK.fetch("http://b/show").then(r => [r.status, r.statusText, r.url]),
  head: env => get(env.BACK, "show", { method: "HEAD" }),
  "relative URL": env => thrown(() => env.BACK.fetch("/show")),
  redirect: env => get(env.BACK, "moved"),
  "fetch throws": env => get(env.BACK, "fail").catch(e => [e, e.remote]),
  "broken stream": async env => await thrown(() => get(env.BACK, "broken")) !== "nothing",
  gzip: async env => [await get(env.BACK, "automatic"), await get(env.BACK, "manual")],
  large: async env =>
    (await get(env.BACK, "echo", { method: "POST", body: "x".repeat(3e6) })).length,
  signal: env => thrown(() => get(env.BACK, "slow", { signal: AbortSignal.timeout(10) })),
  assets: env => get(env.FILES, "file.txt"),
  sockets: async env => [await talk(env.BACK, "socket"), await talk(env.BACK, "room")],
  "calls of an object": env => env.DESK.getByName("a").repeat(),
  "socket of an object": env => env.DESK.getByName("a").talk(),
  "no upgrade for an object": env => env.DESK.getByName("a").refused(),
  "a socket in RPC": env => thrown(() => env.DESK.getByName("b").upgrade()),
}

export default class extends WorkerEntrypoint {
  fetch(request) {
    if (request.url.endsWith("?desk")) return this.env.DESK.getByName("a").fetch(request)
    return request.url.endsWith("/") ? run(cases, this.env) : this.env.BACK.fetch(request)
  }
  async descend(n) { return n && 1 + await this.env.SELF.descend(n - 1) }
}
