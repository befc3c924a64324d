import { control, get, host, step, until } from "../harness.mjs"
import { Page, readText } from "./client.mjs"
import { asked } from "./model.mjs"

await step("empty history", () => get("/agents/chat/a/get-messages"))
const page = new Page(host, "a")
await step("connect", () => page.connect())
await step("answer", () => page.ask("5 10"))
await step("tool", () => page.ask("tool 0"))
await step("1,000 tokens", async () => (await page.ask("1000 2")).length)
await step("a second tab joins a stream", async () => {
  const answer = page.ask("40 250")
  await until(() => page.text.includes("w3 ") && page.text.length < 200)
  // The hook caches the history by URL, so this tab needs another one.
  const second = new Page(host.replace("127.0.0.1", "localhost"), "a")
  const whole = await answer
  await until(() => second.text === whole)
  second.close()
  return whole.length
})
await step("stop reaches the model", async () => {
  const sent = page.chat.sendMessage({ text: "900 100" })
  const request = await until(() => asked.find(r => r.prompt === "900 100" && r.words > 10))
  await page.chat.stop()
  await sent
  return until(() => request.cut)
})
await step("error of the model", async () => {
  await until(() => !page.isWaiting)
  await page.chat.sendMessage({ text: "bad" })
  await until(() => page.chat.error)
  return [page.chat.status, page.chat.error.message]
})
await step("a photo of 900 KB", async () => {
  const album = new Page(host, "photo")
  const url = `data:image/png;base64,${Buffer.alloc(900_000).toString("base64")}`
  await album.connect()
  await album.ask("3 1", [{ type: "file", mediaType: "image/png", url }])
  return [album.chat.status, album.closes]
})
await control("restart")
await step("history", async () => {
  const history = await page.fetchHistory()
  return history.slice(0, 8).map(message => [message.role, readText(message).length])
})
