import { handleAsNodeRequest, httpServerHandler } from "cloudflare:node"
import { DurableObject } from "cloudflare:workers"
import http, { IncomingMessage, METHODS, STATUS_CODES, ServerResponse } from "node:http"
import { outcome, run } from "../cases.js"

const codeOf = async (fn) => (await outcome(fn))?.code
const listeners = new Set()

const routes = {
  async echo(req, res) {
    let body = ""
    for await (const chunk of req.setEncoding("utf8")) body += chunk
    res.setHeader("Content-Type", "application/json")
    res.end(JSON.stringify([req.method, req.url, req.httpVersion, req.headers["x-a"], body,
      req.complete]))
  },
  pipe: (req, res) => req.pipe(res),
  about(req, res) {
    const { socket, cloudflare } = req
    res.end(JSON.stringify([socket.remoteAddress, socket.remoteFamily, typeof socket.remotePort,
      socket.localPort, socket.encrypted, cloudflare.env.TEXT, typeof cloudflare.ctx.waitUntil,
      typeof cloudflare.cf, req instanceof IncomingMessage, res instanceof ServerResponse]))
  },
  cookies(_, res) {
    res.setHeader("Set-Cookie", ["a=1; Expires=Wed, 21 Oct 2037 07:28:00 GMT", "b=2"])
    res.appendHeader("Set-Cookie", "c=3").writeHead(201, { "X-A": 1 }).end()
  },
  list: (_, res) => res.writeHead(200, ["X-A", "1", "X-A", "2"]).end("list"),
  status: (req, res) => res.writeHead(Number(req.headers["x-status"])).end("dropped"),
  long: (_, res) => res.writeHead(200, { "Content-Length": 3 }).end("abcdef"),
  async late(_, res) {
    const codes = [await codeOf(() => res.setHeader("a b", "1")),
      await codeOf(() => res.setHeader("a", "1\n")), await codeOf(() => res.writeHead(99))]
    res.write("")
    res.end(`${[...codes, res.headersSent, await codeOf(() => res.setHeader("a", "1"))]}`)
  },
  listen(_, res) {
    listeners.add(res)
    res.writeHead(200, { "Content-Type": "text/event-stream" }).write("data: first\n")
  },
  tell(_, res) {
    for (const listener of listeners) listener.end("data: last\n")
    res.end(`${listeners.size}`)
  },
  pieces(_, res) {
    res.write("6f6e6520", "hex")
    setTimeout(() => res.end(new TextEncoder().encode("two")), 5)
  },
  fail() { throw new RangeError("no") },
  destroy: (_, res) => res.destroy(new RangeError("gone")),
  cut(_, res) {
    res.write("a")
    setTimeout(() => res.destroy(new RangeError("cut")), 5)
  },
}

const server = http.createServer((req, res) => routes[req.url.split(/[/?]/).at(1)](req, res))
const handler = httpServerHandler(server.listen(8080))
const ask = (path) => handleAsNodeRequest(8080, new Request(`http://site${path}`))

const cases = {
  "constants": () => [STATUS_CODES[418], METHODS.includes("PATCH"), METHODS.length],
  "address": () => [server.listening, server.address()],
  "disposal, and repeated types": async () => {
    const other = http.createServer((req, res) => res.end(req.headers["content-type"])).listen(8099)
    const headers = [["Content-Type", 'text/plain; a="b, c"'], ["Content-Type", "text/html"]]
    const response = await handleAsNodeRequest(8099, new Request("http://a/", { headers }))
    return [await response.text(), await other[Symbol.asyncDispose](), other.listening]
  },
  "a port twice": () => codeOf(() => http.createServer().listen(8080)),
  "a bad port": () => codeOf(() => http.createServer().listen(70000)),
  "no such port": () => codeOf(() => handleAsNodeRequest(1, new Request("http://site/"))),
  "any port, and close": async () => {
    const other = new http.Server((_, res) => res.end("other"))
    await new Promise(resolve => other.listen(0, resolve))
    const text = await (await handleAsNodeRequest(other.address(), new Request("http://a/"))).text()
    await new Promise(resolve => other.close(resolve))
    return [text, other.listening, other.address()]
  },
  "an exception": () => ask("/fail"),
  "destroyed before the head": () => ask("/destroy"),
  "destroyed in the body": async () => (await ask("/cut")).text(),
}

export class Site extends DurableObject {
  fetch(request) { return handleAsNodeRequest({ port: 8080 }, request) }
}

export default {
  fetch(request, env, ctx) {
    if (request.url.endsWith("/cases")) return run(cases)
    if (request.url.endsWith("?object")) return env.SITE.getByName("a").fetch(request)
    return handler.fetch(request, env, ctx)
  },
}
