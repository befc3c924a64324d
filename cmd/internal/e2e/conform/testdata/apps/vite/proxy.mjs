import assert from "node:assert/strict"
import { once } from "node:events"
import { get, inTime } from "../harness.mjs"

const vite = "localhost:5173"
assert.match((await get(`http://${vite}/`))[1], /@vite\/client.*The page/s)
assert.deepEqual(await get(`http://${vite}/api/a`), [200, "first version"])
const socket = new WebSocket(`ws://${vite}/api/socket`)
await inTime(once(socket, "open"))
socket.send("hello")
assert.equal((await inTime(once(socket, "message")))[0].data, "echo hello")
