// Drives connect of ringfence.js against a port whose URL is the first argument: its objects answer
// with the same text, end a socket with 1012 at "crash", and for good at "bye".
import assert from "node:assert/strict"
import { createServer } from "node:net"
import { connect } from "../ringfence.js"

const url = process.argv[2]
const seen = []
let wake = () => {}
const note = (text) => { seen.push(text); wake() }
const until = async (text) => { while (!seen.includes(text)) await new Promise((f) => wake = f) }

const room = connect("Desk", "js/1", { url, query: { a: "b c" } })
room.onopen = () => note("open")
room.onmessage = ({ data }) => note(typeof data === "string" ? data : [...new Uint8Array(data)].join())
room.addEventListener("lost", ({ code, wait }) => { assert.ok(wait >= 0); note("lost " + code) })
room.addEventListener("close", ({ code, reason }) => note(`close ${code} ${reason}`))

assert.equal(room.open, false)
room.send("early")
await until("early")
assert.equal(room.open, true)
room.send(new Uint8Array([1, 2]))
await until("1,2")
for (const text of ["\0", "\0\0x", ""]) {
  room.send(text)
  await until(text)
}
room.send("crash")
await until("lost 1012")
room.send("later")
await until("later")
room.send("bye")
await until("close 4000 you said so")
assert.equal(room.open, false)
assert.deepEqual(seen, ["open", "hello ", "early", "1,2", "\0", "\0\0x", "", "lost 1012", "open", "hello ", "later", "bye",
  "close 4000 you said so"])

// A key may be a number, as for object. The stub shows the URL and connects to nothing.
const real = WebSocket
globalThis.WebSocket = class { constructor(to) { note(to) } close() {} }
connect("Desk", 42, { url }).close()
assert.equal(seen.at(-1), url.replace("http", "ws") + "/v1/objects/Desk/42/")
globalThis.WebSocket = real

// Heartbeats come every 200 ms here.
const quiet = connect("/v1/objects/Desk/quiet/", { url, silence: 5000 })
quiet.onlost = () => assert.fail("a quiet line was given up")
await new Promise((f) => setTimeout(f, 6000))
quiet.close()

// A server that accepts connections and says nothing.
const dead = createServer().listen(0, "127.0.0.1", () => {
  const line = connect("/x", { url: `http://127.0.0.1:${dead.address().port}`, silence: 100 })
  line.onlost = ({ reason }) => { line.close(); note(reason) }
})
await until("the line is dead")
process.exit()
