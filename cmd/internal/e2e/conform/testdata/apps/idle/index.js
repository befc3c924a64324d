// Objects with hibernating sockets, and no work between two messages.
import { DurableObject } from "cloudflare:workers"
import { readRelease } from "../release.js"

export class Idle extends DurableObject {
  fetch() {
    const [client, socket] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(socket)
    return new Response(null, { status: 101, webSocket: client })
  }

  webSocketMessage(socket) {
    socket.send(String(readRelease(this.env)))
  }
}

export default {
  fetch: (request, env) => env.Idle.getByName(new URL(request.url).pathname).fetch(request),
}
