// node:fs in memory, and the client of node:http.
import { DurableObject } from "cloudflare:workers"
import fs from "node:fs"
import { run } from "../cases.js"
import { cases as fileCases } from "./files.js"
import { cases as httpCases } from "./http.js"

fs.writeFileSync("/tmp/top", "")
const atTop = fs.readdirSync("/tmp")

/** Returns the files that /tmp had before. */
function touch(name) {
  const before = fs.readdirSync("/tmp")
  fs.writeFileSync(`/tmp/${name}`, "")
  return before
}

export class Scratch extends DurableObject {
  touch(name) { return touch(name) }
}

const lifetime = {
  "the top level": () => atTop,
  "a request": async () => [touch("a"), await scheduler.wait(1).then(() => touch("b"))],
  objects: async ({ SCRATCH }) => [await SCRATCH.getByName("x").touch("c"),
    await SCRATCH.getByName("y").touch("d")],
}

const groups = { "/files": fileCases, "/lifetime": lifetime, "/http": httpCases }

export default { fetch: (request, env) => run(groups[new URL(request.url).pathname], env) }
