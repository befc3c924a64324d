// Wrangler would send these calls to Cloudflare, so this app has no transcript: it asserts.
import assert from "node:assert/strict"
import { get, inTime, send, serveMock } from "../harness.mjs"

// The model sends the rest of its tool call only after the client has seen the first part.
let seen = Promise.withResolvers()

await serveMock(async (body, response) => {
  const { input, messages, tools } = JSON.parse(body)
  if (input) return response.end(JSON.stringify({ data: [{ index: 0, embedding: [0.5, 1] }] }))
  response.setHeader("content-type", "text/event-stream")
  const emit = (delta, finish_reason = null) =>
    response.write(`data: ${JSON.stringify({ choices: [{ index: 0, delta, finish_reason }] })}\n\n`)
  const [call, result] = messages.slice(-2)
  if (result?.role === "tool") {
    emit({ content: `${call.tool_calls[0].id === result.tool_call_id}: ` })
    emit({ content: result.content })
    emit({}, "stop")
  } else {
    const first = { name: tools[0].function.name, arguments: '{"city":' }
    emit({ tool_calls: [{ index: 0, id: "call_1", type: "function", function: first }] })
    await seen.promise
    emit({ tool_calls: [{ index: 0, function: { arguments: '"Oslo"}' } }] })
    emit({}, "tool_calls")
  }
  response.end("data: [DONE]\n\n")
})

async function chat(model) {
  seen = Promise.withResolvers()
  let text = ""
  for await (const chunk of (await send(`/${model}`)).body.pipeThrough(new TextDecoderStream())) {
    text += chunk
    if (text.includes("tool-input-delta")) seen.resolve()
  }
  return text.trimEnd().split("\n")
}

for (const model of ["@cf/chat", "@cf/newer"]) {
  assert.deepEqual(await inTime(chat(model)), [
    String.raw`tool-input-delta "{\"city\":"`,
    String.raw`tool-input-delta "\"Oslo\"}"`,
    'tool-call {"city":"Oslo"}',
    'tool-result "12 degrees in Oslo"',
    'text-delta "true: "',
    'text-delta "12 degrees in Oslo"',
  ])
}
assert.deepEqual(await get("/@cf/vectors"), [200, [[0.5, 1]]])
