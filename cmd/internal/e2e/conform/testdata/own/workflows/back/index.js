import { WorkflowEntrypoint } from "cloudflare:workers"

export class Far extends WorkflowEntrypoint {
  async run({ payload, workflowName }, step) {
    const sent = await step.waitForEvent("wait", { type: "go" })
    return step.do("answer", async () => [this.env.WHERE, workflowName, payload, sent.payload])
  }
}

export default {
  async fetch(request, env) {
    const instance = await env.FAR.get(new URL(request.url).pathname.slice(1))
    return new Response((await instance.status()).status)
  },
}
