/* global test, is, thrown, bytes, turns, WebSocketPair, WebSocketRequestResponsePair */

const notAccepted = "TypeError: You must call one of accept() or state.acceptWebSocket() on this " +
  "WebSocket before sending messages."

test("the looks of a socket", () => {
  const pair = new WebSocketPair(), [a] = pair
  is([Object.keys(pair), Object.keys(a), `${a}`], [["0", "1"], [], "[object WebSocket]"])
  is([a.url, a.protocol, a.extensions, a.binaryType, a.readyState], [null, "", "", "blob", 1])
  is([a.OPEN, WebSocket.CLOSING, WebSocket.READY_STATE_CLOSED, a.onmessage], [1, 2, 3, null])
  is(new WebSocketRequestResponsePair("ping", 5).response, "5")
})

test("a socket before accept()", async () => {
  const [a] = new WebSocketPair()
  is([await thrown(() => a.send("x")), await thrown(() => a.close())], [notAccepted, notAccepted])
  is(a.deserializeAttachment(), null)
  a.serializeAttachment(undefined)
  is(`${a.deserializeAttachment()}`, "undefined")
  const value = new Map([[1, 2]])
  a.serializeAttachment(value)
  value.clear()
  is([...WebSocket.prototype.deserializeAttachment.call(a)], [[1, 2]])
})

test("codes and reasons", async () => {
  const [a] = new WebSocketPair()
  a.accept()
  for (const code of [0, 999, 1004, 1005, 1006, 1015, 5000]) {
    is(await thrown(() => a.close(code)),
      `InvalidAccessError: Invalid WebSocket close code: ${code}.`)
  }
  is(await thrown(() => a.close(1000, "é".repeat(62))), "SyntaxError: WebSocket close reason " +
    "must not be longer than 123 bytes when UTF-8 encoded.")
  is(await thrown(() => a.close(undefined, "why")), "InvalidAccessError: If you specify a " +
    "WebSocket close reason, you must also specify a code.")
  a.close()
  a.close()
  is(a.readyState, 2)
  is(await thrown(() => a.send("x")), "TypeError: Can't call WebSocket send() after close().")
})

test("both ends in one place", async () => {
  const [a, b] = new WebSocketPair(), got = [], data = bytes(1, 2, 3)
  b.binaryType = "arraybuffer"
  b.onmessage = (e) => got.push(typeof e.data === "string" ? e.data : new Uint8Array(e.data))
  b.onclose = (e) => got.push(["b", e.code, e.reason, e.wasClean, b.readyState])
  const closed = new Promise((resolve) => a.addEventListener("close", resolve))
  a.accept()
  a.send("early \ud800")
  await turns()
  b.accept()
  a.send(data.subarray(1))
  data.fill(0)
  a.send(new DataView(bytes(4).buffer))
  a.send(new Blob(["a"]))
  a.send(5)
  a.close(1000, "bye")
  is(got, [])
  const { code, reason } = await closed
  is(got, ["early \ufffd", [2, 3], [4], [97], "5", ["b", 1000, "bye", true, 3]])
  is([code, reason, a.readyState], [1000, "bye", 3])
})
