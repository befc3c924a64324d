// Disturbs a cluster while the clients of four apps are in the middle of their work, and while
// other objects are idle. An instance must finish its work, or its clients must be told.
import assert from "node:assert/strict"
import { setTimeout as sleep } from "node:timers/promises"
import * as chat from "./agents-chat/disturb.mjs"
import * as mcp from "./agents-mcp/disturb.mjs"
import * as state from "./agents-state/disturb.mjs"
import { control, get, inTime, patience, print, until } from "./harness.mjs"
import { openIdleSockets } from "./idle/client.mjs"
import * as tldraw from "./tldraw/disturb.mjs"

/**
 * @typedef {object} Scene what an app knows of a disturbance
 * @property {"deploy" | "secret" | "stop" | "kill"} how
 * @property {string} host the app's address
 * @property {(object: string) => Promise<boolean>} isHit whether the disturbed node owns CLASS/NAME
 * @property {(className: string) => Promise<string>} findName returns a new name that is hit
 *
 * @typedef {object} Work what an app's clients have begun
 * @property {string} name that of the object
 * @property {() => boolean} isRunning
 * @property {() => Promise<void>} finish waits for the end, and asserts what must hold
 * @property {() => object} describe returns the figures
 * @property {() => unknown} close
 *
 * @typedef {(scene: Scene) => Promise<Work>} Begin
 */

const jobs = [
  { title: "drawing", app: "tldraw", begin: tldraw.begin },
  { title: "chat answer", app: "agents-chat", begin: chat.beginAnswer },
  { title: "chat tool", app: "agents-chat", begin: chat.beginTool },
  { title: "MCP tool", app: "agents-mcp", begin: mcp.begin },
  { title: "callable", app: "agents-state", begin: state.begin },
]

/** The number of deployments and secrets so far, and so what readRelease must return. */
let release = 0

/**
 * Prints the figures of a check, and its failure.
 * @param {string} title
 * @param {() => Promise<unknown>} check
 * @param {() => object} describe
 */
async function report(title, check, describe) {
  let verdict = "ok"
  try {
    await inTime(check(), 4 * patience)
  } catch (error) {
    verdict = `FAILED: ${error instanceof Error ? error.message.replace(/\s+/g, " ") : error}`
    process.exitCode = 1
  }
  print(`  ${title.padEnd(12)} ${JSON.stringify(describe())} ${verdict}`)
}

/**
 * Asks an object until it runs the newest release. It must never go back to an older one.
 * @param {string} url
 */
async function awaitRelease(url) {
  let newest = 0
  await until(async () => {
    const [status, seen] = await get(url)
    assert.equal(status, 200, `a call was answered with ${status}: ${seen}`)
    assert(seen >= newest, `the object went back from release ${newest} to ${seen}`)
    newest = seen
    return seen === release || sleep(500, false)
  }, 2 * patience)
}

/**
 * Begins the work of some jobs, in objects that the node owns.
 * @param {typeof jobs} chosen
 * @param {Scene["how"]} how
 * @param {number} node
 */
function beginWork(chosen, how, node) {
  /** @type {Scene["isHit"]} */
  const isHit = async object => Number(await control(`owner ${object}`)) === node
  /** @type {Scene["findName"]} */
  const findName = className => until(async () => {
    const name = crypto.randomUUID()
    return await isHit(`${className}/${name}`) ? name : ""
  })
  return inTime(Promise.all(chosen.map(async ({ title, app, begin }) => {
    const host = await control(`host ${app}`)
    return { title, host, work: await begin({ how, host, isHit, findName }) }
  })))
}

/**
 * @param {Awaited<ReturnType<typeof beginWork>>} begun
 * @param {Scene["how"]} how the disturbance that has just ended
 */
async function checkWork(begun, how) {
  const updates = how === "deploy" || how === "secret"
  await Promise.all(begun.map(({ title, host, work }) => report(title, async () => {
    const url = `http://${host}/release/${work.name}`
    assert(how !== "deploy" || work.isRunning(), "the work ended before the deployment did")
    // An update takes effect with an object's next event. After a stop or a crash, a call would
    // wake the object, and so help its clients: they must learn of the loss without that.
    await Promise.all([work.finish(), updates && awaitRelease(url)])
    assert.deepEqual(await get(url), [200, release], "the object runs older code")
  }, work.describe)))
  await Promise.all(begun.map(({ work }) => work.close()))
}

/**
 * Begins each app's work just before its own deployment, which it must outlast. On a busy machine,
 * five deployments take longer than any work.
 * @param {number} node
 */
async function deployDuringWork(node) {
  await control("edit")
  release++
  const checks = []
  for (const app of (await control("apps")).split(" ")) {
    const begun = await beginWork(jobs.filter(job => job.app === app), "deploy", node)
    print(`  ${app} took ${await control(`deploy ${app}`)} ms`)
    checks.push(checkWork(begun, "deploy"))
  }
  await Promise.all(checks)
}

/**
 * @param {Scene["how"]} how
 * @param {number} node
 */
async function disturbWork(how, node) {
  if (how === "deploy") return deployDuringWork(node)
  const begun = await beginWork(jobs, how, node)
  if (how === "secret") release++
  print(`  took ${await control(`${how} ${node}`)} ms`)
  await checkWork(begun, how)
}

/** @param {number} node */
async function stopIdleNode(node) {
  const ms = Number(await control(`stop ${node}`))
  await report("stop", async () => assert(ms <= 2000, "an idle node took over 2 s"), () => ({ ms }))
}

const idle = await openIdleSockets(await control("host idle"))
const checkIdle = () => report("idle", () => idle.check(release), idle.describe)
await checkIdle()

const rounds = Number(await control("rounds"))
const disturbances = /** @type {(Scene["how"] | "idle")[]} */ (
  (await control("disturbances")).split(" "))
let node = 1
for (let round = 1; round <= rounds; round++) {
  for (const how of disturbances) {
    print(`round ${round}, node ${node}, after ${Math.round(process.uptime())} s: ${how}`)
    await (how === "idle" ? stopIdleNode(node) : disturbWork(how, node))
    await control(`heal ${node}`)
    await checkIdle()
    // The others would keep the shards of a node that fails again and again.
    if (how !== "deploy" && how !== "secret") node = node % 3 + 1
  }
}
