import { Agent, getAgentByName } from "agents"
import { AgentWorkflow } from "agents/workflows"

export class Child extends Agent {
  initialState = { n: 0 }

  /** @param {number} n */
  add(n) {
    this.setState({ n: this.state.n + n })
    return this.state.n
  }
}

export class Job extends AgentWorkflow {
  async run(event, step) {
    const doubled = await step.do("double", async () => event.payload.n * 2)
    await step.sleep("pause", "1 second")
    await step.reportComplete(doubled)
  }
}

export class Boss extends Agent {
  initialState = { result: null }

  /** @param {string} name */
  async child(name) { return (await this.subAgent(Child, name)).add(1) }

  /** @param {string} name */
  async drop(name) {
    await this.deleteSubAgent(Child, name)
    return true
  }

  async begin() { return typeof await this.runWorkflow("JOB", { n: 21 }) }

  onWorkflowComplete(_name, _id, result) { this.setState({ result }) }

  outcome() { return this.state.result }
}

export default {
  async fetch(request, env) {
    const [, method, name] = new URL(request.url).pathname.split("/")
    try {
      const boss = await getAgentByName(env.Boss, "boss")
      return Response.json(await boss[method](name))
    } catch (error) {
      return new Response(error.message, { status: 500 })
    }
  },
}
