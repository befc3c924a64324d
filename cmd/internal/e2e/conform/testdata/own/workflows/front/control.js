import { outcome } from "../../cases.js"
import { reach, readEnd, replay, until } from "./rig.js"

/** Wrangler puts a name before the code. */
const readCode = error => /\([^,]*/.exec(error.message)[0]

const readStatus = async instance => (await instance.status()).status

/** Returns the status of a run that has nothing to do. Wrangler's stays `running`. */
async function readIdleStatus(instance, { noted }) {
  await noted("ready")
  for (let i = 0; i < 10 && await readStatus(instance) !== "waiting"; i++) await scheduler.wait(200)
  const status = await readStatus(instance)
  await instance.terminate()
  return status
}

async function wait(step, { note }) {
  await step.do("ready", () => note("ready"))
  return (await step.waitForEvent("wait", { type: "go" })).payload
}

async function work(step, { note, noted }) {
  await step.do("first", async () => await note("ready") ?? noted("go on"))
  await step.do("second", () => note("second"))
  return "done"
}

async function count(step, { note }) {
  for (const name of ["a", "b", "a"]) await step.do(name, ctx => note(name + ctx.step.count))
  await step.sleep("rest", 1)
  await step.do("c", () => note("c"))
}

const restart = options => ({
  run: count,
  async drive(instance, { note, list }) {
    await readEnd(instance)
    await note("restart")
    const refusal = await outcome(() => instance.restart(options))
    if (!refusal) await until(async () => (await list()).at(-1) === "c")
    return refusal && readCode(refusal)
  },
})

export const control = {
  "the status in a step": {
    run: work,
    async drive(instance, { note, noted }) {
      await noted("ready")
      const { status, output, error } = await instance.status()
      await note("go on")
      return { status, output, error }
    },
  },
  "the status in a wait": { run: wait, drive: readIdleStatus },
  "the status in a sleep": {
    run: async (step, { note }) =>
      await step.do("ready", () => note("ready")) ?? step.sleep("rest", "1 day"),
    drive: readIdleStatus,
  },
  "a pause lets a step finish": {
    run: work,
    async drive(instance, { note, noted }) {
      await noted("ready")
      await instance.pause()
      const status = await readStatus(instance)
      await note("go on")
      await reach(instance, "paused")
      await instance.pause()
      await note("resume")
      await instance.resume()
      return status
    },
  },
  "a resume before the pause": {
    run: work,
    async drive(instance, { note, noted }) {
      await noted("ready")
      await instance.pause()
      await instance.resume()
      const status = await readStatus(instance)
      await note("go on")
      return status
    },
  },
  "an event during a pause": {
    run: wait,
    async drive(instance, { noted }) {
      await noted("ready")
      await instance.pause()
      await reach(instance, "paused")
      await instance.sendEvent({ type: "go", payload: "kept" })
      const status = await readStatus(instance)
      await instance.resume()
      return status
    },
  },
  "a replay repeats no step": {
    run: wait,
    async drive(instance, { noted }) {
      await noted("ready")
      await replay(instance)
      await instance.sendEvent({ type: "go", payload: 1 })
    },
  },
  "terminate in a step": {
    run: work,
    async drive(instance, { note, noted }) {
      await noted("ready")
      await instance.terminate()
      await note("go on")
      return readStatus(instance)
    },
  },
  "terminate in a pause": {
    run: wait,
    async drive(instance, { noted }) {
      await noted("ready")
      await instance.pause()
      await reach(instance, "paused")
      await instance.terminate()
    },
  },
  "after the end": {
    run: async () => "done",
    async drive(instance) {
      await readEnd(instance)
      return [await outcome(() => instance.pause()), await outcome(() => instance.resume()),
        await outcome(() => instance.sendEvent({ type: "go" }))].map(String)
    },
  },
  "terminate after the end": {
    run: async () => "done",
    drive: async instance =>
      await readEnd(instance) && instance.terminate().catch(readCode),
  },
  "restart": restart(),
  "restart from a step": restart({ from: { name: "b" } }),
  "restart from an occurrence": restart({ from: { name: "a", count: 2 } }),
  "restart from a sleep": restart({ from: { name: "rest", type: "sleep" } }),
  "restart from no step": restart({ from: { name: "absent" } }),
  "restart after terminate": {
    run: wait,
    async drive(instance, { noted, list }) {
      await noted("ready")
      await instance.sendEvent({ type: "other" })
      await instance.terminate()
      await instance.restart()
      await until(async () => (await list()).length === 2)
      await instance.sendEvent({ type: "go", payload: "second life" })
    },
  },
  "restart after an error": {
    async run(step, { note, list }) {
      if (await step.do("look", async () => await note("look") ?? (await list()).length) > 1) return
      throw new Error("no")
    },
    async drive(instance, { list }) {
      const { status } = await readEnd(instance)
      await instance.restart()
      await until(async () => (await list()).length === 2)
      return status
    },
  },
}
