// The application that moving.md moves. The test fills in the three gaps from the page.
/* global WebSocketPair */
import { DurableObject } from "cloudflare:workers"
// gap

function withTypes(key) {
  const v = this[key], type = Object.prototype.toString.call(v).slice(8, -1)
  if (type === "Object" || type === "Array" || type === "String") return v
  if (type === "Date") return `Date ${v.getTime()}`
  if (type === "ArrayBuffer") return `ArrayBuffer ${new Uint8Array(v)}`
  return v?.[Symbol.iterator] ? [type, ...v] : `${type} ${v}`
}

export class Page extends DurableObject {
  // gap

  async fill(title) {
    const { storage } = this.ctx
    await storage.setAlarm(4102444800000)
    for (let i = 0; i < 130; i++) await storage.put(`é${i}`, i)
    await storage.put({ title, "😀": 1, "\uffee": null, kinds: {
      $ref: [undefined, 2n ** 70n, 2 ** 60, NaN, -Infinity, 0.1], at: new Date(1234567),
      map: new Map([[1, new Set(["a"])], ["k", [1, [2]]]]), bytes: new Uint8Array([0, 255]),
      cut: { ["😀"[1]]: "é😀😀".slice(0, 4) },
      buffer: new Uint8Array([1]).buffer, view: new Int16Array([-1, 2]) } })
    storage.sql.exec(`
      CREATE TABLE notes (edit REFERENCES edits, "a ""b""", size AS (length(edit)));
      CREATE TABLE edits (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT);
      CREATE TABLE tags (name TEXT PRIMARY KEY) WITHOUT ROWID;
      CREATE INDEX by_body ON edits (body);
      CREATE VIEW newest AS SELECT max(id) AS id FROM edits;
      CREATE VIRTUAL TABLE search USING fts5 (body, content = edits, content_rowid = id);
      CREATE TRIGGER added AFTER INSERT ON edits BEGIN
        INSERT INTO search (rowid, body) VALUES (new.id, new.body); END;
      INSERT INTO edits (body) VALUES ('it''s; a' || char(10) || 'wiki'), ('gone');
      DELETE FROM edits WHERE id = 2;
      INSERT INTO tags VALUES ('ü');
      INSERT INTO notes VALUES (1, 0), (1, 9007199254740993), (1, 1.0), (1, x''), (1, NULL),
        (1, 'a' || char(0) || 'b'), (1, 0.1 + 0.2), (1, zeroblob(1200000));
      DELETE FROM notes WHERE rowid = 1`)
    return this.ctx.id.toString()
  }

  async describe() {
    const { storage } = this.ctx
    const rows = ["* FROM edits", "* FROM tags", "* FROM newest", "* FROM sqlite_sequence",
      "rowid FROM search('wiki')", "name FROM sqlite_master WHERE type IN ('index', 'trigger')",
      `id, size, typeof(v), length(v),
        iif(typeof(v) = 'real', v, hex(substr(CAST(v AS BLOB), 1, 20)))
        FROM (SELECT rowid AS id, size, "a ""b""" AS v FROM notes)`,
    ].map((query) => [...storage.sql.exec(`SELECT ${query}`).raw()])
    return JSON.stringify([rows, await storage.getAlarm(), await storage.list()], withTypes)
  }

  async fetch(request) {
    const title = await this.ctx.storage.get("title")
    if (!request.headers.has("Upgrade")) {
      return new Response(`${title} ${(await request.arrayBuffer()).byteLength}`)
    }
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    server.send(title)
    return new Response(null, { status: 101, webSocket: client })
  }

  read(key) { return this.ctx.storage.get(key) }
  relay(id) { return this.env.PAGE.get(this.env.PAGE.idFromString(id)).read("title") }
  async append(n) { return this.seen = `${this.seen ?? ""}${n}` }
  async clear() {
    await this.ctx.storage.deleteAll()
    return `${this.ctx.id} ${(await this.ctx.storage.list({ reverse: true })).size}`
  }
  webSocketClose() {}
  alarm() {}
}

const routes = {
  async fill({ PAGE, DB, SETTINGS }) {
    await DB.exec("CREATE TABLE users (name TEXT)\nINSERT INTO users VALUES ('Zoë')")
    for (let i = 0; i < 110; i++) {
      await SETTINGS.put(`k${i}`, new Uint8Array([i, 255]), { metadata: { i }, expiration: 2e9 })
    }
    return [await PAGE.getByName("home page").fill("Home"), await PAGE.getByName("#1").fill("One"),
      await PAGE.get(PAGE.newUniqueId()).fill("Draft")].join("\n")
  },
  async stores({ DB, SETTINGS }) {
    const keys = (await SETTINGS.list()).keys.map((k) => [k.name, k.metadata, k.expiration])
    return JSON.stringify([await DB.prepare("SELECT * FROM users").raw(), keys,
      await SETTINGS.get("k99", "arrayBuffer")], withTypes)
  },
  name: ({ PAGE }, name) => PAGE.getByName(decodeURIComponent(name)).describe(),
  id: ({ PAGE }, id) => PAGE.get(PAGE.idFromString(id)).describe(),
  relay: ({ PAGE }, id) => PAGE.getByName("relay").relay(id),
  clear: ({ PAGE }, id) => PAGE.get(PAGE.idFromString(id)).clear(),
  async order({ PAGE }, id) {
    const page = PAGE.get(PAGE.idFromString(id))
    return (await Promise.all([..."0123456789"].map((n) => page.append(n))))[9].slice(-10)
  },
  async upload({ PAGE }, id) {
    const body = new Response(new Uint8Array(200_000)).body.pipeThrough(new TransformStream())
    const page = PAGE.get(PAGE.idFromString(id))
    return (await page.fetch("http://page/", { method: "POST", body })).text()
  },
  async socket({ PAGE }, id) {
    const { webSocket } = await PAGE.get(PAGE.idFromString(id))
      .fetch("http://page/", { headers: { Upgrade: "websocket" } })
    webSocket.accept()
    return new Promise((resolve) => webSocket.addEventListener("message", (e) => resolve(e.data)))
  },
}

export default {
  async fetch(request, env) {
    // gap
    const [, route, argument] = new URL(request.url).pathname.split("/")
    try {
      return new Response(await routes[route](env, argument))
    } catch (error) {
      return new Response(`${error}`)
    }
  },
}
