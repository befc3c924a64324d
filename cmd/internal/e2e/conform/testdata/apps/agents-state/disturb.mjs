import assert from "node:assert/strict"
import { patience, until } from "../harness.mjs"
import { openTally } from "./client.mjs"

/**
 * Begins a streaming call of 60 s. It must finish through a deployment, and else at least end
 * with an error. A schedule must run once.
 * @type {import("../disturb.mjs").Begin}
 */
export async function begin({ how, host, findName }) {
  const name = await findName("Tally")
  const client = openTally(host, name)
  const { seen } = client
  let chunks = 0
  let outcome = ""
  await client.call("later", [8, "once"])
  client.call("count", [150, 400], { onChunk: () => chunks++ })
    .then(result => outcome = result, error => outcome = error.message)
  await until(() => chunks)

  return {
    name,
    isRunning: () => !outcome,
    async finish() {
      await until(() => outcome, 2 * patience)
      await until(() => seen.state?.notes.length)
      assert.equal(await client.call("add", [1]), 1)
      assert.deepEqual(seen.state?.notes, ["once"])
      if (how === "deploy" || how === "secret") {
        assert.deepEqual([outcome, chunks, seen.closes], ["end", 150, []])
      }
    },
    describe: () => ({ chunks, outcome, notes: seen.state?.notes, closes: seen.closes }),
    close: () => client.close(),
  }
}
