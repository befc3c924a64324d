import { Agent, callable, routeAgentRequest } from "agents"
import { AgentWorkflow } from "agents/workflows"

export class Review extends AgentWorkflow {
  async run({ payload: { title, failures = 0, timeout } }, step) {
    const retries = { limit: 2, delay: 10 }
    const words = await step.do("count", { retries }, async ({ attempt }) => {
      await this.reportProgress({ step: "count", attempt })
      if (attempt <= failures) throw new Error("the counter is down")
      return this.agent.countWords(title)
    })
    await step.updateAgentState({ title, phase: "counted" })
    await step.mergeAgentState({ words })
    await step.sendEvent("needs approval")
    const { by } = await this.waitForApproval(step, { timeout })
    await step.do("announce", async () => this.broadcastToClients({ type: "published", title }))
    await step.mergeAgentState({ phase: "published" })
    await step.reportComplete({ words, by })
    return { words, by }
  }
}

export class Desk extends Agent {
  initialState = { phase: "idle" }

  /** @param {string} text */
  countWords(text) { return text.split(" ").length }

  /** @param {string} id */
  listCallbacks(id) { return this.ctx.storage.kv.get(id) ?? [] }

  #note(id, ...entry) { this.ctx.storage.kv.put(id, [...this.listCallbacks(id), entry]) }

  onWorkflowProgress(name, id, progress) { this.#note(id, "progress", name, progress) }

  onWorkflowEvent(_name, id, event) { this.#note(id, "event", event) }

  onWorkflowComplete(_name, id, result) { this.#note(id, "complete", result) }

  // Wrangler moves the name of an error into its message, and throws one to pause a run.
  onWorkflowError(_name, id, error) {
    if (!error.startsWith("Aborting")) this.#note(id, "error", error.replace(/^\w+Error: /, ""))
  }

  /** Lets the client use the methods of the SDK. */
  use(method, ...args) { return this[method](...args) }
}
callable()(Desk.prototype.use, { kind: "method", name: "use" })

export default {
  async fetch(request, env) {
    return await routeAgentRequest(request, env) ?? new Response("not found", { status: 404 })
  },
}
