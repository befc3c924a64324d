import { DurableObject } from "cloudflare:workers"
import { createRequestHandler } from "react-router"

export class Likes extends DurableObject {
  /** @param {number} n */
  add(n) {
    const total = (this.ctx.storage.kv.get("n") ?? 0) + n
    this.ctx.storage.kv.put("n", total)
    return total
  }
}

const handle = createRequestHandler(
  () => import("virtual:react-router/server-build"), import.meta.env.MODE)

export default { fetch: request => handle(request) }
