// The workflow of the workload steps: node service.mjs DIRECTORY_OF_THE_SDK HOST:PORT
import { createServer } from "node:http2"
import { createRequire } from "node:module"
import { resolve } from "node:path"

const [directory, address] = process.argv.slice(2)
process.env.RESTATE_LOGGING = "WARN" // or it prints two lines for each run
// The SDK needs this function, which came with Node 22.
if (!("withResolvers" in Promise)) {
  Object.assign(Promise, {
    withResolvers() {
      const ends = {}
      const promise = new Promise((resolve, reject) => Object.assign(ends, { resolve, reject }))
      return Object.assign(ends, { promise })
    },
  })
}
const restate = createRequire(resolve(directory, "package.json"))("@restatedev/restate-sdk")

/**
 * Adds one in each of five steps.
 * @param {{run(name: string, step: () => number): Promise<number>}} ctx
 * @param {number} n
 * @returns {Promise<number>}
 */
async function run(ctx, n) {
  for (const name of ["a", "b", "c", "d", "e"]) {
    n = await ctx.run(name, () => n + 1)
  }
  return n
}

const services = [restate.workflow({ name: "Steps", handlers: { run } })]
const [host, port] = address.split(":")
createServer(restate.createEndpointHandler({ services })).listen(Number(port), host)
