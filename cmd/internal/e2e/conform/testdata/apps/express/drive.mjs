import { gzipSync } from "node:zlib"
import { get, post, send, step } from "../harness.mjs"

await step("json", () => post("/visits/home?q=1", '{"n":2}'))
await step("bad json", () => post("/visits/home", "{"))
const upload = async (path, type, body, headers) => {
  const response = await send(path,
    { method: "POST", body, duplex: "half", headers: { "content-type": type, ...headers } })
  return [response.status, await response.json()]
}
const json = "application/json"
await step("chunked json", () => upload("/visits/a", json, new Blob(['{"n":3}']).stream()))
await step("gzipped json",
  () => upload("/visits/b", json, gzipSync('{"n":4}'), { "content-encoding": "gzip" }))
await step("form", () => upload("/form", "application/x-www-form-urlencoded", "a[b]=1&c=%C3%BC"))
await step("upload", () => upload("/upload", "image/png", new Uint8Array(30 << 20)))
await step("events", async () => {
  const response = await send("/events")
  let text = ""
  for await (const piece of response.body.pipeThrough(new TextDecoderStream())) {
    if ((text += piece).length >= 24) break
  }
  return [response.headers.get("content-type"), text.slice(0, 24)]
})
await step("missing post", async () => (await post("/missing", "{}"))[0])
await step("cookies", async () => {
  const { status, headers } = await send("/away")
  return [status, headers.get("location"), headers.getSetCookie()]
})
await step("stream", () => get("/stream"))
await step("missing", async () => (await get("/missing"))[0])
await step("too large", () => upload("/visits/c", json, `"${"a".repeat(200_000)}"`))
