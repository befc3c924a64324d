import { AgentClient } from "agents/client"
import { control, host, patience, step, until } from "../harness.mjs"

const states = [], broadcasts = []

async function connect() {
  const client = new AgentClient({ host, agent: "Desk", name: "a", connectionTimeout: patience,
    onStateUpdate: state => states.push(state) })
  client.addEventListener("message", ({ data }) => {
    if (data.includes('"type":"published"')) broadcasts.push(JSON.parse(data))
  })
  await client.ready
  return client
}

let client = await connect()

const use = (...args) => client.call("use", args)

const reach = (id, wanted) => until(async () => {
  const { status, output, error } = await use("getWorkflowStatus", "REVIEW", id)
  // Wrangler moves the name of an error into its message.
  return status === wanted && [status, output, error?.message.replace(/^\w+Error: /, "")]
})

const awaitQuestion = (id, count = 1) => until(async () =>
  (await use("listCallbacks", id)).filter(([kind]) => kind === "event").length === count)

async function begin(id, params) {
  await use("runWorkflow", "REVIEW", { title: `the text ${id}`, ...params },
    { id, metadata: { team: id[0] } })
}

async function report(id, status) {
  const end = await reach(id, status), tracked = await use("getWorkflow", id)
  return [end, tracked.status, await use("listCallbacks", id)]
}

const approve = id => use("approveWorkflow", id, { metadata: { by: "Ann" } })

await step("approval", async () => {
  await begin("approved", { failures: 1 })
  await awaitQuestion("approved")
  await approve("approved")
  return report("approved", "complete")
})
await step("states", () => until(() => states.at(-1).phase === "published" && states))
await step("broadcasts", () => until(() => broadcasts.length > 0 && broadcasts))
await step("an ID that exists", () => begin("approved").catch(error => error.message))
await step("rejection", async () => {
  await begin("rejected")
  await awaitQuestion("rejected")
  await use("rejectWorkflow", "rejected", { reason: "too short" })
  return report("rejected", "errored")
})
await step("a step that fails", async () => {
  await begin("failed", { failures: 3 })
  return report("failed", "errored")
})
await step("no approval in time", async () => {
  await begin("late", { timeout: "1 second" })
  return report("late", "errored")
})
await step("pause and resume", async () => {
  await begin("paused")
  await awaitQuestion("paused")
  await use("pauseWorkflow", "paused")
  const paused = await reach("paused", "paused")
  await use("resumeWorkflow", "paused")
  await approve("paused")
  return [paused, await report("paused", "complete")]
})
await step("terminate", async () => {
  await begin("again")
  await awaitQuestion("again")
  await use("terminateWorkflow", "again")
  return report("again", "terminated")
})
await step("restart", async () => {
  await use("restartWorkflow", "again")
  await awaitQuestion("again", 2)
  await approve("again")
  return report("again", "complete")
})
await step("approval after a restart of the server", async () => {
  await begin("kept")
  await awaitQuestion("kept")
  await use("pauseWorkflow", "kept") // so that no step is under way
  await reach("kept", "paused")
  client.close()
  await control("restart")
  client = await connect()
  await use("resumeWorkflow", "kept")
  await approve("kept")
  return report("kept", "complete")
})
await step("the agent's list", async () => {
  const { total, workflows } = await use("getWorkflows", { metadata: { team: "a" } })
  return [total, workflows.map(run => [run.workflowId, run.status]).sort()]
})
await step("a generated ID", async () =>
  reach(await use("runWorkflow", "REVIEW", { title: "x", timeout: 1 }), "errored"))
await step("an unknown ID", () =>
  use("getWorkflowStatus", "REVIEW", "absent").catch(error => error.message))
