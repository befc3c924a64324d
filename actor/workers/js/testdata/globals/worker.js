// Each method's result is compared with a recording from workerd, in the file of the same name.
import { DurableObject } from "cloudflare:workers"
import { observeBehavior } from "./behavior.js"
import { parseDates } from "./dates.js"
import { listProperties } from "./list.js"
import { formatInLocales } from "./locales.js"
import { listOrders } from "./sorts.js"

export class Test extends DurableObject {
  properties() { return listProperties(this.ctx.storage.sql) }
  dates() { return parseDates() }
  sorts() { return listOrders() }
  locales() { return formatInLocales() }
  behavior() { return observeBehavior(this.ctx.storage.sql) }
}

export default {
  /** `workerd test` calls this. */
  async test(_, env) {
    console.log((await env.Test.getByName("a")[env.METHOD]()).trimEnd())
  },
}
