import { DurableObject } from "cloudflare:workers"
import { line, run, show } from "../cases.js"

const upgrade = (webSocket, headers) => new Response(null, { status: 101, webSocket, headers })

export class Room extends DurableObject {
  closes = []

  fetch(request) {
    const query = new URL(request.url).searchParams
    if (query.has("refuse")) return new Response("no", { status: 403,
      headers: { "X-Why": "full" } })
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server, query.getAll("tag"))
    this.ctx.setWebSocketAutoResponse(new WebSocketRequestResponsePair("ping", "pong"))
    server.serializeAttachment({ name: query.get("name"), since: new Date(5) })
    server.send(`welcome, one of ${this.ctx.getWebSockets().length}`)
    if (query.has("brief")) server.close(4001, "brief")
    return upgrade(client, query.has("protocol") ? { "Sec-WebSocket-Protocol": "two", "X-A": 1 }
      : {})
  }

  async webSocketMessage(socket, message) {
    const { ctx } = this, names = sockets => sockets.map(s => s.deserializeAttachment().name).sort()
    if (typeof message !== "string") return socket.send(new Uint8Array(message).reverse())
    const [command, arg] = message.split(" ")
    socket.send(await line(command, {
      me: () => [ctx.getTags(socket), socket.deserializeAttachment(), socket.readyState,
        socket instanceof WebSocket, ctx.getWebSockets().includes(socket)],
      tagged: () => names(ctx.getWebSockets(arg)),
      all: () => ctx.getWebSockets().forEach(s => s.send(arg)),
      rename: () => socket.serializeAttachment({ name: arg }),
      pinged: () => [ctx.getWebSocketAutoResponseTimestamp(socket) instanceof Date,
        ctx.getWebSocketAutoResponse().response],
      large: () => socket.serializeAttachment("x".repeat(20_000)),
      badCode: () => socket.close(1005),
      again: () => ctx.acceptWebSocket(socket),
      accept: () => socket.accept(),
      manyTags: () => ctx.acceptWebSocket(new WebSocketPair()[1], [..."abcdefghijk"]),
      wait: () => new Promise(resolve => { this.release = resolve }),
      release: () => { setTimeout(this.release, 0, "released") },
      kick() {
        const [other] = ctx.getWebSockets(arg)
        other.close(4000, "kicked")
        return other.readyState
      },
    }[command]))
  }

  webSocketClose(socket, ...args) {
    if (socket.deserializeAttachment().name !== "b") return
    for (const other of this.ctx.getWebSockets("watch")) other.send(`b has left: ${show(args)}`)
  }
}

function echo(server, heard) {
  server.accept()
  server.send("welcome")
  server.addEventListener("message", async ({ data, type }) => {
    if (data === "bye") return server.close(1000, "bye")
    server.send(show([type, data instanceof Blob ? ["Blob", await data.bytes()] : data]))
  })
  server.addEventListener("close", e =>
    heard(show([e.code, e.reason, e.wasClean, server.readyState])))
}

export class Classic {
  sockets = []

  fetch() {
    const { 0: client, 1: server } = new WebSocketPair()
    this.sockets.push(server)
    echo(server, text => server === this.sockets[0] || this.sockets[0].send(text))
    return upgrade(client)
  }
}

const next = socket => new Promise(resolve =>
  socket.addEventListener("message", event => resolve(event.data), { once: true }))

const cases = {
  constants: () => [WebSocket.OPEN, WebSocket.CLOSED, WebSocket.READY_STATE_OPEN],
  "a new socket": () => (s =>
    [s.readyState, s.url, s.protocol, s.binaryType])(new WebSocketPair()[0]),
  "send before accept": () => new WebSocketPair()[0].send("a"),
  "send after close"() {
    const socket = new WebSocketPair()[0]
    socket.accept()
    socket.close()
    socket.send("a")
  },
  "a socket with status 200": () => new Response(null, { webSocket: new WebSocketPair()[0] }),
  "both ends here"() {
    const [client, server] = Object.values(new WebSocketPair())
    echo(server, () => {})
    client.accept()
    return next(client)
  },
  async "the Worker as an object's client"(env) {
    const { status, webSocket } = await env.ROOM.getByName("inner")
      .fetch("http://a/?name=w", { headers: { Upgrade: "websocket" } })
    webSocket.accept()
    const first = await next(webSocket)
    webSocket.send("tagged")
    const second = await next(webSocket)
    webSocket.close(1000)
    return [status, first, second]
  },
}

export default {
  async fetch(request, env) {
    const [, kind, name] = new URL(request.url).pathname.split("/")
    switch (kind) {
    case "room": return env.ROOM.getByName(name).fetch(request)
    case "classic": return env.CLASSIC.getByName(name).fetch(request)
    case "wrapped": {
      const response = await env.ROOM.getByName(name).fetch(request)
      const copy = new Response(response.body, response)
      copy.headers.set("X-Wrapped", "yes")
      return copy
    }
    case "worker": {
      const [client, server] = Object.values(new WebSocketPair())
      echo(server, () => {})
      return upgrade(client)
    }
    }
    return run(cases, env)
  },
}
