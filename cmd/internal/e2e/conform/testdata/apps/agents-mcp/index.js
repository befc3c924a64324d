import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js"
import { McpServer as StatelessServer } from "@modelcontextprotocol/server"
import { McpAgent } from "agents/mcp"
import { createMcpHandler } from "agents/mcp/server"
import { z } from "zod"
import { readRelease, withRelease } from "../release.js"

/** @param {string | number} value */
const asResult = value => ({ content: [{ type: "text", text: String(value) }] })

export class Tools extends McpAgent {
  server = new McpServer({ name: "tools", version: "1" })
  initialState = { total: 0 }

  async init() {
    this.#offer("add", { n: z.number() }, ({ n }) => {
      this.setState({ total: this.state.total + n })
      return this.state.total
    })
    this.#offer("slow", { steps: z.number(), pause: z.number() }, async (input, call) => {
      for (let progress = 0; progress < input.steps; progress++) {
        const params = { progressToken: call._meta.progressToken, progress }
        await call.sendNotification({ method: "notifications/progress", params })
        await scheduler.wait(input.pause)
      }
      return "finished"
    })
    this.#offer("size", { body: z.string() }, ({ body }) => body.length)
    this.#offer("make", { n: z.number() }, ({ n }) => "x".repeat(n))
    this.#offer("ask", {}, async (_, call) => {
      const requestedSchema = { type: "object", properties: { yes: { type: "boolean" } } }
      const answer = await this.elicitInput({ message: "sure?", requestedSchema },
        { relatedRequestId: call.requestId })
      return answer.action
    })
    this.server.registerResource("total", "app://total", {}, uri =>
      ({ contents: [{ uri: uri.href, text: String(this.state.total) }] }))
  }

  /**
   * @param {string} name
   * @param {object} inputSchema
   * @param {(input: any, call: any) => string | number | Promise<string>} run
   */
  #offer(name, inputSchema, run) {
    this.server.registerTool(name, { inputSchema }, async (input, call) =>
      asResult(await run(input, call)))
  }

  release() { return readRelease(this.env) }
}

function makeStatelessServer() {
  const server = new StatelessServer({ name: "plain", version: "1" })
  server.registerTool("add", { inputSchema: { n: z.number() } }, ({ n }) => asResult(n + 1))
  return server
}

export default withRelease("Tools", (request, env, ctx) => {
  const { pathname } = new URL(request.url)
  const options = { binding: "Tools" }
  if (pathname.startsWith("/sse")) return Tools.serveSSE("/sse", options).fetch(request, env, ctx)
  if (pathname === "/mcp") return Tools.serve("/mcp", options).fetch(request, env, ctx)
  return createMcpHandler(makeStatelessServer, { route: "/plain" })(request, env, ctx)
})
