// Steps and objects that wait, and then leave a mark in every place that they can reach.
import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers"

/** @typedef {{witness: string, name: string}} Task */

/**
 * Waits for the witness's reply, and then for the milliseconds that the reply names. The reply also
 * has the mark, which is different for each attempt.
 * @param {any} env
 * @param {Task} task
 */
async function attempt(env, { witness, name }) {
  const { mark, delay } = await (await fetch(`${witness}/wait/${name}`)).json()
  if (delay > 0) await new Promise((resolve) => setTimeout(resolve, delay))

  const places = [
    () => env.MARKS.getByName("all").add(mark),
    () => env.KV.put(mark, ""),
    () => env.R2.put(mark, ""),
    () => env.DB.prepare("INSERT OR IGNORE INTO marks VALUES (?)").bind(mark).run(),
    () => fetch(`${witness}/mark/${mark}`),
  ]
  await Promise.all(places.map(async (leave) => leave())) // one refusal must not stop the others
}

export class Errand extends WorkflowEntrypoint {
  /** @type {(event: {payload: Task}, step: any) => Promise<void>} */
  async run({ payload }, step) {
    const retries = { limit: 100, delay: 200, backoff: "constant" }
    await step.do("mark", { retries }, () => attempt(this.env, payload))
  }
}

export class Sleeper extends DurableObject {
  /** @param {Task} task */
  run(task) {
    return attempt(this.env, task)
  }
}

export class Marks extends DurableObject {
  /** @param {string} mark */
  add(mark) {
    this.ctx.storage.kv.put(mark, true)
  }

  list() {
    return Array.from(this.ctx.storage.kv.list(), ([mark]) => mark)
  }
}

/** @type {Record<string, (env: any, task: Task) => Promise<unknown>>} */
const actions = {
  prepare: (env) => env.DB.exec("CREATE TABLE IF NOT EXISTS marks (mark TEXT PRIMARY KEY)"),
  step: (env, task) => env.ERRAND.createBatch([{ id: task.name, params: task }]).then(() => {}),
  object: (env, task) => env.SLEEPER.getByName(task.name).run(task),
  marks: async (env) => ({
    object: await env.MARKS.getByName("all").list(),
    KV: (await env.KV.list()).keys.map(({ name }) => name),
    R2: (await env.R2.list()).objects.map(({ key }) => key),
    D1: (await env.DB.prepare("SELECT mark FROM marks").raw()).flat(),
  }),
}

export default {
  /** @type {(request: Request, env: any) => Promise<Response>} */
  async fetch(request, env) {
    try {
      const action = actions[new URL(request.url).pathname.slice(1)]
      return Response.json((await action(env, await request.json())) ?? null)
    } catch (error) {
      return new Response(error.message, { status: 500 })
    }
  },
}
