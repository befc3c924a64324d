import * as Automerge from "@automerge/automerge"
import { DurableObject } from "cloudflare:workers"

export class Note extends DurableObject {
  /** @param {Uint8Array} bytes */
  merge(bytes) {
    const saved = this.ctx.storage.kv.get("doc")
    const theirs = Automerge.load(bytes)
    const merged = saved ? Automerge.merge(Automerge.load(saved), theirs) : theirs
    const result = Automerge.save(Automerge.change(merged, doc => {
      doc.merges = (doc.merges ?? 0) + 1
    }))
    this.ctx.storage.kv.put("doc", result)
    return result
  }
}

export default {
  async fetch(request, env) {
    return new Response(await env.Note.getByName("n").merge(await request.bytes()))
  },
}
