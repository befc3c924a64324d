import assert from "node:assert/strict"
import { once } from "node:events"
import { until } from "../harness.mjs"

const objects = 200
const socketsEach = 5

/**
 * Opens sockets that never reconnect.
 * @param {string} host
 */
export async function openIdleSockets(host) {
  /** @type {WebSocket[]} */
  const sockets = []
  /** @type {number[]} */
  let answers = []
  /** @type {Record<number, number>} how often each code was seen */
  const closes = {}
  for (let object = 0; object < objects; object++) {
    await Promise.all(Array.from({ length: socketsEach }, () => {
      const socket = new WebSocket(`ws://${host}/${object}`)
      socket.onmessage = event => answers.push(Number(event.data))
      socket.onclose = ({ code }) => closes[code] = (closes[code] ?? 0) + 1
      sockets.push(socket)
      return once(socket, "open", { signal: AbortSignal.timeout(60_000) })
    }))
  }
  const listOpen = () => sockets.filter(socket => socket.readyState === WebSocket.OPEN)

  return {
    /**
     * Asserts that all sockets are open, and that a release answers on each.
     * @param {number} release
     */
    async check(release) {
      answers = []
      for (const socket of listOpen()) socket.send("which release?")
      await until(() => answers.length >= listOpen().length)
      assert.deepEqual(closes, {}, "sockets of idle objects were closed")
      assert.deepEqual([...new Set(answers)], [release], "an object runs older code")
    },
    describe: () => ({ open: listOpen().length, answers: answers.length, closes }),
  }
}
