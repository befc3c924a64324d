import { Hono } from "hono"

// Hono joins all routes into one regular expression, here with more than 2,000 groups.
const app = new Hono()
app.use(async (c, next) => {
  await next()
  c.header("x-router", app.router.name)
})
app.get("/", c => c.text("home"))
for (let i = 0; i < 1000; i++) {
  const path = [`/api/r${i}/:id`, `/api/r${i}/:id/posts/:post`, `/api/r${i}/:id{[0-9]+}`][i % 3]
  app.get(path, c => c.json([i, c.req.param()]))
}
app.get("/all", async c => {
  let right = 0
  for (let i = 0; i < 1000; i++) {
    const answer = await app.request(`/api/r${i}/${i + 7}${i % 3 === 1 ? "/posts/p" : ""}`)
    const [route, { id }] = await answer.json<any>()
    if (route === i && id === `${i + 7}`) right++
  }
  return c.json(right)
})

export default app
