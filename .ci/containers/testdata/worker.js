/* global WebSocketPair */
import { DurableObject } from "cloudflare:workers"

export class Tally extends DurableObject {
  async fetch(request) {
    const { storage } = this.ctx
    switch (new URL(request.url).pathname) {
      case "/socket": {
        const [client, server] = Object.values(new WebSocketPair())
        this.ctx.acceptWebSocket(server)
        return new Response(null, { status: 101, webSocket: client })
      }
      case "/large":
        storage.sql.exec("CREATE TABLE t (b)")
        for (let i = 0; i < 20; i++) storage.sql.exec("INSERT INTO t VALUES (randomblob(1000000))")
        return Response.json(storage.sql.exec("SELECT sum(length(b)) n FROM t").one().n)
      case "/count":
        await storage.put("n", ((await storage.get("n")) ?? 0) + 1)
        return Response.json(await storage.get("n"))
      default:
        return Response.json(Object.fromEntries(request.headers))
    }
  }

  webSocketMessage(socket, message) {
    socket.send(`echo ${message}`)
  }
}

export default { fetch: (request, env) => env.TALLY.getByName("one").fetch(request) }
