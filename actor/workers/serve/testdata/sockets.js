// A room whose clients send commands. It answers each with its result, as JSON.
/* global WebSocketPair, WebSocketRequestResponsePair */
import { DurableObject } from "cloudflare:workers"

const version = 1
const upgrade = (webSocket, headers) => new Response(null, { status: 101, webSocket, headers })
const attempt = (fn) => {
  try {
    return fn()
  } catch (e) {
    return String(e)
  }
}

const commands = {
  version: () => version,
  born: (room) => room.born,
  keep(room, ws, mib) { room.kept = new ArrayBuffer(mib << 20) },
  echo(room) { room.echoes = true },
  length: (room, ws, text) => text.length,
  restored: (room) => room.restored,
  count: ({ ctx }, ws, tag) => ctx.getWebSockets(tag).length,
  order: ({ ctx }, ws, tag) => ctx.getWebSockets(tag).map((s) => s.deserializeAttachment().name),
  state: ({ ctx }, ws) => [ctx.getTags(ws), ws.deserializeAttachment().name,
    ws.deserializeAttachment().seen instanceof Set, ws.deserializeAttachment().more?.length,
    ctx.getWebSocketAutoResponse()?.request, ctx.getWebSocketAutoResponseTimestamp(ws) !== null,
    ctx.getHibernatableWebSocketEventTimeout(), ctx.getWebSockets().includes(ws)],
  attach: (room, ws, n) =>
    ws.serializeAttachment({ ...ws.deserializeAttachment(), more: "x".repeat(n) }),
  auto({ ctx }, ws, request) {
    ctx.setWebSocketAutoResponse(request && new WebSocketRequestResponsePair(request, "pong"))
    ctx.setHibernatableWebSocketEventTimeout(5000)
  },
  answered: ({ ctx }, ws) => ctx.getWebSocketAutoResponseTimestamp(ws)?.getTime(),
  block({ ctx }) { ctx.blockConcurrencyWhile(() => scheduler.wait(20_000)) },
  tick() { setInterval(() => {}, 100_000) },
  spoil: ({ ctx }) => ctx.storage.kv.put("spoiled", true),
  reap({ ctx }, ws, ms) { ctx.storage.setAlarm(Date.now() + Number(ms)) },
  all({ ctx }, ws, n) {
    const text = "x".repeat(n)
    for (const socket of ctx.getWebSockets()) socket.send(text)
  },
  destroy({ ctx }, ws) {
    setTimeout(() => ws.send("earlier"), 5)
    setTimeout(() => [ws.send("own"), ctx.abort()], 5)
  },
  large: (room, ws, n) => ws.send(new Uint8Array(Number(n))),
  close: (room, ws) => [ws.close(4001, "mine"), room.note("closing", ws.readyState)],
  write({ ctx }, ws) {
    ctx.storage.kv.put("written", true)
    ws.send("written")
  },
  read: ({ ctx }) => ctx.storage.kv.get("written") ?? false,
  abort({ ctx }, ws) {
    ws.send("never")
    ctx.abort()
  },
  notes: ({ ctx }) => ctx.storage.kv.get("notes") ?? [],
}

export class Room extends DurableObject {
  plain = new Set()

  constructor(ctx, env) {
    super(ctx, env)
    if (ctx.storage.kv.get("spoiled")) throw new Error("spoiled")
    ctx.storage.kv.put("born", this.born = (ctx.storage.kv.get("born") ?? 0) + 1)
    this.restored = ctx.getWebSockets().length
  }

  note(...words) {
    const { kv } = this.ctx.storage
    kv.put("notes", [...kv.get("notes") ?? [], words.join(" ")])
  }

  notes() {
    return commands.notes(this)
  }

  alarm() {
    for (const ws of this.ctx.getWebSockets()) {
      if (Date.now() - (commands.answered(this, ws) ?? 0) > 15_000) ws.close(4008, "silent")
    }
  }

  async fetch(request) {
    const { searchParams: q } = new URL(request.url)
    if (q.has("refuse")) return new Response("no entry", { status: 403, headers: { x: "y" } })
    if (q.has("throw")) throw new RangeError("out of range")
    if (q.has("pass")) { // to that room, with the rest of the query
      const next = this.env.Room.getByName(q.get("pass"))
      return next.fetch(request.url.replace(/pass=\w+&?/, ""), request)
    }
    const [client, server] = Object.values(new WebSocketPair())
    if (q.has("plain")) {
      server.accept()
      server.addEventListener("message", (e) => this.webSocketMessage(server, e.data))
      server.addEventListener("close", (e) => this.note("close", e.code, e.reason, e.wasClean))
      server.addEventListener("error", (e) => this.note(e.message))
    } else {
      this.ctx.acceptWebSocket(server, q.getAll("tag"))
      server.serializeAttachment({ name: q.get("name"), seen: new Set() })
    }
    if (q.has("auto")) commands.auto(this, server, "ping")
    if (q.has("greet")) server.send(request.url)
    if (q.has("wait")) await scheduler.wait(Number(q.get("wait")))
    if (q.has("forget")) return new Response("forgotten", { status: 409 })
    if (q.has("close")) server.close(4003, "go away")
    return upgrade(client, q.has("headers")
      ? [["Sec-WebSocket-Protocol", "two"], ["Set-Cookie", "a=1"], ["Set-Cookie", "b=2"]] : [])
  }

  async webSocketMessage(ws, message) {
    if (this.echoes) return ws.send(message instanceof Blob ? await message.arrayBuffer() : message)
    if (typeof message !== "string") return ws.send(`${message.constructor.name}`)
    const [name, argument] = message.split(" ")
    if (name === "throw") throw new Error("thrown")
    if (name === "slow") {
      await scheduler.wait(Number(argument))
      return ws.send("slow")
    }
    const result = attempt(() => commands[name](this, ws, argument))
    if (ws.readyState === WebSocket.OPEN) ws.send(JSON.stringify(result ?? null))
  }

  webSocketClose(ws, code, reason, wasClean) {
    if (reason === "when") return this.note(commands.answered(this, ws))
    this.note("close", code, reason, wasClean, ws.readyState, ws.deserializeAttachment().name,
      this.ctx.getWebSockets().includes(ws), this.restored)
  }

  webSocketError(ws, error) {
    this.note(error)
  }
}

const routes = {
  room: (request, room) => room.fetch(request),
  notes: async (request, room) => Response.json(await room.notes()),

  async copy(request, room) {
    const response = await room.fetch(request), copy = new Response(response.body, response)
    copy.headers.append("Set-Cookie", "c=3")
    return copy
  },

  async drop(request, room) {
    await room.fetch(request)
    return new Response("dropped", { status: 401 })
  },

  catch: (request, room) => room.fetch(request).catch((e) => new Response(`${e}`, { status: 502 })),

  own() {
    const [client, server] = new WebSocketPair()
    server.accept()
    server.send("hello")
    server.onmessage = async ({ data }) => {
      if (data === "close") return server.close(4001, "mine")
      await scheduler.wait(1)
      server.send(typeof data === "string" ? data : `Blob ${await data.text()}`)
    }
    return upgrade(client)
  },

  // The Worker talks to the object itself, in a request that is no upgrade.
  async ask(request, room) {
    const { webSocket } = await room.fetch(request.url, { headers: { Upgrade: "websocket" } })
    webSocket.accept()
    webSocket.send("count")
    const { data } = await new Promise((resolve) => webSocket.addEventListener("message", resolve))
    webSocket.close(4002, "done")
    return new Response(data)
  },

  async proxy(request, room) {
    const { webSocket: far } = await room.fetch(request), [client, near] = new WebSocketPair()
    for (const [from, to] of [[near, far], [far, near]]) {
      from.accept()
      from.addEventListener("message", ({ data }) => to.send(data))
      from.addEventListener("close", ({ code, reason }) => to.close(code, reason))
    }
    return upgrade(client)
  },
}

export default {
  fetch(request, env) {
    const [, route, name] = new URL(request.url).pathname.split("/")
    return routes[route](request, env.Room.getByName(name ?? "lobby"))
  },
}
