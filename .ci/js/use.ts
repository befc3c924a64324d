// A sample of how programs use ringfence.js. It is compiled, never run.
import { connect, object, RingfenceError } from "../../transport/web/ringfence.js"
import type { Integer, Outcome } from "../../transport/web/ringfence.js"

interface Stock {
  Sell(n: Integer): Integer
  Close(): void
}

export async function calls(user: { id?: string }): Promise<Integer | Outcome> {
  await object("Counter", 42n).Increment(1)
  const stock = object<Stock>("Stock", "umbrella", {
    url: new URL("https://shop.example.com/objects"), timeout: 250, credentials: "include",
    headers: { Authorization: user.id }, idempotencyKey: false, signal: AbortSignal.timeout(5),
  })
  object("Stock", 1, { headers: new Headers(), idempotencyKey: "order-1" })
  // @ts-expect-error: the key may be undefined
  object("Cart", user.id)
  // @ts-expect-error: null is no idempotency key
  object("Cart", "a", { idempotencyKey: null })
  // @ts-expect-error: the argument is an integer
  await stock.Sell("2")
  // @ts-expect-error: there is no such method
  await stock.Buy(2)
  try {
    await stock.Close()
    return await stock.Sell(2n)
  } catch (e) {
    if (e instanceof RingfenceError && e.app === "sold-out" && e.status === 422) return e.outcome
    throw e
  }
}

export function sockets(show: (text: string) => void): boolean {
  const room = connect("Room", "lobby", { query: { name: "Ann", token: undefined } })
  room.onmessage = ({ data }) => show(typeof data === "string" ? data : `${data.byteLength} bytes`)
  room.addEventListener("lost", ({ code, wait }) => show(`${code}, ${wait.toFixed()}`), {})
  room.onclose = ({ unsent }) => show(`${unsent.length} were not sent`)
  room.send(new Uint8Array(1))
  // @ts-expect-error: a message is text or bytes
  room.send({ text: "hi" })
  connect("/rooms/lobby", { query: new URLSearchParams(), silence: 5000 }).close(4000, "bye")
  return room.open
}
