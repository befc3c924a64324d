import { embedMany, stepCountIs, streamText, tool } from "ai"
import { createWorkersAI } from "workers-ai-provider"
import { z } from "zod"

const weather = tool({
  inputSchema: z.object({ city: z.string() }),
  execute: async ({ city }) => `12 degrees in ${city}`,
})

export default {
  async fetch(request, env) {
    const provider = createWorkersAI({ binding: env.AI })
    const model = new URL(request.url).pathname.slice(1)
    if (model === "@cf/vectors") {
      const result = await embedMany({ model: provider.textEmbedding(model), values: ["a"] })
      return Response.json(result.embeddings)
    }
    const { fullStream } = streamText({
      model: provider(model), prompt: "Weather?", tools: { weather }, stopWhen: stepCountIs(2),
    })
    const { readable, writable } = new TextEncoderStream()
    const lines = new TransformStream({
      transform(part, out) {
        const value = part.error?.message ?? part.output ?? part.input ?? part.text ?? part.delta
        if (value !== undefined) out.enqueue(`${part.type} ${JSON.stringify(value)}\n`)
      },
    })
    fullStream.pipeThrough(lines).pipeTo(writable)
    return new Response(readable)
  },
}
