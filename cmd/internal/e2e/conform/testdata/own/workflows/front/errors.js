import { NonRetryableError } from "cloudflare:workflows"
import { caught, describe, fail, makeTools, never, once, summarize, tell, twice } from "./rig.js"

class Declined extends Error {
  name = "Declined"
  code = 402
}

class Hopeless extends NonRetryableError {}

/** The diary gets the number of each attempt. */
const catchFrom = make => (step, { note }) => step.do("throw", twice, async ({ attempt }) => {
  await note(attempt)
  throw make()
})

const throwers = {
  "an Error": catchFrom(() => new Error("no")),
  "a TypeError": catchFrom(() => new TypeError("no")),
  "a class of its own": catchFrom(() => new Declined("no")),
  "properties": catchFrom(() => Object.assign(new Error("no"), { status: 503, at: new Date(1) })),
  "a cause": catchFrom(() => new Error("no", { cause: new RangeError("why") })),
  "a DOMException": catchFrom(() => new DOMException("no", "AbortError")),
  "a string": catchFrom(() => "no"),
  "an object": catchFrom(() => ({ code: 1 })),
  "a NonRetryableError": catchFrom(() => new NonRetryableError("no")),
  "an empty NonRetryableError": catchFrom(() => new NonRetryableError("")),
  "a NonRetryableError with a name": catchFrom(() => new NonRetryableError("no", "Mine")),
  "a subclass of NonRetryableError": catchFrom(() => new Hopeless("no")),
  "only its name": catchFrom(() => Object.assign(new Error("no"), { name: "NonRetryableError" })),
  "only its message": catchFrom(() => new Error("NonRetryableError: no")),
  "a timeout": step => step.do("slow", { ...once, timeout: 50 }, never),
  "a wait's timeout": step => step.waitForEvent("wait", { type: "none", timeout: 50 }),
  "from a nested step": step =>
    step.do("outer", once, () => step.do("inner", once, fail(new TypeError("no")))),
}

const catchAll = read => Object.fromEntries(Object.entries(throwers).map(([name, run]) =>
  [name, async (step, tools) => tell(await caught(run(step, tools), read))]))

/** Where the parts of an error differ from Wrangler's, its text must still be the same. */
export const texts = catchAll(summarize)

export const errors = {
  ...catchAll(describe),
  "instanceof NonRetryableError": step => step.do("throw", fail(new NonRetryableError("no")))
    .catch(error => error instanceof NonRetryableError),
  "the class NonRetryableError": async () => tell(describe(new NonRetryableError("no"))),
  "allSettled": async step => (await Promise.allSettled([step.do("a", once, fail(new Error("no"))),
    step.do("b", async () => 1)])).map(result => result.status),
}

export const failures = {
  "outside of steps": fail(new TypeError("no")),
  "a class of its own": fail(new Declined("no")),
  "a string": fail("no"),
  "in a step": step => step.do("throw", once, fail(new RangeError("no"))),
  "a NonRetryableError in a step": step => step.do("throw", fail(new NonRetryableError("no"))),
  "a NonRetryableError outside": fail(new NonRetryableError("no")),
  "a timeout": step => step.do("slow", { ...once, timeout: 50 }, never),
  "a wait's timeout": step => step.waitForEvent("wait", { type: "none", timeout: 50 }),
  "a result that cannot be stored": (step, { note }) => step.do("keep", twice, async () => {
    await note("attempt")
    return { method() {} }
  }).catch(() => "caught"),
  "a result that is too large": (step, { note }) => step.do("keep", twice, async () => {
    await note("attempt")
    return "x".repeat(3 << 20)
  }).then(text => text.length),
  "a stream as a result": async step =>
    new Response(await step.do("keep", async () => new Response("text").body)).text(),
}

const work = async () => "ran"

/** Leaves out the advice. */
const refuse = ask => step => ask(step).then(() => "accepted",
  error => summarize(error).replace(/(?<=format).*/, ""))

export const refusals = {
  "a long name": step => step.do("x".repeat(257), work).catch(error => error.message.slice(-60)),
  "a control character": refuse(step => step.do("a\tb", work)),
  "no callback": refuse(step => step.do("a", {})),
  "an unknown option": refuse(step => step.do("a", { tries: 1 }, work)),
  "a negative limit": refuse(step => step.do("a", { retries: { limit: -1, delay: 1 } }, work)),
  "a negative delay": refuse(step => step.do("a", { retries: { limit: 1, delay: -1 } }, work)),
  "no delay": refuse(step => step.do("a", { retries: { limit: 1 } }, work)),
  "an unknown backoff": refuse(step =>
    step.do("a", { retries: { limit: 1, delay: 1, backoff: "random" } }, work)),
  "a timeout of 0": refuse(step => step.do("a", { timeout: 0 }, work)),
  "a timeout that is no duration": refuse(step => step.do("a", { timeout: "soon" }, work)),
  "an unknown unit": refuse(step => step.sleep("a", "1 fortnight")),
  "a time in the past": refuse(step => step.sleepUntil("a", new Date(5))),
  "a rollback that is no function": refuse(step => step.do("a", work, { rollback: 1 })),
  "rollback options that are no object": refuse(step => step.do("a", work, work)),
  "bad settings of a rollback": refuse(step =>
    step.do("a", work, { rollback: work, rollbackConfig: { timeout: 0 } })),
  "a nested rollback": refuse(step =>
    step.do("outer", once, () => step.do("inner", work, { rollback: work }))),
}

/** Reports for each pause between four attempts whether it took at least so long. */
const measure = (settings, least) => async (step, { self, event }) => {
  const diary = self.env.DIARY.getByName(`times of ${event.instanceId}`)
  return step.do("flaky", { retries: { limit: 3, ...settings } }, async ({ attempt }) => {
    await diary.add(Date.now())
    if (attempt < 4) throw new Error("not yet")
    const times = await diary.list()
    return least.map((ms, i) => times[i + 1] - times[i] >= ms - 2)
  })
}

const delayBy = delay => async step =>
  (await caught(step.do("flaky", { retries: { limit: 1, delay } }, fail(new Error("no")))))
    .split(" (expected")[0]

export const retries = {
  "until it succeeds": (step, { note }) => step.do("flaky", { retries: { limit: 9, delay: 1 } },
    async ({ attempt }) => {
      await note(attempt)
      if (attempt < 3) throw new Error("not yet")
      return "done"
    }),
  "the last error counts": step => step.do("flaky", twice, async ({ attempt }) => {
    throw new Error(`attempt ${attempt}`)
  }),
  "constant": measure({ delay: 100, backoff: "constant" }, [100, 100, 100]),
  "linear": measure({ delay: 100, backoff: "linear" }, [100, 200, 300]),
  "exponential by default": measure({ delay: 100 }, [100, 200, 400]),
  "a delay function": measure({ delay: ({ ctx }) => 400 - 100 * ctx.attempt, backoff: "constant" },
    [300, 200, 100]),
  "the argument of a delay function": (step, { note }) => step.do("flaky", { retries: { limit: 1,
    delay: async ({ ctx, error }) => await note([ctx, describe(error)]) ?? "0.01 seconds" } },
  fail(new TypeError("no"))).catch(() => "failed"),
  "a delay function that throws": delayBy(() => { throw new Error("broken") }),
  "a delay function without a duration": delayBy(() => "soon"),
  "a late result is ignored": step =>
    step.do("slow", { retries: { limit: 9, delay: 1 }, timeout: "2 seconds" },
      async ({ attempt }) => {
        const { note, noted } = makeTools("late")
        if (attempt === 1) return await noted("retried") && "late"
        await note("retried")
        await scheduler.wait(700)
        return "in time"
      }),
  "nested steps run again with their parent": step => step.do("outer", twice, async outer => {
    const inner = await step.do("inner", async () => outer.attempt)
    if (outer.attempt === 1) throw new Error("not yet")
    return inner
  }),
}
