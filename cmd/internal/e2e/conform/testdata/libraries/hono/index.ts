import { DurableObject } from "cloudflare:workers"
import { Hono } from "hono"
import { basicAuth } from "hono/basic-auth"
import { bodyLimit } from "hono/body-limit"
import { contextStorage, getContext } from "hono/context-storage"
import { getSignedCookie, setCookie, setSignedCookie } from "hono/cookie"
import { cors } from "hono/cors"
import { etag } from "hono/etag"
import { html } from "hono/html"
import { HTTPException } from "hono/http-exception"
import { jwt, sign } from "hono/jwt"
import { logger } from "hono/logger"
import { secureHeaders } from "hono/secure-headers"
import { streamSSE, streamText } from "hono/streaming"
import { timeout } from "hono/timeout"
import { validator } from "hono/validator"
import { z } from "zod"

export class Counter extends DurableObject {
  app = new Hono().basePath("/object/:name")
    .get("/", async c => c.json({ count: await this.add(0), name: c.req.param("name") }))
    .post("/", async c => c.json({ count: await this.add((await c.req.json()).by) }, 201))

  async add(by: number) {
    const count = (await this.ctx.storage.get<number>("count") ?? 0) + by
    await this.ctx.storage.put("count", count)
    return count
  }

  fetch(request: Request) { return this.app.fetch(request) }
}

const user = z.object({ name: z.string().min(2), email: z.email(), age: z.number().int() })

export default new Hono<{ Bindings: { COUNTER: DurableObjectNamespace<Counter> } }>()
  .use(logger(), contextStorage())
  .use("/object/*", cors())
  .get("/", secureHeaders(), c => c.html(html`<p>${c.req.query("q")}</p>`))
  .post("/add/:name", async c => c.json(await c.env.COUNTER.getByName(c.req.param("name")).add(1)))
  .all("/object/:name", c => c.env.COUNTER.getByName(c.req.param("name")).fetch(c.req.raw))
  .get("/etag", etag(), c => c.text("the same"))
  .get("/basic", basicAuth({ username: "ann", password: "pw" }), c => c.text("in"))
  .get("/token", async c => c.text(await sign({ sub: "ann" }, "secret")))
  .get("/private", jwt({ secret: "secret", alg: "HS256" }), c => c.json(c.get("jwtPayload")))
  .get("/cookie", async c => {
    setCookie(c, "plain", "a b", { httpOnly: true, expires: new Date(0) })
    await setSignedCookie(c, "signed", "ann", "secret")
    return c.json(await getSignedCookie(c, "secret"))
  })
  .post("/form", async c => c.json(await Promise.all(Object.entries(await c.req.parseBody()).map(
    async ([name, v]) => [name, v instanceof File ? [v.name, v.type, await v.text()] : v]))))
  .post("/small", bodyLimit({ maxSize: 4 }), async c => c.text(await c.req.text()))
  .post("/user", validator("json", (value, c) => {
    const parsed = user.safeParse(value)
    return parsed.success ? parsed.data : c.json(parsed.error.issues.map(i => i.message), 400)
  }), c => c.json(c.req.valid("json")))
  .get("/events", c => streamSSE(c, async events => {
    for (const id of ["1", "2"]) {
      await events.writeSSE({ id, event: "tick", data: `a\nb${id}` })
      await events.sleep(1)
    }
  }))
  .get("/text", c => streamText(c, async text => { await text.writeln("one") }))
  .get("/context", async c => {
    await c.env.COUNTER.getByName("a").add(0)
    return c.text(getContext().req.path)
  })
  .get("/late", timeout(5), async c => { await scheduler.wait(60_000); return c.text("late") })
  .get("/away", c => c.redirect("/ü"))
  .get("/teapot", () => { throw new HTTPException(418, { message: "short and stout" }) })
  .get("/bug", () => { throw new Error("a bug") })
