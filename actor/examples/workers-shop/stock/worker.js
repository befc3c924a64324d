// The private Worker, which owns the data.
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"

/** One object for each item. It has the env of this Worker, whichever Worker calls it. */
export class Item extends DurableObject {
  /** @returns {string[]} */
  #readBuyers() {
    return this.ctx.storage.kv.get("buyers") ?? []
  }

  countLeft() {
    return this.env.INITIAL_STOCK - this.#readBuyers().length
  }

  /**
   * Reports whether one was left. Nothing is awaited, so two buyers cannot both get the last one.
   * @param {string} buyer
   */
  sell(buyer) {
    if (this.countLeft() <= 0) return false
    this.ctx.storage.kv.put("buyers", [...this.#readBuyers(), buyer])
    return true
  }

  listOrders() {
    return Response.json(this.#readBuyers())
  }
}

/** A service. Each call gets a new instance. */
export class Orders extends WorkerEntrypoint {
  /**
   * @param {string} item
   * @param {string} buyer
   */
  async place(item, buyer) {
    if (!buyer || buyer.length > 100) return new Response("invalid name\n", { status: 400 })
    return await this.env.ITEMS.getByName(item).sell(buyer)
      ? new Response(`sold to ${buyer}\n`, { status: 201 })
      : new Response("sold out\n", { status: 409 })
  }
}

export default { fetch: () => new Response("not found\n", { status: 404 }) }
