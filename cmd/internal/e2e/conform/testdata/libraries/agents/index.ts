import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js"
import { Agent, callable, getAgentByName, getCurrentAgent, routeAgentRequest } from "agents"
import { McpAgent } from "agents/mcp"
import { z } from "zod"

export class Helper extends Agent<any, { count: number }> {
  initialState = { count: 0 }

  onStart() { this.sql`create table if not exists notes (text text)` }

  @callable()
  add(by: number) {
    this.setState({ count: this.state.count + by })
    return this.state.count
  }

  @callable()
  async who() {
    await scheduler.wait(1)
    const { agent, connection } = getCurrentAgent()
    return [agent?.name, connection?.id]
  }

  @callable()
  fail() { throw new Error("as asked") }

  @callable({ streaming: true })
  async spell(stream: any, word: string) {
    for (const letter of word) stream.send(letter)
    stream.end("done")
  }

  twice(n: number) { return n * 2 }

  note(text: string) { this.sql`insert into notes values (${text})` }

  onMessage(connection: any, message: string) { connection.send(`heard ${message}`) }

  async onRequest(request: Request) {
    const [action, text] = new URL(request.url).pathname.split("/").slice(4)
    switch (action) {
    case "schedule":
      return Response.json((await this.schedule(0, "note", text)).type)
    case "cron": {
      const { id, type } = await this.schedule("0 0 1 1 *", "note", text)
      return Response.json([type, this.getSchedules().length, await this.cancelSchedule(id)])
    }
    case "twice":
      return Response.json(this.twice(Number(text)))
    case "queue":
      return Response.json(typeof await this.queue("note", text))
    case "noted": {
      const rows = this.sql`select * from notes where text = ${text}`
      return Response.json(rows, { status: rows.length ? 200 : 404 })
    }
    }
    return Response.json(this.state)
  }
}

export class Tools extends McpAgent {
  server = new McpServer({ name: "tools", version: "1.0.0" })

  async init() {
    this.server.registerTool("add", { inputSchema: { a: z.number(), b: z.number() } },
      async ({ a, b }) => ({ content: [{ type: "text", text: String(a + b) }] }))
  }
}

export default {
  async fetch(request: Request, env: any, ctx: ExecutionContext) {
    const { pathname } = new URL(request.url)
    if (pathname === "/mcp") return Tools.serve("/mcp", { binding: "Tools" }).fetch(request, env, ctx)
    if (pathname === "/add") {
      return Response.json(await (await getAgentByName<any, Helper>(env.Helper, "one")).add(10))
    }
    return await routeAgentRequest(request, env) ?? new Response("no agent", { status: 404 })
  },
}
