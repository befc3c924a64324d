import { WorkerEntrypoint } from "cloudflare:workers"

export default class extends WorkerEntrypoint {
  email(message) {
    message.setReject(`${this.env.REASON}: ${message.to}, ${typeof this.ctx.waitUntil}`)
  }
}
