import { control, get, origin, post, readCookies, send, step, until, visit } from "../harness.mjs"

const edition = async (path) => (await visit(path)).at(-1)
const isCached = async (path) => (await send(path)).headers.get("x-nextjs-cache") === "HIT"

for (const path of ["/", "/visit", "/slow", "/posts/none", "/missing"]) {
  await step(path, () => visit(path))
}
await step("asset", () => get("/robots.txt"))
await step("middleware", async () =>
  (await send("/old")).headers.get("location").endsWith("/visit"))
await step("route handler", () => post("/api/echo", '{"é":1}'))

await step("server action", async () => {
  const form = new FormData()
  form.set((await (await send("/visit")).text()).match(/\$ACTION_ID_\w+/)[0], "")
  form.set("name", "Zoë")
  const signed = await send("/visit", { method: "POST", body: form, headers: { origin } })
  const page = await send("/visit", { headers: { cookie: readCookies(signed) } })
  return [signed.status, (await page.text()).match(/<b>(.*?)<\/b>/)[1]]
})

await step("a page is regenerated after its time", async () => {
  await until(() => isCached("/news"))
  const first = await edition("/news")
  await until(async () => await edition("/news") !== first)
  return true
})

let kept
await step("a page is kept", async () => {
  await until(() => isCached("/posts/a"))
  kept = await edition("/posts/a")
  return [(await visit("/posts/a"))[2], kept === await edition("/posts/a")]
})
await control("restart")
await step("it outlasts a restart", async () => kept === await edition("/posts/a"))
await step("it is regenerated on demand", async () => {
  await post("/api/refresh", '"/posts/a"')
  await until(async () => await edition("/posts/a") !== kept)
  return true
})
