import { newHttpBatchRpcSession, newWebSocketRpcSession } from "capnweb"
import { host, origin, step } from "../harness.mjs"

await step("batch with pipelining", () => newHttpBatchRpcSession(origin).login("x").greet("hi"))
await step("batch with map", () => {
  const api = newHttpBatchRpcSession(origin)
  return api.names().map(name => api.login(name).name)
})
for (const where of ["worker", "object"]) {
  const api = newWebSocketRpcSession(`ws://${host}/${where}`)
  await step(`${where}: values`, async () => {
    const values = await api.echo([new Date(0), 5n, new Uint8Array([1, 2])])
    return values.map(value => value.constructor.name)
  })
  await step(`${where}: exception`, () => api.login("").catch(String))
  await step(`${where}: callback`, () => api.twice(n => n * 10))
  await step(`${where}: awaited call of an object`, () => api.awaited())
  await step(`${where}: forwarded call of an object`, () => api.forwarded())
  await step(`${where}: stub of an object`, () => api.room("s").add(3))
  await step(`${where}: RpcTarget from an object`, () => api.member("m").greet("hello"))
  await step(`${where}: callback into an object`, () => api.watch(text => `got ${text}`))
  api[Symbol.dispose]()
}
