// The Worker of --workflows. POST /run/MS makes a run of five steps, and answers when that is
// complete. MS is how long the caller's last run took.
import { WorkflowEntrypoint } from "cloudflare:workers"

const STEPS = ["a", "b", "c", "d", "e"]

export class Five extends WorkflowEntrypoint {
  /** @param {{ payload: { first: number } }} event @param {any} step */
  async run({ payload: { first } }, step) {
    let n = first
    for (const name of STEPS) n = await step.do(name, async () => n + 1)
    return n
  }
}

export default {
  /** @param {Request} request @param {any} env */
  async fetch(request, { FIVE }) {
    const expected = Number(new URL(request.url).pathname.split("/")[2])
    const first = Math.floor(Math.random() * 1000)
    const run = await FIVE.create({ params: { first } }), began = Date.now()
    // It polls as the caller of a flow does in ../../steps.go.
    for (let wait = expected / 2; ; wait = (Date.now() - began) / 5) {
      await new Promise((resolve) => setTimeout(resolve, Math.max(wait, 1)))
      const { status, output, error } = await run.status()
      if (status === "complete" && output === first + STEPS.length) return new Response()
      if (status !== "queued" && status !== "running") {
        throw new Error(`the run is ${status}: ${error?.message ?? output}`)
      }
    }
  },
}
