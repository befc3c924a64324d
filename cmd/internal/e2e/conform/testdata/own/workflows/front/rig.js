// Cases wait for conditions, and compare times only with lower bounds, so a slow machine passes.
import { env } from "cloudflare:workers"
import { show } from "../../cases.js"

export const once = { retries: { limit: 0, delay: 0 } }
export const twice = { retries: { limit: 1, delay: 1 } }

export const never = () => new Promise(resolve => setTimeout(resolve, 50_000))

export const fail = value => async () => { throw value }

/** Returns the first value of a condition that is not falsy. */
export async function until(condition) {
  for (let pause = 20, end = Date.now() + 40_000; Date.now() < end; pause *= 1.3) {
    const value = await condition()
    if (value) return value
    await scheduler.wait(Math.min(pause, 500))
  }
  throw new Error("never true")
}

export const reach = (instance, ...wanted) => until(async () => {
  const found = await instance.status()
  return wanted.includes(found.status) && found
})

/** Shows as its text, without quotes. */
const verbatim = text => Object.assign(/./, { toString: () => text })

export async function readEnd(instance) {
  const { status, output, error } = await reach(instance, "complete", "errored", "terminated")
  return status === "complete" ? output : [status, output, error && summarize(error)]
}

/** Wrangler passes an output through JSON, so runs return what `tell` makes of it. */
export const tell = value => ({ told: show(value) })

export async function finish(instance) {
  const end = await readEnd(instance)
  return [end?.told ? verbatim(end.told) : end]
}

/** Returns all that `catch` can learn, apart from the stack. */
export function describe(error) {
  if (!(error instanceof Error)) return ["no Error", error]
  const own = Object.getOwnPropertyNames(error).sort()
    .filter(key => !["stack", "message", "name", "remote", "durableObjectId"].includes(key))
  return [error.constructor.name, error.name, error.message,
    ...own.map(key => ({ [key]: error[key] }))]
}

/** Returns "NAME: MESSAGE", also if Wrangler has moved the name into the message. */
export const summarize = ({ name, message }) =>
  [name, message].filter(part => part && part !== "Error").join(": ")

export const caught = (promise, read = summarize) => promise.then(() => "nothing", read)

export function makeTools(id) {
  const open = () => env.DIARY.getByName(id), list = async () => [...await open().list()]
  return {
    list,
    note: async entry => { await open().add(entry) },
    noted: entry => until(async () => (await list()).includes(entry)),
  }
}

/** Makes run() begin again, with its stored steps. */
export async function replay(instance) {
  await instance.pause()
  await reach(instance, "paused")
  await instance.resume()
  await reach(instance, "running", "waiting")
}
