import { exports } from "cloudflare:workers"
import { readEnd } from "./rig.js"

const listIDs = instances => instances.map(instance => instance.id)

/** Keeps what stands before the advice. */
const refused = promise => promise.then(() => "accepted",
  error => [error.name, error.message.split(/[:;] /)[0]])

export const binding = {
  async "a generated ID"({ JOB }) {
    const instance = await JOB.create()
    return [/^[\da-f-]{36}$/.test(instance.id), await readEnd(instance)]
  },
  "parameters": ({ JOB }) => Promise.all([null, 0, "text", [1], { a: { b: 1 } }]
    .map(async params => readEnd(await JOB.create({ params })))),
  async "get"({ JOB }) {
    await JOB.create({ id: "Known_1-a", params: { n: 1 } })
    const instance = await JOB.get("Known_1-a")
    return [instance.id, await readEnd(instance)]
  },
  "the longest ID": async ({ JOB }) => (await JOB.create({ id: "x".repeat(100) })).id.length,
  "retention": async ({ JOB }) => readEnd(await JOB.create(
    { retention: { successRetention: "1 day", errorRetention: 3_600_000 } })),
  async "an ID that exists"({ JOB }) {
    await readEnd(await JOB.create({ id: "taken" }))
    return refused(JOB.create({ id: "taken" }))
  },
  "one ID in two workflows": async ({ JOB, SHORT }) =>
    listIDs([await JOB.create({ id: "shared" }), await SHORT.create({ id: "shared" })]),
  "invalid IDs": ({ JOB }) => Promise.all(["", "a b", "-a", "x".repeat(101)]
    .map(id => refused(JOB.create({ id })))),
  "a reserved ID": ({ JOB }) => refused(JOB.create({ id: "batch" })),
  "an ID that is no string": ({ JOB }) => JOB.create({ id: 1 }).catch(e => e.message.slice(0, 6)),
  "an unknown option": ({ JOB }) => refused(JOB.create({ parameters: {} })),
  "parameters that cannot be stored": ({ JOB }) => refused(JOB.create({ params: { f() {} } })),
  "get of no instance": ({ JOB }) => Promise.all(["absent", "a b"].map(id => refused(JOB.get(id)))),
  async "createBatch"({ JOB }) {
    const all = await JOB.createBatch([{ id: "b1", params: 1 }, { id: "b2", params: 2 }])
    return [listIDs(all), await Promise.all(all.map(readEnd))]
  },
  async "a batch leaves out what exists"({ JOB }) {
    await readEnd(await JOB.create({ id: "c1" }))
    return listIDs(await JOB.createBatch([{ id: "c1" }, { id: "c2" }, { id: "c2" }]))
  },
  "the size of a batch": ({ JOB }) => Promise.all([0, 101].map(length =>
    refused(JOB.createBatch(Array.from({ length }, () => ({})))))),
  "a batch with an invalid ID": async ({ JOB }) => [
    await JOB.createBatch([{ id: "d1" }, { id: "a b" }]).catch(e => e.message.split(" ")[0]),
    await refused(JOB.get("d1"))],
  "limits.steps": async ({ SHORT }) => readEnd(await SHORT.create()),
  async "script_name"({ FAR, BACK }) {
    const instance = await FAR.create({ id: "far", params: { n: 1 } })
    await (await FAR.get("far")).sendEvent({ type: "go", payload: 2 })
    return [await readEnd(instance), await (await BACK.fetch("http://back/far")).text()]
  },
  "from an object": ({ DIARY }) => DIARY.getByName("starter").begin({ from: "object" }),
  async "ctx.exports"(_env, ctx) {
    await ctx.exports.Unbound.create({ id: "own" })
    return [typeof ctx.exports.Unbound, await readEnd(await exports.Unbound.get("own"))]
  },
  "ctx.exports of a bound workflow": (_env, ctx) => typeof ctx.exports.Job?.create,
  "env has no exported workflow": env => Object.keys(env).sort(),
}
