import { env, WorkflowEntrypoint } from "cloudflare:workers"
import { AsyncLocalStorage } from "node:async_hooks"
import { once, readEnd, replay, tell } from "./rig.js"

const store = new AsyncLocalStorage()

const keep = value => async step => tell(await step.do("keep", async () => value()))

export const steps = {
  "the event": async (_step, { event }) => tell([Object.keys(event).sort(), event.payload,
    event.instanceId, event.workflowName, event.timestamp instanceof Date,
    Math.abs(event.timestamp - Date.now()) < 60_000]),
  async "the timestamp stays"(step, { event }) {
    const first = await step.do("read", async () => event.timestamp)
    await step.sleep("rest", 5)
    return +first === +event.timestamp
  },
  "this": async (_step, { self }) => [self instanceof WorkflowEntrypoint, self.env.WHERE, env.WHERE,
    typeof self.ctx.waitUntil, typeof self.ctx.exports.Diary, self.ctx.props],
  async "waitUntil in a step"(step, { self, note, noted }) {
    await step.do("begin", async () => {
      const noting = note("later")
      self.ctx.waitUntil(noting)
      await noting
    })
    await step.do("await", () => noted("later"))
  },
  "the context": step => step.do("look",
    { retries: { limit: 2, delay: "3 seconds", backoff: "linear" }, timeout: 60_000 },
    async (...args) => tell(args)),
  "the default context": step => step.do("look", async ctx => tell(ctx)),
  "a part of the settings": step => step.do("look", once, async ctx => tell(ctx.config)),
  "a sensitive output": step => step.do("look", { ...once, sensitive: "output" },
    async ctx => tell(ctx.config)),
  "no settings": step => step.do("look", undefined, async ctx => ctx.step),
  "a callback that is not async": step => step.do("plain", () => 1),
  async "each runs once"(step, { note }) {
    for (const name of ["a", "b", "c"]) await step.do(name, () => note(name))
  },
  async "repeated names"(step) {
    const all = []
    for (const name of "aaba") all.push(await step.do(name, async ctx => ctx.step))
    return all
  },
  async "one name for all kinds"(step) {
    await step.sleep("same", 1)
    await step.waitForEvent("same", { type: "none", timeout: 1 }).catch(() => {})
    return step.do("same", async ctx => ctx.step.count)
  },
  "odd names": step => Promise.all(["", "a/b ü 😀", "x".repeat(256)].map(name =>
    step.do(name, async ctx => ctx.step.name === name))),
  "parallel steps": (step, { note, noted }) => Promise.all([
    step.do("a", async () => await noted("b") && "a"),
    step.do("b", async () => await note("b") ?? "b")]),
  "parallel steps of one name": step =>
    Promise.all([1, 2, 3].map(n => step.do("same", async () => n))),
  "branches with equal names": (step, { note, noted }) => Promise.all(["slow", "quick"].map(
    async branch => {
      await step.do(branch, async () => branch === "slow" && noted("quick is done"))
      return step.do("next", async () => {
        if (branch === "quick") await note("quick is done")
        return branch
      })
    })),
  async "nested steps"(step) {
    const outer = await step.do("outer", async () => {
      await step.sleep("rest", 1)
      return [await step.do("inner", async () => 1), await step.do("inner", async () => 2)]
    })
    return [outer, await step.do("inner", async () => 3)]
  },
  "the winner of a race": {
    async run(step, { note, noted }) {
      const slow = step.do("slow", async () => await noted("decided") && "slow")
      const winner = await Promise.race([slow, step.do("quick", async () => "quick")])
      await step.do("decide", () => note("decided"))
      await slow
      await step.do("again", () => note("waiting"))
      await step.waitForEvent("wait", { type: "go" })
      return winner
    },
    async drive(instance, { noted }) {
      await noted("waiting")
      await replay(instance)
      await instance.sendEvent({ type: "go" })
    },
  },
  "AsyncLocalStorage": step => store.run("kept", async () => {
    await step.do("first", async () => {})
    return store.getStore()
  }),
  "a step creates an instance": (step, { self }) => step.do("create", async () =>
    readEnd(await self.env.JOB.create({ params: { child: true } }))),
  "primitives": async step => tell(await Promise.all([undefined, null, 0, -0, NaN, "", false]
    .map(value => step.do(`keep ${typeof value}`, async () => value)))),
  "rich values": keep(() => ({ date: new Date(5), map: new Map([[1, new Set(["a"])]]),
    pattern: /a/g, bytes: new Uint8Array([1, 2]), buffer: new Uint8Array([3]).buffer,
    floats: new Float32Array([1]), absent: undefined })),
  "a BigInt": keep(() => 2n ** 70n),
  "an error as a result": keep(() => new RangeError("kept")),
  async "a result is a copy"(step) {
    const mine = { n: 1 }, first = await step.do("keep", async () => mine)
    first.n++
    return [first === mine, mine.n]
  },
  "a large result": async step => (await step.do("big", async () => "x".repeat(900_000))).length,
  "no output": async () => {},
  "a falsy output": async () => 0,
  "a rich output": async () => ({ date: new Date(5), map: new Map([[1, 2]]), absent: undefined }),
}
