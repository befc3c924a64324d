// Holds that connect of ringfence.js behaves alike with and without a line. A stub stands in for
// WebSocket, and time is virtual.
import assert from "node:assert/strict"
import { beforeEach, mock, test } from "node:test"
import { connect } from "../ringfence.js"

/** @type {Line} The socket that was made last. */
let line

/** Line is a WebSocket that the test drives. Like that of Node 22, it fails with "error" alone. */
class Line {
  readyState = 0
  sent = []

  /** @param {string} url */
  constructor(url) {
    this.url = url
    line = this
  }

  /** @param {string | ArrayBuffer | Uint8Array} data */
  send(data) { this.sent.push(typeof data === "string" ? data : new Uint8Array(data).join()) }

  close() { if (this.readyState === 0) this.onerror?.({}) }

  accept() {
    this.readyState = 1
    this.onopen({})
  }
}
globalThis.WebSocket = Line
mock.method(Math, "random", () => 1)
beforeEach(() => {
  mock.timers.reset()
  mock.timers.enable({ apis: ["setTimeout", "Date"] })
})

test("an attempt that fails with an error alone is repeated after the usual pause", () => {
  const lost = []
  connect("Room", "k").onlost = ({ code, wait }) => lost.push([code, wait])
  const first = line
  first.onerror({})
  first.onclose({ code: 1006 }) // as in a browser
  assert.deepEqual(lost, [[1006, 1000]])
  mock.timers.tick(1000)
  assert.notEqual(line, first)
})

test("only a line that has lasted resets the pause", () => {
  const waits = []
  connect("Room", "k").onlost = ({ wait }) => waits.push(wait)
  for (const lasts of [0, 0, 100, 10000]) {
    line.accept()
    line.onmessage({ data: "history" })
    mock.timers.tick(lasts)
    line.onclose({ code: 1013 })
    mock.timers.tick(waits.at(-1))
  }
  assert.deepEqual(waits, [1000, 2000, 4000, 1000])
})

test("messages leave as they were sent, and in that order", () => {
  const room = connect("Room", "k"), bytes = new Uint8Array(3)
  room.onopen = () => room.send("open")
  for (const data of [bytes.subarray(1), bytes.buffer, new DataView(bytes.buffer, 2)]) {
    bytes[2]++
    room.send(data)
  }
  bytes.fill(9)
  room.send(5)
  line.accept()
  assert.deepEqual(line.sent, ["0,1", "0,0,2", "3", "5", "open"])
  for (const data of [undefined, null, {}, "\ud800"]) {
    assert.throws(() => room.send(data), TypeError)
  }
})

test("no message is dropped in silence", () => {
  const room = connect("Room", "k"), seen = []
  room.onlost = () => seen.push("lost")
  room.onclose = ({ code, unsent }) => seen.push(code, unsent)
  room.send("early")
  assert.throws(() => room.close(1006), TypeError)
  room.close()
  assert.deepEqual(seen, [1000, ["early"]])
  assert.throws(() => room.send("late"), /closed/)
})

test("keys and options are not turned into words", () => {
  for (const key of [undefined, null, { id: 1 }]) {
    assert.throws(() => connect("Room", key), /the key/)
    assert.throws(() => connect("Room", key, { query: "a=b" }), /the key/)
  }
  assert.throws(() => connect("Room", "k", { query: { user: {} } }), /user/)
  assert.throws(() => connect("Room", "k", { silence: NaN }), /silence/)
  const url = "https://shop.test/objects/"
  connect("Room", "a//b", { url, query: { token: undefined, key: 1, all: [1, 2], on: true } })
  assert.equal(line.url,
    "wss://shop.test/objects/v1/objects/Room/?key=a%2F%2Fb&key=1&all=1%2C2&on=true")
  connect("Lobby", { url, silence: Infinity }).onlost = () => assert.fail("the line was given up")
  assert.equal(line.url, "wss://shop.test/objects/Lobby")
})
