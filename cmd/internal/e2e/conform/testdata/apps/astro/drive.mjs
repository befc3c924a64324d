import { post, step, visit } from "../harness.mjs"

await step("action", () => post("/_actions/like", "2"))
await step("bad input", async () => (await post("/_actions/like", '"x"'))[0])
for (const path of ["/", "/", "/about", "/about/", "/missing"]) await step(path, () => visit(path))
