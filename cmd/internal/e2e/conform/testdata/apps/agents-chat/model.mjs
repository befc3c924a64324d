// A model that speaks OpenAI's protocol, and does what the prompt says:
//
//   N PAUSE     N words, with so many milliseconds after each
//   tool PAUSE  a call of the tool `double` that takes so long, and then its result
//   bad         status 400
import { setTimeout as sleep } from "node:timers/promises"
import { serveMock } from "../harness.mjs"

/**
 * The requests so far, without those that only bring a tool's result.
 * @type {{ prompt: string, words: number, cut: boolean }[]}
 */
export const asked = []

await serveMock(async (body, response) => {
  /** @type {{ messages: { role: string, content: any }[] }} */
  const { messages } = JSON.parse(body)
  const last = messages[messages.length - 1]
  const content = messages.findLast(message => message.role === "user")?.content
  const prompt = typeof content === "string" ? content : content[0].text ?? content[1].text
  const [what, pause] = prompt.split(" ")
  if (what === "bad") return response.writeHead(400).end('{"error":{"message":"bad prompt"}}')

  // An agent that recovers asks again. It gets the rest at once, to keep the test short.
  const again = asked.some(request => request.prompt === prompt)
  const request = { prompt, words: 0, cut: false }
  if (last.role !== "tool") asked.push(request)
  response.on("close", () => request.cut = !response.writableEnded)
  response.writeHead(200, { "content-type": "text/event-stream" })
  /** @type {(delta: object, finish_reason?: string) => void} */
  const send = (delta, finish_reason) => {
    const chunk = { id: "c", created: 1, choices: [{ index: 0, delta, finish_reason }] }
    response.write(`data: ${JSON.stringify(chunk)}\n\n`)
  }

  if (last.role === "tool") {
    send({ content: `it is ${last.content}` }, "stop")
  } else if (what === "tool") {
    const input = JSON.stringify({ n: 21, pause: again ? 0 : Number(pause) })
    const call = { index: 0, id: `t${asked.length}`, type: "function" }
    send({ tool_calls: [{ ...call, function: { name: "double", arguments: input } }] },
      "tool_calls")
  } else {
    const first = last.role === "assistant" ? last.content.split(" ").length - 1 : 0
    for (let word = first; word < Number(what) && !request.cut; word++) {
      send({ content: `w${word} ` })
      request.words++
      if (!again) await sleep(Number(pause))
    }
    send({}, "stop")
  }
  response.end("data: [DONE]\n\n")
})
