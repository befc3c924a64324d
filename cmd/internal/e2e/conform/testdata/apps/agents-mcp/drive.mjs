import { SSEClientTransport } from "@modelcontextprotocol/sdk/client/sse.js"
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js"
import { control, origin, step } from "../harness.mjs"
import { ToolClient } from "./client.mjs"

/**
 * @param {string} path
 * @param {ToolClient} client
 */
async function useSession(path, client) {
  await step(`${path} ten at once`, async () => {
    const totals = await Promise.all(Array.from({ length: 10 }, () => client.use("add", { n: 1 })))
    return totals.map(Number).sort((a, b) => a - b)
  })
  await step(`${path} progress`, async () => {
    const seen = []
    const onprogress = ({ progress }) => seen.push(progress)
    return [await client.use("slow", { steps: 3, pause: 300 }, { onprogress }), seen]
  })
  await step(`${path} elicitation`, () => client.use("ask", {}))
  for (const n of [10_000, 100_000, 1_000_000]) {
    await step(`${path} argument of ${n}`, () => client.use("size", { body: "x".repeat(n) }))
  }
  for (const n of [500_000, 1_500_000]) {
    await step(`${path} result of ${n}`, async () => (await client.use("make", { n })).length)
  }
  await step(`${path} resource`, async () =>
    (await client.readResource({ uri: "app://total" })).contents[0].text)
}

for (const path of ["plain", "sse", "mcp"]) {
  const Transport = path === "sse" ? SSEClientTransport : StreamableHTTPClientTransport
  const transport = new Transport(new URL(path, origin))
  const client = new ToolClient()
  await step(`${path} connect`, async () => {
    await client.connect(transport)
    return (await client.listTools()).tools.map(tool => tool.name)
  })
  await step(`${path} add`, async () =>
    [await client.use("add", { n: 2 }), await client.use("add", { n: 3 })])
  await step(`${path} bad input`, async () => (await client.use("add", { n: "x" })).slice(0, 40))
  if (path !== "plain") await useSession(path, client)
  if (path === "mcp") {
    await control("restart")
    await step("mcp after a restart", () => client.use("add", { n: 1 }))
    await step("mcp end the session", () => transport.terminateSession())
  }
  await client.close()
}
