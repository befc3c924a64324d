// Each room is a Durable Object. It keeps its history in SQL, and its guests as WebSockets that
// stay open while it sleeps, moves or gets new code.
import { DurableObject } from "cloudflare:workers"

const history = 50 // messages that a new guest sees

export class Room extends DurableObject {
  /**
   * @param {any} ctx
   * @param {any} env
   */
  constructor(ctx, env) {
    super(ctx, env)
    ctx.storage.sql.exec(
      "CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY, name TEXT, text TEXT)")
  }

  /** @param {Request} request */
  fetch(request) {
    const name = new URL(request.url).searchParams.get("name")?.trim().slice(0, 30)
    if (!name) return new Response("a guest needs a name", { status: 400 })
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    server.serializeAttachment(name)
    const last = this.ctx.storage.sql
      .exec("SELECT * FROM messages ORDER BY id DESC LIMIT ?", history).toArray()
    server.send(JSON.stringify({ messages: last.reverse() }))
    this.#tellGuests()
    return new Response(null, /** @type {ResponseInit} */ ({ status: 101, webSocket: client }))
  }

  /**
   * @param {any} socket
   * @param {string | ArrayBuffer} text
   */
  webSocketMessage(socket, text) {
    if (typeof text !== "string" || !text.trim()) return
    const message = this.ctx.storage.sql.exec(
      "INSERT INTO messages (name, text) VALUES (?, ?) RETURNING *",
      socket.deserializeAttachment(), text.slice(0, 1000)).one()
    this.#broadcast({ messages: [message] }) // it leaves when the row is durable
  }

  webSocketClose() {
    this.#tellGuests()
  }

  #tellGuests() {
    const guests = this.#open().map((socket) => socket.deserializeAttachment())
    this.#broadcast({ guests: guests.sort() })
  }

  /** @param {object} news */
  #broadcast(news) {
    const text = JSON.stringify(news)
    for (const socket of this.#open()) socket.send(text)
  }

  /** @returns {any[]} */
  #open() {
    return this.ctx.getWebSockets()
      .filter((/** @type {any} */ s) => s.readyState === WebSocket.OPEN)
  }
}

export default {
  /**
   * The assets have all paths but /rooms/NAME.
   * @param {Request} request
   * @param {any} env
   */
  fetch(request, env) {
    const room = new URL(request.url).pathname.match(/^\/rooms\/([\w-]{1,40})$/)?.[1]
    if (!room) return new Response("not found", { status: 404 })
    if (request.headers.get("Upgrade") !== "websocket") {
      return new Response("a room needs a WebSocket", { status: 426 })
    }
    return env.ROOMS.getByName(room).fetch(request)
  },
}
