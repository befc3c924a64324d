import { createOpenAI } from "@ai-sdk/openai"
import { AIChatAgent } from "@cloudflare/ai-chat"
import { routeAgentRequest } from "agents"
import { convertToModelMessages, stepCountIs, streamText, tool } from "ai"
import { z } from "zod"
import { readRelease, withRelease } from "../release.js"

const model = createOpenAI({ baseURL: "http://127.0.0.1:9100/v1", apiKey: "none" }).chat("mock")

const double = tool({
  inputSchema: z.object({ n: z.number(), pause: z.number() }),
  async execute({ n, pause }) {
    await scheduler.wait(pause)
    return n * 2
  },
})

export class Chat extends AIChatAgent {
  async onChatMessage(_, options) {
    return streamText({
      model,
      messages: await convertToModelMessages(this.messages),
      abortSignal: options?.abortSignal,
      stopWhen: stepCountIs(3),
      tools: { double },
    }).toUIMessageStreamResponse()
  }

  release() { return readRelease(this.env) }
}

export default withRelease("Chat", async (request, env) =>
  await routeAgentRequest(request, env) ?? new Response("none", { status: 404 }))
