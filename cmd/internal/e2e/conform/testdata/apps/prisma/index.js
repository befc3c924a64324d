import { PrismaD1 } from "@prisma/adapter-d1"
import { PrismaClient } from "./generated/client"

const table = "CREATE TABLE IF NOT EXISTS Item " +
  "(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE, at DATETIME NOT NULL)"

export default {
  async fetch(request, env) {
    await env.DB.exec(table)
    const { item } = new PrismaClient({ adapter: new PrismaD1(env.DB) })
    const name = new URL(request.url).pathname.slice(1)
    try {
      if (name) return Response.json(await item.create({ data: { name, at: new Date(0) } }))
      return Response.json(await item.findMany({ orderBy: { name: "desc" } }))
    } catch (error) {
      return new Response(error.code ?? error.message, { status: 500 })
    }
  },
}
