import { control, get, host, step, until } from "../harness.mjs"
import { openTally } from "./client.mjs"

await step("http", () => get("/agents/tally/a"))
const a = openTally(host, "a")
const b = openTally(host, "a")

/** @param {number} count */
async function awaitNotes(count) {
  await until(() => b.seen.state.notes.length >= count)
  return b.seen.state.notes
}

await step("first state", () => until(() => a.seen.state && b.seen.state))
await step("callable", () => a.call("add", [2]))
await step("state from a client", () => {
  a.setState({ n: 5, notes: [] })
  return until(() => b.seen.state.n === 5)
})
await step("invalid state", () => {
  a.setState({ n: -1, notes: [] })
  return until(() => a.seen.refusal)
})
await step("exception", () => a.call("fail").catch(error => error.message))
await step("not callable", () => a.call("note", ["x"]).catch(error => error.message))
await step("sql", () => a.call("write", ["é😀"]))
for (const method of ["who", "cron", "other", "retried", "fiber"]) {
  await step(method, () => a.call(method))
}
await step("stream", async () => {
  const chunks = []
  return [await a.call("count", [3, 10], { onChunk: chunk => chunks.push(chunk) }), chunks]
})
await step("rpc from the Worker", () => get("/rpc"))
await step("schedule", async () => [await a.call("later", [1, "soon"]), await awaitNotes(1)])
await step("queue", () => a.call("enqueue").then(() => awaitNotes(4)))
await step("interval", async () => [await a.call("every"), await awaitNotes(6)])
await step("destroy", async () => {
  const c = openTally(host, "c")
  await c.call("add", [9])
  c.call("wipe").catch(() => {}) // the close may overtake the answer
  const closed = await until(() => c.seen.closes.length > 0)
  await until(() => c.seen.state.n === 0)
  return { closed, client: c.seen.state, server: await get("/agents/tally/c") }
})
await step("schedule before a restart", () => a.call("later", [3, "after"]))
await control("restart")
await step("after a restart", async () => [await awaitNotes(7), b.seen.state.n])
