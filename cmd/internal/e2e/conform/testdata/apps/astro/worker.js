import { handle } from "@astrojs/cloudflare/handler"
import { DurableObject } from "cloudflare:workers"

export class Likes extends DurableObject {
  /** @param {number} n */
  add(n) {
    const total = (this.ctx.storage.kv.get("n") ?? 0) + n
    this.ctx.storage.kv.put("n", total)
    return total
  }
}

export default { fetch: handle }
