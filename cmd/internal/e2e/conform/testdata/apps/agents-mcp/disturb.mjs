import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js"
import assert from "node:assert/strict"
import { patience, until } from "../harness.mjs"
import { ToolClient } from "./client.mjs"

/**
 * Begins a tool call of 60 s, or of 5 s before a stop. It must finish through a deployment and a
 * stop. Otherwise its response must end, and the session must keep its state in any case.
 * @type {import("../disturb.mjs").Begin}
 */
export async function begin({ how, host, isHit }) {
  // The SDK leaves a call whose response has ended to its timeout, which would also hide a
  // response that never ends. So the test watches the response itself.
  let ended = false
  /** @type {typeof fetch} */
  const watchFetch = async (url, init) => {
    const response = await fetch(url, init)
    if (String(init?.body).includes('"slow"')) {
      Promise.allSettled([response.clone().text()]).then(() => ended = true)
    }
    return response
  }
  const { client, name } = await until(async () => {
    const url = new URL(`http://${host}/mcp`)
    const transport = new StreamableHTTPClientTransport(url, { fetch: watchFetch })
    const client = new ToolClient()
    await client.connect(transport)
    const name = `streamable-http:${transport.sessionId}` // the server chooses it
    return await isHit(`Tools/${name}`) ? { client, name } : client.close()
  })
  await client.use("add", { n: 1 })
  let progress = 0
  let outcome = "none"
  const options = { onprogress: () => progress++, timeout: 4 * patience }
  client.use("slow", { steps: how === "stop" ? 10 : 120, pause: 500 }, options)
    .then(text => outcome = text, error => outcome = error.message)
  await until(() => progress)

  return {
    name,
    isRunning: () => !ended,
    async finish() {
      await until(() => ended, 2 * patience)
      assert.equal(await client.use("add", { n: 1 }), "2", "the session has lost its state")
      if (how !== "kill") assert.equal(outcome, "finished")
    },
    describe: () => ({ progress, ended, outcome }),
    close: () => client.close(),
  }
}
