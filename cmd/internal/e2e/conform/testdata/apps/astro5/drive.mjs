import { post, step, visit } from "../harness.mjs"

for (const path of ["/", "/", "/about/", "/monday", "/today", "/a/b"]) {
  await step(path, () => visit(path))
}
await step("endpoint", () => post("/api/echo", '{"é":1}'))
await step("action", () => post("/_actions/double", "2"))
await step("bad input", async () => (await post("/_actions/double", '"x"'))[0])
