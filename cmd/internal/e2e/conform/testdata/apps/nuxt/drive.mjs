import { exchange, post, step, visit } from "../harness.mjs"

await step("page", () => visit("/"))
await step("api", () => post("/api/word", '{"n":1}'))
await step("socket", () => exchange("/socket", "x"))
