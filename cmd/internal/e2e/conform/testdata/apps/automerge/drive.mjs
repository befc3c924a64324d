import * as Automerge from "@automerge/automerge"
import { send, step } from "../harness.mjs"

const base = Automerge.from({ text: "middle" })

/**
 * Changes a copy of the first document, and returns what the object has merged.
 * @param {number} at
 * @param {string} text
 */
async function insert(at, text) {
  const changed = Automerge.change(Automerge.clone(base),
    doc => Automerge.splice(doc, ["text"], at, 0, text))
  const response = await send("/", { method: "POST", body: Automerge.save(changed) })
  return Automerge.load(await response.bytes())
}

await step("first", () => insert(0, "start "))
await step("concurrent", () => insert(6, " end"))
