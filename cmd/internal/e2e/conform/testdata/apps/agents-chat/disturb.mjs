import assert from "node:assert/strict"
import { patience, until } from "../harness.mjs"
import { Page, readText } from "./client.mjs"
import { asked } from "./model.mjs"

/**
 * Begins an answer of 60 s. The page must stop waiting, and show what the agent has stored. A
 * deployment or a new secret must not be noticed.
 * @param {import("../disturb.mjs").Scene} scene
 * @param {string} order for the model
 * @param {string} ending that of the whole answer
 * @returns {Promise<import("../disturb.mjs").Work>}
 */
async function beginChat({ how, host, findName }, order, ending) {
  const name = await findName("Chat")
  const prompt = `${order} ${name}`
  const countRequests = () => asked.filter(request => request.prompt === prompt).length
  const page = new Page(host, name)
  await page.connect()
  // An alarm may start the recovery before the page is back. The library does not send it what it
  // has missed then, under Wrangler either: the answer is only stored.
  let cameLate = false
  page.agent.addEventListener("open", () => cameLate = countRequests() > 1)
  const readAnswer = async () => cameLate ? readText((await page.fetchHistory()).at(-1)) : page.text
  page.chat.sendMessage({ text: prompt })
  await until(() => page.chat.status === "streaming" && page.chat.messages[1]?.parts.length > 1)

  return {
    name,
    isRunning: () => page.isWaiting,
    async finish() {
      await until(async () => !page.isWaiting && (await readAnswer()).includes(ending),
        2 * patience)
      if (!cameLate) await page.awaitAnswer()
      if (how !== "deploy" && how !== "secret") return
      assert.equal(countRequests(), 1, "the model was asked again")
      assert.deepEqual([page.chat.status, page.closes], ["ready", []], "the page was disturbed")
    },
    describe: () => ({
      status: page.chat.status,
      words: page.text.trim().split(" ").length,
      asked: countRequests(),
      closes: page.closes,
      cameLate,
    }),
    close: () => page.close(),
  }
}

/** @type {import("../disturb.mjs").Begin} */
export const beginAnswer = scene => beginChat(scene, "150 400", "w149 ")

/** @type {import("../disturb.mjs").Begin} */
export const beginTool = scene => beginChat(scene, "tool 60000", "it is ")
