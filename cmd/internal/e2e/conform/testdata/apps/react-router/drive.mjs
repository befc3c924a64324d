import { get, step, visit } from "../harness.mjs"

await step("page", () => visit("/item/pen"))
await step("action", () => visit("/item/pen", { n: "2" }))
await step("page with a cookie", () => visit("/item/pen"))
await step("data", () => get("/item/pen.data"))
await step("asset", () => get("/hello.txt"))
await step("missing", () => visit("/missing"))
await step("50 pages", async () => {
  for (let page = 0; page < 50; page++) await visit("/item/pen")
})
