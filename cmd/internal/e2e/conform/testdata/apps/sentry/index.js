import * as Sentry from "@sentry/cloudflare"
import { DurableObject } from "cloudflare:workers"

const makeOptions = () => ({ dsn: "http://key@127.0.0.1:9100/1", tracesSampleRate: 1 })

class PlainTill extends DurableObject {
  async add() {
    await this.ctx.storage.put("n", 1)
    return this.ctx.storage.sql.exec("SELECT 2 AS n").one().n
  }

  async arm() { await this.ctx.storage.setAlarm(Date.now() + 50) }

  alarm() { Sentry.captureException(new Error("from the alarm")) }

  fetch(request) {
    if (!request.headers.has("upgrade")) throw new RangeError("from the object")
    const [client, socket] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(socket)
    return new Response(null, { status: 101, webSocket: client })
  }

  webSocketMessage(socket, message) { socket.send(`echo ${message}`) }
}

export const Till = Sentry.instrumentDurableObjectWithSentry(makeOptions, PlainTill)

// Reports must name these two as the top of the stack.
function explode() { throw new Error("from the Worker") }
function readNull(order) { return order.total }

export default Sentry.withSentry(makeOptions, {
  async fetch(request, env) {
    const { pathname } = new URL(request.url)
    const till = env.Till.getByName("t")
    if (pathname === "/throw") explode()
    if (pathname === "/null") readNull(null)
    if (pathname === "/object") return till.fetch(request).catch(() => new Response("caught"))
    if (pathname === "/alarm") await till.arm()
    return Response.json([
      await till.add(),
      await env.DB.prepare("SELECT 3 AS n").first("n"),
      await (await fetch("http://127.0.0.1:9100/echo")).json(),
    ])
  },
})
