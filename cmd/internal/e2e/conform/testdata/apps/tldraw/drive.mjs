import { control, get, host, step, until } from "../harness.mjs"
import { openBoard } from "./client.mjs"

const url = `ws://${host}/b`

await step("empty", () => get("/b"))
const a = await openBoard(url)
const b = await openBoard(url)
await step("one shape", () => {
  a.draw()
  return until(b.countShapes)
})
await step("1,000 shapes of 2 KB", async () => {
  for (let shapes = 201; shapes <= 1001; shapes += 200) {
    b.draw(200, { text: "x".repeat(1800) })
    await until(() => a.countShapes() === shapes)
  }
  return get("/b")
})
a.close()
b.close()
await control("restart")
await step("load after a restart", async () => until((await openBoard(url)).countShapes))
