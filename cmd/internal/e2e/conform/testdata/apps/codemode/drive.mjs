import { control, post, serveMock, step } from "../harness.mjs"

// The model writes the prompt as its code, and then repeats the tool's result.
await serveMock((body, response) => {
  const { role, content } = JSON.parse(body).messages.at(-1)
  const call = { name: "codemode", arguments: JSON.stringify({ code: content }) }
  const message = role === "tool"
    ? { content: content.startsWith("{") ? content : JSON.stringify(content) }
    : { tool_calls: [{ id: "call_1", type: "function", function: call }] }
  response.setHeader("content-type", "application/json")
  response.end(JSON.stringify({ choices: [{
    index: 0, message: { role: "assistant", ...message },
    finish_reason: role === "tool" ? "stop" : "tool_calls",
  }] }))
})

const ask = (name, path, body) => step(name, () => post(path, `async () => { ${body} }`))

await ask("tools in turn", "/plain", `
  await codemode.stock({ item: "tea", n: 2 })
  console.log("stocked", 2)
  return codemode.stock({ item: "tea", n: 3 })`)
await ask("tools at once", "/plain",
  `return Promise.all([..."abc"].map((item, n) => codemode.stock({ item, n })))`)
await ask("bytes", "/plain", "return [...await codemode.label({})]")
await ask("a tool throws", "/plain", "return codemode.order({}).catch(error => error.message)")
await ask("the code throws", "/plain", `console.warn("about to"); throw new Error("no idea")`)
await ask("a syntax error", "/plain", "let a = ;")
await ask("no network", "/plain", `await fetch("http://127.0.0.1:9100/")`)
await ask("no variables", "/plain", "return [Object.keys(this.env), process.env.PRIVATE ?? null]")
const countRuns = "return globalThis.runs = (globalThis.runs ?? 0) + 1"
await ask("a first run", "/plain", countRuns)
await ask("a second run has new globals", "/plain", countRuns)
await ask("built-in modules", "/plain", `
  const { createHash } = await import("node:crypto")
  return createHash("md5").update(Buffer.from("tea")).digest("hex")`)
await ask("timeout", "/hasty", "await new Promise(() => {})")
await ask("outbound, modules and bindings", "/equipped", `
  const { gross } = await import("lib/tax.js")
  return [await (await fetch("http://prices.example/tea")).text(), gross(8), this.env.CURRENCY]`)

await ask("a payment pauses", "/durable",
  "return [await till.tip({ n: 1 }), await till.pay({ n: 10 })]")
await control("restart")
await step("it waits after a restart", () => post("/pending", ""))
await step("approval repeats no call", () => post("/approve", ""))
await step("rollback", () => post("/rollback", ""))
await ask("the tools' writes have lasted", "/plain", `return codemode.stock({ item: "tea", n: 0 })`)
