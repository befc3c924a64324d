import http from "node:http"
import https from "node:https"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { outcome } from "../cases.js"

/** Returns the response to a request, which send completes. */
const ask = (args, send = (request) => request.end()) => new Promise((resolve, reject) => {
  send(http.request(...args, resolve).on("error", reject))
})

const codeOf = async (fn) => (await outcome(fn))?.code

export const cases = {
  get: async ({ ORIGIN }) => {
    const response = await new Promise((resolve) => http.get(`${ORIGIN}/echo?a`, resolve))
    return [response.statusCode, response.statusMessage, response.headers["content-type"],
      response instanceof Readable, response instanceof http.IncomingMessage, await text(response)]
  },
  cookies: async ({ ORIGIN }) => (await ask([`${ORIGIN}/echo`])).resume().headers["set-cookie"],
  post: async ({ ORIGIN }) => {
    const { hostname, port } = new URL(ORIGIN)
    const options = { hostname, port, path: "/echo?b", method: "post", headers: { "X-Test": 1 },
      agent: new http.Agent({ keepAlive: true }) }
    return text(await ask([options], (request) => {
      request.setHeader("Content-Type", "text/x").write("a")
      request.end(Buffer.from("b"))
    }))
  },
  "a stream as the body": async ({ ORIGIN }) => text(await ask(
    [new URL("/echo", ORIGIN), { method: "PUT" }],
    (request) => Readable.from(["a", "b"]).pipe(request))),
  "no redirect is followed": async ({ ORIGIN }) => {
    const response = (await ask([`${ORIGIN}/302`])).resume()
    return [response.statusCode, response.headers.location]
  },
  head: async ({ ORIGIN }) => text(await ask([`${ORIGIN}/echo`, { method: "HEAD" }])),
  timeout: ({ ORIGIN }) => new Promise((resolve) => {
    const request = http.get(`${ORIGIN}/never`, { timeout: 20 }).on("error", () => {})
    request.on("timeout", () => resolve(request.destroy().destroyed))
  }),
  signal: async ({ ORIGIN }) =>
    (await outcome(() => ask([`${ORIGIN}/never`, { signal: AbortSignal.timeout(20) }]))).name,
  destroy: ({ ORIGIN }) => ask([`${ORIGIN}/never`], (request) => {
    request.end()
    request.destroy(new Error("enough"))
  }),
  "wrong options": async () => [await codeOf(() => http.request("https://a.invalid")),
    await codeOf(() => https.request("http://a.invalid")),
    await codeOf(() => http.request({ path: "/a b" })),
    await codeOf(() => http.request({ method: "A B" })),
    await codeOf(() => http.request({ headers: { a: "b\nc" } }))],
  agents: () => [https.globalAgent.protocol, https.globalAgent.defaultPort,
    new https.Agent() instanceof http.Agent, new http.Agent({ maxSockets: 2 }).maxSockets,
    http.globalAgent.keepAlive],
}
