import assert from "node:assert/strict"
import { readFile, writeFile } from "node:fs/promises"
import { get, until } from "../harness.mjs"

assert.deepEqual(await get("/api/mode"), [200, "production"]) // only Vite's output has a mode
const code = await readFile("index.js", "utf8")
for (const edit of ["second", "third"]) {
  await writeFile("index.js", code.replace("first", edit))
  await until(async () => (await get("/api"))[1] === `${edit} version`)
}
