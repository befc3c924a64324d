// Each side of a WebSocket closes only its own direction.
import { DurableObject } from "cloudflare:workers"
import { run } from "../cases.js"

const upgrade = { headers: { upgrade: "websocket" } }

export class Room extends DurableObject {
  #heard = []
  #closed = Promise.withResolvers()

  fetch(request) {
    const [client, server] = Object.values(new WebSocketPair())
    if (request.url.endsWith("accept")) {
      server.accept({ allowHalfOpen: true })
      server.addEventListener("message", e => this.webSocketMessage(server, e.data))
      server.addEventListener("close", e => this.webSocketClose(server, e.code))
    } else {
      this.ctx.acceptWebSocket(server)
    }
    return new Response(null, { status: 101, webSocket: client })
  }

  webSocketMessage(ws, message) {
    this.#heard.push([message, ws.readyState])
    if (message === "kick") ws.close(4000, "kicked")
    else if (ws.readyState === WebSocket.OPEN) ws.send(`re: ${message}`)
  }

  async webSocketClose(ws, code) {
    const wasKicked = this.#heard[0][0] === "kick" // then workerd's code varies with the client
    this.#heard.push(wasKicked ? "closed" : [code, ws.readyState])
    this.#closed.resolve()
    if (wasKicked) return
    ws.send("bye")
    await scheduler.wait(1)
    ws.send("after a timer")
    ws.close(4001, "confirmed")
  }

  async heard() {
    await this.#closed.promise
    return this.#heard
  }

  talk(...args) { return talk(this.env, ...args) }
}

/** Returns what the client and the room have heard. Without a host, it uses a stub. */
async function talk(env, name, messages, host) {
  const room = env.ROOM.getByName(name), got = [], closed = Promise.withResolvers()
  const { webSocket: ws } = await (host ? fetch(`http://${host}/room/${name}`, upgrade)
    : room.fetch(`http://room/${name}`, upgrade))
  ws.accept()
  ws.addEventListener("message", e => got.push(e.data))
  ws.addEventListener("close", e => closed.resolve(got.push(e.code)))

  for (const message of messages) ws.send(message)
  if (messages[0] !== "kick") ws.close(3000)
  await closed.promise
  return [got, await room.heard()]
}

const cases = {}
for (const kind of ["hibernate", "accept"]) {
  for (const from of ["worker", "object"]) {
    const add = (what, messages, overHTTP) => {
      const name = `${what}-${from}-${kind}`
      cases[name] = (env, host) => from === "worker" ? talk(env, name, messages, overHTTP && host)
        : env.ROOM.getByName("client").talk(name, messages, overHTTP && host)
    }
    add("kicked", ["kick", "a", "b"], false)
    add("leaving", ["a", "b"], false)
    add("leaving-over-http", ["a", "b"], true)
  }
}

export default {
  fetch(request, env) {
    const { host, pathname } = new URL(request.url)
    if (pathname === "/") return run(cases, env, host)
    return env.ROOM.getByName(pathname.split("/")[2]).fetch(request)
  },
}
