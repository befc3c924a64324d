import { DurableObject } from "cloudflare:workers"
import { line, run } from "../cases.js"
import { handlers } from "./receive.js"
import { fields, raw, restrictions } from "./send.js"

export class Desk extends DurableObject {
  note(text) {
    const { kv } = this.ctx.storage
    kv.put("log", [...kv.get("log") ?? [], text])
  }

  takeLog() {
    const lines = this.ctx.storage.kv.get("log") ?? []
    this.ctx.storage.kv.delete("log")
    return lines.join("\n")
  }

  send(message) {
    this.ctx.storage.kv.put("sent", true)
    return this.env.ANY.send(message)
  }

  async read(headers, stream) {
    return [headers.get("subject"), (await new Response(stream).text()).length]
  }
}

export default {
  async fetch(request, env) {
    const cases = { fields, raw, restrictions }[new URL(request.url).pathname.slice(1)]
    if (cases) return run(cases, env)

    const log = await env.DESK.getByName("a").takeLog()
    return new Response(log, { status: log ? 200 : 404 })
  },

  // The recipient's local part names the case.
  async email(message, env, ctx) {
    const [name] = message.to.split(/[+@]/)
    if (name === "throws") throw new Error("broken")

    await env.DESK.getByName("a").note(await line(name, () => handlers[name](message, env, ctx)))
  },
}
