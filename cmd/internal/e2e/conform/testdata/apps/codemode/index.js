import { createOpenAI } from "@ai-sdk/openai"
import {
  CodemodeConnector, DynamicWorkerExecutor, createCodemodeRuntime,
} from "@cloudflare/codemode"
import { createCodeTool } from "@cloudflare/codemode/ai"
import { generateText, stepCountIs, tool } from "ai"
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
import { z } from "zod"

export { CodemodeRuntime } from "@cloudflare/codemode"

const model = createOpenAI({ baseURL: "http://127.0.0.1:9100/v1", apiKey: "none" }).chat("mock")

export class Outbound extends WorkerEntrypoint {
  fetch(request) { return new Response(`${this.ctx.props.who} asks for ${request.url}`) }
}

class Till extends CodemodeConnector {
  name() { return "till" }

  tools() {
    const { kv } = this.ctx.storage
    const add = n => {
      kv.put("paid", (kv.get("paid") ?? 0) + n)
      return kv.get("paid")
    }
    const inputSchema = { type: "object" }
    return {
      tip: { description: "Adds a tip.", inputSchema, execute: ({ n }) => add(n) },
      pay: {
        description: "Pays.", inputSchema, requiresApproval: true,
        execute: ({ n }) => add(n), revert: ({ n }) => add(-n),
      },
    }
  }
}

export class Shop extends DurableObject {
  /** Lets the model answer with a tool that runs its code. */
  async #ask(prompt, codemode) {
    const { text } = await generateText({
      model, prompt, tools: { codemode }, stopWhen: stepCountIs(2),
    })
    return JSON.parse(text)
  }

  #tools = {
    stock: tool({
      inputSchema: z.object({ item: z.string(), n: z.number() }),
      execute: async ({ item, n }) => {
        const count = (await this.ctx.storage.get(item) ?? 0) + n
        await this.ctx.storage.put(item, count)
        return count
      },
    }),
    label: tool({ inputSchema: z.object({}), execute: async () => new Uint8Array([1, 2, 255]) }),
    order: tool({
      inputSchema: z.object({}),
      execute: async () => { throw new Error("sold out") },
    }),
  }

  #askWith(prompt, options) {
    const executor = new DynamicWorkerExecutor({ loader: this.env.LOADER, ...options })
    return this.#ask(prompt, createCodeTool({ tools: this.#tools, executor }))
  }

  plain(prompt) { return this.#askWith(prompt, {}) }

  hasty(prompt) { return this.#askWith(prompt, { timeout: 100 }) }

  equipped(prompt) {
    return this.#askWith(prompt, {
      globalOutbound: this.ctx.exports.Outbound({ props: { who: "ann" } }),
      modules: { "lib/tax.js": "export const gross = net => net * 1.25" },
      bindings: { CURRENCY: "EUR" },
    })
  }

  // The durable runtime keeps its log of calls in a facet.
  #runtime() {
    return createCodemodeRuntime({
      ctx: this.ctx,
      executor: new DynamicWorkerExecutor({ loader: this.env.LOADER }),
      connectors: [new Till(this.ctx, this.env)],
    })
  }

  async durable(prompt) { return (await this.#ask(prompt, this.#runtime().tool())).status }

  async pending() {
    return (await this.#runtime().pending()).map(({ method, args }) => [method, args])
  }

  async approve() {
    const [{ executionId }] = await this.#runtime().pending()
    const { status, result } = await this.#runtime().approve({ executionId })
    return [status, result]
  }

  async rollback() {
    const [{ id }] = await this.#runtime().executions()
    await this.#runtime().rollback({ executionId: id })
    return this.ctx.storage.kv.get("paid")
  }
}

export default {
  async fetch(request, env) {
    const method = new URL(request.url).pathname.slice(1)
    try {
      return Response.json(await env.SHOP.getByName("a")[method](await request.text()))
    } catch (error) {
      return new Response(error.message, { status: 500 })
    }
  },
}
