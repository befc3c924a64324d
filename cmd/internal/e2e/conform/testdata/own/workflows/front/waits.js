import { caught, tell } from "./rig.js"

const lasts = (least, sleep) => async step => {
  const began = await step.do("begin", async () => Date.now())
  await sleep(step, began)
  return step.do("end", async () => Date.now() - began >= least - 2)
}

const send = (...events) => async (instance, { noted }) => {
  await noted("ready")
  for (const [type, payload] of events) await instance.sendEvent({ type, payload })
}

const take = async (step, type) => (await step.waitForEvent("wait", { type })).payload

export const waits = {
  "milliseconds": lasts(300, step => step.sleep("rest", 300)),
  "a text": lasts(1000, step => step.sleep("rest", "1 second")),
  "no time": async step => tell(await step.sleep("rest", 0)),
  "a negative time": async step => tell(await step.sleep("rest", -5)),
  "a computed duration": lasts(200, step => step.sleep("rest", 200 + Math.random() * 100)),
  "until a Date": lasts(2900, step => step.sleepUntil("rest", new Date(Date.now() + 3000))),
  "until a number": lasts(2900, step => step.sleepUntil("rest", Date.now() + 3000)),
  "parallel sleeps": lasts(300, step => Promise.all([step.sleep("a", 300), step.sleep("a", 1)])),
  "a sleep loses a race": step =>
    Promise.race([step.sleep("rest", "1 hour"), step.do("work", async () => "work")]),
  "an event": {
    async run(step, { note }) {
      await step.do("ready", () => note("ready"))
      const { type, payload, timestamp, ...rest } = await step.waitForEvent("wait", { type: "go" })
      return tell([type, payload, timestamp instanceof Date, Object.keys(rest)])
    },
    drive: send(["go", { at: new Date(1), set: new Set([1]) }]),
  },
  "no payload": {
    run: async (step, { note }) =>
      tell([await step.do("ready", () => note("ready")), await take(step, "go")]),
    drive: send(["go"]),
  },
  "null as the payload": {
    run: async (step, { note }) =>
      tell([await step.do("ready", () => note("ready")), await take(step, "go")]),
    drive: send(["go", null]),
  },
  "early events queue by type": {
    async run(step, { note }) {
      await step.do("ready", () => note("ready"))
      await take(step, "last")
      return [await take(step, "b"), await take(step, "a"), await take(step, "a")]
    },
    drive: send(["a", 1], ["a", 2], ["b", 3], ["other", 4], ["last"]),
  },
  "parallel waits": {
    run: (step, { note }) =>
      Promise.all([take(step, "a"), take(step, "b"), step.do("ready", () => note("ready"))]),
    drive: send(["b", 2], ["a", 1]),
  },
  "an event after a timeout": {
    async run(step, { note }) {
      const first = await caught(step.waitForEvent("first", { type: "go", timeout: 20 }))
      await step.do("ready", () => note("ready"))
      return [first, await take(step, "go")]
    },
    drive: send(["go", "kept"]),
  },
  "a nested wait": {
    run: (step, { note }) => step.do("outer", async () => await note("ready") ?? take(step, "go")),
    drive: send(["go", 1]),
  },
  "a long wait is not hung": {
    async run(step, { note }) {
      await step.do("ready", () => note("ready"))
      try {
        return await take(step, "go")
      } finally {
        await note("finally")
      }
    },
    async drive(instance, { noted }) {
      await noted("ready")
      await scheduler.wait(1500)
      await instance.sendEvent({ type: "go", payload: 1 })
    },
  },
}
