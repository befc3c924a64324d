import assert from "node:assert/strict"
import { get, until } from "../harness.mjs"
import { openBoard } from "./client.mjs"

/**
 * One user draws without a pause, so that the session is never saved. Every shape must reach
 * the storage, and a user who watches.
 * @type {import("../disturb.mjs").Begin}
 */
export async function begin({ host, findName }) {
  const name = await findName("Board")
  const artist = await openBoard(`ws://${host}/${name}`)
  const watcher = await openBoard(`ws://${host}/${name}`)
  let made = 0
  let stored = 0
  const drawing = setInterval(() => {
    artist.draw()
    made++
  }, 200)
  await until(() => watcher.countShapes() > 5)

  return {
    name,
    isRunning: () => true,
    async finish() {
      const goal = made + 40 // longer than an old instance may go on
      await until(() => made >= goal)
      clearInterval(drawing)
      try {
        await until(() => watcher.countShapes() === made)
      } finally {
        [, stored] = await get(`http://${host}/${name}`)
      }
      assert.deepEqual([stored, artist.countShapes()], [made, made], "shapes are lost")
    },
    describe: () => ({ made, stored, seen: watcher.countShapes(), closes: artist.countCloses() }),
    close() {
      clearInterval(drawing)
      artist.close()
      watcher.close()
    },
  }
}
