import { exchange, get, serveMock, step, until } from "../harness.mjs"

/** @type {any[]} what Sentry's server has received */
const items = []
await serveMock((body, response) => {
  items.push(...body.split("\n").filter(Boolean).map(line => JSON.parse(line)))
  response.end(JSON.stringify({ traced: "sentry-trace" in response.req.headers }))
})

/**
 * Adds a step with the report that a request causes.
 * @param {string} path
 * @param {string} message a part of the error's
 */
function checkReport(path, message) {
  return step(path, async () => {
    const [status] = await get(path)
    const event = await until(() =>
      items.find(item => item.exception?.values[0].value.includes(message)))
    const { type, stacktrace } = event.exception.values[0]
    const top = stacktrace?.frames.at(-1).function.split(".").at(-1)
    return { status, type, top, release: typeof event.release }
  })
}

await step("plain", () => get("/"))
await step("span of the query", () => until(() => JSON.stringify(items).includes("SELECT")))
await checkReport("/throw", "the Worker")
await checkReport("/null", "null")
await checkReport("/object", "the object")
await checkReport("/alarm", "the alarm")
await step("socket", () => exchange("/object", "x"))
