import { PartySocket } from "partysocket"
import { get, host, patience, step, until } from "../harness.mjs"

/**
 * @param {string} party
 * @param {string} id
 * @param {string} team
 */
function join(party, id, team) {
  const socket = new PartySocket(
    { host, party, room: "r", id, query: { team }, connectionTimeout: patience })
  /** @type {string[]} */
  const inbox = []
  socket.onmessage = event => inbox.push(event.data)
  socket.onclose = event => inbox.push(`closed ${event.code} ${event.reason}`)
  return Object.assign(socket, { receive: () => until(() => inbox.shift()) })
}

for (const party of ["awake", "asleep"]) {
  const a = join(party, "a", "red")
  const b = join(party, "b", "blue")
  await step(`${party} connect`, async () => [await a.receive(), await b.receive()])
  a.send("hi")
  await step(`${party} broadcast`, b.receive)
  await step(`${party} tags`, () => get(`/parties/${party}/r`))
  a.send("alarm")
  await step(`${party} alarm`, async () => [await a.receive(), await b.receive()])
  b.close(1000)
  await step(`${party} leave`, a.receive)
  a.send("kick")
  await step(`${party} kick and reconnect`, async () => [await a.receive(), await a.receive()])
  for (const size of [3, 3_000_000]) {
    a.send(new Uint8Array(size))
    await step(`${party} ${size} bytes`, a.receive)
  }
  a.close()
}
await step("rpc", () => get("/"))
