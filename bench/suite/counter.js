// The Worker of the workload js: POST /KEY/Increment and /KEY/Get.
import { DurableObject } from "cloudflare:workers"

export class Count extends DurableObject {
  async increment() {
    const n = ((await this.ctx.storage.get("n")) ?? 0) + 1
    this.ctx.storage.put("n", n) // the output gate holds the reply until this is durable
    return n
  }

  async get() {
    return (await this.ctx.storage.get("n")) ?? 0
  }
}

export default {
  /**
   * @param {Request} request
   * @param {any} env
   */
  async fetch(request, env) {
    const [, key, method] = new URL(request.url).pathname.split("/")
    const count = env.COUNTS.getByName(key)
    return new Response(String(await (method === "Increment" ? count.increment() : count.get())))
  },
}
