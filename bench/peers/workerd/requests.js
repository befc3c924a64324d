// @ts-nocheck: the packages are installed only for a measurement.
// The whole requests of --compute, which pass through an object and its storage.
import { DurableObject } from "cloudflare:workers"
import { createElement as h } from "react"
import { renderToString } from "react-dom/server"
import * as Y from "yjs"

export class Doc extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env)
    const doc = new Y.Doc(), { kv, sql } = ctx.storage
    doc.clientID = 1
    doc.transact(() => {
      for (let i = 0; i < 1000; i++) doc.getMap("m").set(`k${i}`, i)
    })
    kv.put("doc", Y.encodeStateAsUpdate(doc))
    kv.put("one", 1)
    sql.exec("CREATE TABLE IF NOT EXISTS customers (id PRIMARY KEY, name, balance)")
    for (let id = 0; id < 200; id++) {
      sql.exec("REPLACE INTO customers VALUES (?, ?, ?)", id, `customer ${id}`, id * 1.25)
    }
  }

  listCustomers() {
    return this.ctx.storage.sql.exec("SELECT * FROM customers").toArray()
  }

  edit() {
    const doc = new Y.Doc(), { kv } = this.ctx.storage
    Y.applyUpdate(doc, kv.get("doc"))
    doc.getMap("m").set("k1", "new")
    kv.put("edited", Y.encodeStateAsUpdate(doc))
    return doc.getMap("m").size
  }

  read() {
    let sum = 0
    for (let i = 0; i < 100; i++) sum += this.ctx.storage.kv.get("one")
    return sum
  }
}

/** @param {{id: number, name: string, balance: number}[]} rows */
const renderTable = (rows) => renderToString(h("table", null, h("tbody", null, rows.map((r) =>
  h("tr", { key: r.id }, h("td", null, r.id), h("td", null, r.name), h("td", null, r.balance))))))

export default {
  /**
   * @param {Request} request
   * @param {any} env
   */
  async fetch(request, env) {
    const name = request.url.split("/")[3]
    if (name === "probe") return new Response()
    const doc = env.Doc.getByName("a")
    if (name === "page") return new Response(renderTable(await doc.listCustomers()))
    return Response.json(await (name === "edit" ? doc.edit() : doc.read()))
  },
}
