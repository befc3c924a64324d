// A main module for testdata/moved. Each member is billed by an alarm, through an outside service.
import { DurableObject } from "cloudflare:workers"
import { dumpObject, keepName, serveDump } from "./dump.js"

const BANK = "the bank's URL"
const PERIOD = 4000, DAY = 86_400_000

export class Counter extends DurableObject {
  dump(ask) { return dumpObject(this.ctx, ask) }
  keptName = keepName(this.ctx, this.env, this)

  constructor(ctx, env) {
    super(ctx, env)
    ctx.blockConcurrencyWhile(async () => {
      this.name = ctx.id.name
      if (this.name?.startsWith("restless")) await ctx.storage.setAlarm(Date.now() + DAY)
    })
  }

  async join(delay) {
    await this.env.FILES.put(`photos/${this.ctx.id}`, `photo of ${this.name}`)
    await this.ctx.storage.put("recurs", true)
    await this.ring(delay)
  }

  async visit() {
    const visits = (await this.ctx.storage.get("visits") ?? 0) + 1
    await this.ctx.storage.put("visits", visits)
    const photo = await this.env.FILES.get(`photos/${this.ctx.id}`)
    return `${this.ctx.id.name}, visit ${visits}, ${await photo?.text()}`
  }

  async alarm() {
    const { storage, id } = this.ctx, period = await storage.get("period") ?? 0
    const response = await fetch(`${BANK}/${id.name}?period=${period}`, { method: "POST" })
    if (!response.ok) throw new Error("the bank has refused")
    if (await storage.get("recurs")) {
      await scheduler.wait(PERIOD / 8)
      await this.ring(PERIOD)
    }
    await storage.put("period", period + 1)
  }

  ring(delay) { return this.ctx.storage.setAlarm(Date.now() + +delay) }
  due() { return this.ctx.storage.getAlarm() }
  names() { return [this.name, this.ctx.id.name] }
  put(key, value) { return this.ctx.storage.put(key, value) }
  async keys() { return [...(await this.ctx.storage.list({ limit: 1 })).keys()] }
  clear() { return this.ctx.storage.deleteAll() }
  restart() { this.ctx.abort() }

  // It looks behind dump.js.
  async isParked() {
    const { storage } = this.ctx
    return await Object.getPrototypeOf(storage).getAlarm.call(storage) > Date.now() + 2 * DAY
  }
}

export class Box extends Counter {}

// workerd has no jurisdictions, so a prefix of the name stands for one.
const withJurisdictions = (objects) => ({
  get: (id) => objects.get(id),
  idFromName: (name) => objects.idFromName(name),
  idFromString: (id) => objects.idFromString(id),
  jurisdiction: (where) => ({ idFromName: (name) =>
    objects.idFromString(`${objects.idFromName(`${where}:${name}`)}`) }),
})

const jobs = {
  name: (objects, name, method, ...args) => objects.getByName(name)[method](...args),
  id: (objects, id, method, ...args) => objects.get(objects.idFromString(id))[method](...args),
  idOf: (objects, name) => objects.idFromName(name),
}

export default {
  async fetch(request, env) {
    const { pathname, searchParams } = new URL(request.url)
    if (pathname === "/dump") return serveDump(request, { ...env, BOX: withJurisdictions(env.BOX) })
    const [job, binding, ...args] = JSON.parse(searchParams.get("job"))
    try {
      return new Response(`${await jobs[job](env[binding], ...args)}`)
    } catch (error) {
      return new Response(`${error.stack}`, { status: 500 })
    }
  },
}
