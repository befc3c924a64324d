import { NonRetryableError } from "cloudflare:workflows"
import { describe, fail, once, replay, twice } from "./rig.js"

const book = (step, note, name) =>
  step.do(name, async () => name, { rollback: ({ output }) => note(`undo ${output}`) })

const stop = step => step.do("stop", once, fail(new Error("no")))

async function bookAndWait(step, { note }) {
  await book(step, note, "a")
  await book(step, note, "b")
  await step.do("ready", () => note("ready"))
  await step.waitForEvent("wait", { type: "go" })
  throw new Error("no")
}

export const rollbacks = {
  async "in reverse order"(step, { note }) {
    await book(step, note, "a")
    await step.do("none", async () => {})
    await book(step, note, "b")
    await book(step, note, "a")
    await stop(step)
  },
  async "by their beginnings"(step, { note, noted }) {
    const slow = step.do("slow", async () => await note("begun") ?? noted("done"),
      { rollback: () => note("undo slow") })
    await step.do("await", () => noted("begun"))
    await book(step, note, "quick")
    await step.do("release", () => note("done"))
    await slow
    await stop(step)
  },
  async "the argument"(step, { note }) {
    await step.do("book", { ...twice, timeout: "1 minute" }, async ({ attempt }) => {
      if (attempt === 1) throw new Error("not yet")
      return new Map([[1, 2]])
    }, { rollback: ({ error, ...rest }) => note([describe(error), rest]) })
    throw new TypeError("no")
  },
  "the failed step too": (step, { note }) => step.do("book", once, fail(new Error("no")),
    { rollback: ({ output, error }) => note([output, error.message]) }),
  async "not after success"(step, { note }) {
    await book(step, note, "a")
    return stop(step).catch(() => "caught")
  },
  async "a NonRetryableError in one"(step, { note }) {
    await step.do("book", async () => {}, { rollbackConfig: twice, async rollback() {
      await note("undo")
      throw new NonRetryableError("cannot undo")
    } })
    await stop(step)
  },
  async "after a thrown string"(step, { note }) {
    await step.do("book", async () => {}, { rollback: ({ error }) => note(describe(error)) })
    throw "no"
  },
  async "one that is retried"(step, { note, list }) {
    await step.do("book", async () => {}, { rollbackConfig: twice, async rollback() {
      await note("undo")
      if ((await list()).length < 2) throw new Error("not yet")
    } })
    await stop(step)
  },
  async "one that fails"(step, { note }) {
    await book(step, note, "a")
    await step.do("b", async () => {}, { rollbackConfig: twice, async rollback() {
      await note("undo b")
      throw new Error("cannot undo")
    } })
    await book(step, note, "c")
    await stop(step)
  },
  async "a step within one"(step, { note }) {
    await step.do("book", async () => {}, { rollback: async () =>
      note(await step.do("inner", async () => "ran").catch(() => "refused")) })
    await stop(step)
  },
  "after a replay": {
    run: bookAndWait,
    async drive(instance, { noted }) {
      await noted("ready")
      await replay(instance)
      await instance.sendEvent({ type: "go" })
    },
  },
  "terminate without": {
    run: bookAndWait,
    drive: async (instance, { noted }) => await noted("ready") && instance.terminate(),
  },
  "terminate with": {
    run: bookAndWait,
    async drive(instance, { noted, list }) {
      await noted("ready")
      await instance.terminate({ rollback: true })
      return [(await instance.status()).status, (await list()).length]
    },
  },
  "the error of terminate": {
    async run(step, { note }) {
      await step.do("book", () => note("ready"), { rollback: ({ error }) => note(error.message) })
      await step.do("after", () => note("booked"))
      await step.sleep("rest", "1 hour")
    },
    drive: async (instance, { noted }) =>
      await noted("booked") && instance.terminate({ rollback: true }),
  },
}
