import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"
import { line } from "../../cases.js"
import { binding } from "./binding.js"
import { control } from "./control.js"
import { errors, failures, refusals, retries, texts } from "./errors.js"
import { finish, makeTools, readEnd, summarize } from "./rig.js"
import { rollbacks } from "./rollbacks.js"
import { steps } from "./steps.js"
import { waits } from "./waits.js"

// A case is the body of run(), or has that as `run`, and a function `drive` that uses its instance.
const groups = { steps, errors, texts, failures, refusals, retries, waits, rollbacks, control }

export class Job extends WorkflowEntrypoint {
  async run(event, step) {
    const { group, name } = event.payload, found = groups[group]?.[name]
    if (!found) return [event.payload]
    return (found.run ?? found)(step, { event, self: this, ...makeTools(event.instanceId) })
  }
}

export class Short extends WorkflowEntrypoint {
  async run(_event, step) {
    let done = 0
    try {
      for (; done < 10; done++) {
        await step.do("work", async () => {})
        await step.sleep("rest", 1)
      }
    } catch (error) {
      return [done, summarize(error)]
    }
  }
}

export class Unbound extends Short {}

/** Keeps what a run has done, whichever process it was in. */
export class Diary extends DurableObject {
  add(entry) { this.ctx.storage.kv.put("entries", [...this.list(), entry]) }

  list() { return this.ctx.storage.kv.get("entries") ?? [] }

  async begin(params) { return readEnd(await this.env.JOB.create({ params })) }
}

async function play(env, group, name, index) {
  const id = `${group}-${index}`, tools = makeTools(id), { drive } = groups[group][name]
  const instance = await env.JOB.create({ id, params: { group, name } })
  const seen = await drive?.(instance, tools)
  return [await finish(instance), await tools.list(), seen].flat().filter(x => x !== undefined)
}

export default {
  async fetch(request, env, ctx) {
    const group = new URL(request.url).pathname.slice(1)
    const lines = group === "binding"
      ? Object.entries(binding).map(([name, fn]) => line(name, () => fn(env, ctx)))
      : Object.keys(groups[group]).map((name, i) => line(name, () => play(env, group, name, i)))
    return new Response((await Promise.all(lines)).join("\n"))
  },
}
