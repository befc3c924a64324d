import { gzipSync } from "node:zlib"
import { get, step } from "../harness.mjs"

const upload = (path, body) => get(path, { method: "POST", body })
const table = 'name,amount\n"Müller, ""M""",1\n"two\nlines",2.5\n'
const large = Array.from({ length: 5000 }, (_, i) => `customer ${i},${i}\n`).join("")

await step("a callback", () => upload("/callback", table))
await step("a pipe", () => upload("/pipe", table))
await step("a pipeline", () => upload("/sum", gzipSync(large)))
await step("a short row", () => upload("/pipe", "a,b\nc\n"))
await step("an open quote", () => upload("/sum", gzipSync('a,"1')))
