import { get, step, until } from "../harness.mjs"

for (const path of ["/child/a", "/child/a", "/child/b", "/drop/a", "/child/a"]) {
  await step(path, () => get(path))
}
await step("workflow", async () => {
  const begun = await get("/begin")
  return [begun, begun[0] === 200 && await until(async () => (await get("/outcome"))[1])]
})
