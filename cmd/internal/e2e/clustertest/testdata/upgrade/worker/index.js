/* global WebSocketPair */
import { DurableObject } from "cloudflare:workers";

// A Room stores each message of its sockets, and answers with their number.
export class Room extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS message (text TEXT)");
  }

  fetch() {
    const [client, server] = Object.values(new WebSocketPair());
    this.ctx.acceptWebSocket(server);
    return new Response(null, { status: 101, webSocket: client });
  }

  webSocketMessage(socket, text) {
    this.ctx.storage.sql.exec("INSERT INTO message VALUES (?)", text);
    socket.send(String(this.count()));
  }

  count() {
    return this.ctx.storage.sql.exec("SELECT count(*) AS n FROM message").one().n;
  }
}

// The padding makes each value larger than one write.
const padding = ".".repeat(1_200_000);

export default {
  async fetch(request, env) {
    const [, action, key] = new URL(request.url).pathname.split("/");
    switch (action) {
      case "socket":
        return env.ROOM.getByName(key).fetch(request);
      case "count":
        return new Response(String(await env.ROOM.getByName(key).count()));
      case "store":
        await env.DB.exec("CREATE TABLE IF NOT EXISTS item (key TEXT PRIMARY KEY)");
        await env.DB.prepare("REPLACE INTO item VALUES (?)").bind(key).run();
        await env.KV.put(key, key + padding);
        await env.FILES.put(key, key + padding);
      // falls through
      case "stored": {
        const row = await env.DB.prepare("SELECT key FROM item WHERE key = ?").bind(key).first();
        const values = [await env.KV.get(key), await (await env.FILES.get(key)).text()];
        return new Response(String(row.key === key && values.every((v) => v === key + padding)));
      }
    }
    return new Response(env.WORD);
  },
};
