import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
import { bytes } from "../../cases.js"

export class Room extends DurableObject {
  fetch() {
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    return new Response(null, { status: 101, webSocket: client })
  }
  webSocketMessage(socket, text) { socket.send(`room: ${text}`) }
}

export class Empty extends WorkerEntrypoint {}

export class Named extends WorkerEntrypoint {
  calls = 0
  count() { return [++this.calls, this.ctx.props.seen = (this.ctx.props.seen ?? 0) + 1] }
  echo(...args) { return args }
  get settings() { return { props: this.ctx.props, env: Object.keys(this.env).sort() } }
  fail() { throw Object.assign(new RangeError("too far"), { code: 7 }) }
  leak() { return new (class Private {})() }
  alarm() { return "alarm" }
  fetch(...args) { return Response.json([args.length, this.ctx.props]) }
}

export const plain = {
  greet: (name, env, ctx) => [name, env.OWNER, ctx.props],
  fetch: (request, env, ctx) => Response.json([env.OWNER, ctx.props]),
}

const zip = text => new Response(text).body.pipeThrough(new CompressionStream("gzip"))

const routes = {
  show: async request => Response.json([request.method, request.url, [...request.headers],
    request.cf?.note, await request.text()], { status: 201, statusText: "Made" }),
  echo: request => new Response(request.body),
  moved: () => Response.redirect("http://elsewhere/show"),
  fail() { throw new RangeError("too far") },
  broken: () => new Response(new ReadableStream({
    start: c => c.enqueue(bytes("a")),
    pull: async c => c.error(await scheduler.wait(1) ?? new RangeError("torn")),
  })),
  automatic: () => new Response("text", { headers: { "content-encoding": "gzip" } }),
  manual: () => new Response(zip("text"),
    { headers: { "content-encoding": "gzip" }, encodeBody: "manual" }),
  slow: () => scheduler.wait(20000),
  room: (request, env) => env.ROOM.getByName("a").fetch(request),
  socket() {
    const [client, server] = Object.values(new WebSocketPair())
    server.accept()
    server.addEventListener("message", ({ data }) =>
      data === "bye" ? server.close(4000, "done") : server.send(`back: ${data}`))
    return new Response(null, { status: 101, webSocket: client })
  },
}

// Wrangler wraps only the default export in middleware, which catches exceptions and drains bodies.
export class Routes extends WorkerEntrypoint {
  fetch(request) { return routes[new URL(request.url).pathname.slice(1)](request, this.env) }
}

export default class extends WorkerEntrypoint {
  readProps() { return this.ctx.props }
}
