import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"

export class Tally extends DurableObject {
  readOwner() { return this.env.OWNER }
}

export class Prices extends WorkerEntrypoint {
  addTax(net) { return net * 1.2 }
}

export default { fetch: request => new Response(request.url) }
