import { httpServerHandler } from "cloudflare:node"
import { DurableObject, env } from "cloudflare:workers"
import express from "express"

export class Visits extends DurableObject {
  /** @param {number} n */
  add(n) {
    const total = (this.ctx.storage.kv.get("n") ?? 0) + n
    this.ctx.storage.kv.put("n", total)
    return total
  }
}

const app = express()
app.use(express.json())
app.post("/visits/:page", async (request, response) => {
  const n = await env.Visits.getByName(request.params.page).add(request.body.n)
  response.status(201).json({ n, query: request.query })
})
app.get("/away", (_, response) => response.cookie("a", "1").cookie("b", "2").redirect("/home"))
app.get("/stream", (_, response) => {
  response.write("one ")
  setTimeout(() => response.end("two"), 20)
})
app.post("/form", express.urlencoded({ extended: true }), (request, response) => {
  response.json(request.body)
})
app.post("/upload", async (request, response) => {
  let size = 0
  for await (const chunk of request) size += chunk.length
  response.json(size)
})
app.get("/events", (request, response) => {
  response.type("text/event-stream").flushHeaders()
  const timer = setInterval(() => response.write("data: tick\n\n"), 10)
  request.on("close", () => clearInterval(timer))
})
app.use((error, _, response, next) => {
  if (!error.status) return next(error)
  response.status(error.status).json(error.type)
})
app.listen(3000)

export default httpServerHandler({ port: 3000 })
