// The Worker is its own server: /echo.
import { DurableObject } from "cloudflare:workers"
import { bytes, outcome, run } from "../cases.js"

const upgrade = { headers: { upgrade: "websocket" } }
const next = (ws, type) => new Promise(done => ws.addEventListener(type, done, { once: true }))
const end = ws => next(ws, "close").then(e => [e.code, e.reason, e.wasClean])

async function ask(ws, data) {
  ws.send(data)
  return (await next(ws, "message")).data
}

async function open(host, protocols) {
  const ws = new WebSocket(`ws://${host}/echo`, protocols)
  await next(ws, "open")
  return ws
}

const cases = {
  async "while connecting"(host) {
    const ws = new WebSocket(`ws://${host}/echo`)
    const seen = [ws.readyState, ws.url.replace(host, "HOST"), ws.protocol,
      await outcome(() => ws.send("early")), await outcome(() => ws.accept())]
    await next(ws, "open")
    ws.close(1000)
    return seen
  },
  async messages(host) {
    const ws = await open(host, ["a", "b"])
    const seen = [ws.readyState, ws.protocol, await ask(ws, "é"),
      (await ask(ws, bytes("ab"))).constructor.name]
    ws.close(4000, "done")
    return [...seen, ws.readyState, await end(ws), ws.readyState]
  },
  async "the server closes"(host) {
    const ws = await open(host)
    ws.send("close")
    return [await end(ws), ws.readyState]
  },
  "the server refuses"(host) {
    const ws = new WebSocket(`ws://${host}/refuse`)
    return Promise.all([next(ws, "error").then(e => e.message), end(ws)])
  },
  "bad arguments": host => Promise.all([["nowhere"], [`ftp://${host}/`], [`ws://${host}/#a`],
    [`ws://${host}/`, "a b"], [`ws://${host}/`, ["a", "a"]],
  ].map(args => outcome(() => new WebSocket(...args)))),
  async fetch(host) {
    const { status, body, webSocket: ws } = await fetch(`http://${host}/echo`, upgrade)
    ws.accept()
    const seen = [status, body, ws.readyState, ws.url, await ask(ws, "hello")]
    ws.close(1000)
    return seen
  },
  async "fetch is refused"(host) {
    const response = await fetch(`http://${host}/refuse`, upgrade)
    return [response.status, response.webSocket, await response.text()]
  },
  "fetch of a ws URL": host =>
    fetch(`ws://${host}/refuse`, upgrade).then(r => r.status, e => e.name),
}

function echo(request) {
  const [webSocket, ws] = Object.values(new WebSocketPair())
  ws.binaryType = "arraybuffer"
  ws.accept()
  ws.addEventListener("message", e => e.data === "close" ? ws.close(4001, "bye") : ws.send(e.data))
  ws.addEventListener("close", e => e.wasClean && ws.close(e.code, e.reason))
  const name = "sec-websocket-protocol", headers = request.headers.has(name) ? { [name]: "b" } : {}
  return new Response(null, { status: 101, webSocket, headers })
}

function serve(request) {
  const { host, pathname } = new URL(request.url)
  if (pathname === "/echo") return echo(request)
  if (pathname === "/refuse") return new Response("no entry", { status: 403 })
  if (pathname !== "/proxy") return run(cases, host)
  const headers = new Headers(request.headers)
  headers.delete("accept-encoding") // or Wrangler's proxy labels the upgrade as compressed
  return fetch(`http://${host}/echo`, { headers })
}

export class Client extends DurableObject {
  fetch(request) { return serve(request) }
}

export default {
  fetch: (request, env) =>
    request.url.endsWith("?object") ? env.CLIENT.getByName("a").fetch(request) : serve(request),
}
