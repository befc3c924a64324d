// The Worker of TestSoak: POST /KEY/OPERATION. Every answer ends with the object's count of writes.
import { DurableObject } from "cloudflare:workers"

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

/** @type {Uint8Array[]} Outlives the instance, so that dropping an idle one cures nothing. */
const leaked = []

export class Tenant extends DurableObject {
  kept = new Uint8Array(50_000).fill(1) // untouched pages would not be resident
  kv = this.ctx.storage.kv
  wakePoll = () => {}

  read() {
    return this.kv.get("writes") ?? 0
  }

  write() {
    const n = this.read() + 1
    this.kv.put("writes", n)
    return n
  }

  // A pending alarm is never set again, because that would hide its loss.
  async arm() {
    if (!this.pending()) {
      this.kv.put("pending", 1)
      await this.ctx.storage.setAlarm(Date.now() + 5000)
    }
    return this.write()
  }

  async alarm() {
    await sleep(2000)
    this.kv.put("pending", 0)
  }

  pending() {
    return this.kv.get("pending") ?? 0
  }

  async poll() {
    await sleep(20_000)
    return this.write()
  }

  async listen() {
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, 20_000)
      this.wakePoll = () => resolve(clearTimeout(timer))
    })
    return this.read()
  }

  notify() {
    this.wakePoll()
    return this.write()
  }

  leak() {
    leaked.push(new Uint8Array(1 << 20).fill(1))
    return this.write()
  }

  loop() {
    for (;;);
  }

  /** @param {Request} request */
  async fetch(request) {
    if (request.url.endsWith("/stream")) return new Response(this.makeStream())
    let size = 0
    for await (const piece of request.body) size += piece.length
    return new Response(`${size} ${this.write()}`)
  }

  // 40 pieces of 16 KiB in 10 s, each filled with its number.
  makeStream() {
    let sent = 0
    return new ReadableStream({
      pull: async (controller) => {
        await sleep(250)
        if (sent < 40) return controller.enqueue(new Uint8Array(16 << 10).fill(sent++))
        controller.enqueue(new TextEncoder().encode(String(this.write())))
        controller.close()
      },
    })
  }
}

export default {
  /**
   * @param {Request} request
   * @param {any} env
   */
  async fetch(request, env) {
    const [, key, operation] = new URL(request.url).pathname.split("/")
    if (key === "release") return new Response("release 0")
    const stub = env.TENANTS.getByName(key)
    try {
      if (operation === "upload" || operation === "stream") return await stub.fetch(request)
      return new Response(String(await stub[operation]()))
    } catch (e) {
      return new Response(String(e), { status: 502 })
    }
  },
}
