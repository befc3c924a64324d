import { DurableObject } from "cloudflare:workers"
import { bytes, outcome, run, thrown } from "../cases.js"

const post = (body, headers) => new Request("http://a/", { method: "POST", body, headers })
const type = message => message.headers.get("content-type")

const messages = {
  headers() {
    const h = new Headers([["B", " 1 "], ["a", "2"], ["b", "3"], ["Set-Cookie", "x"]])
    h.append("set-cookie", "y")
    return [[...h], h.get("B"), h.get("none"), h.getSetCookie(), h.getAll("set-cookie")]
  },
  "a bad header name": () => new Headers({ "a b": "1" }),
  "a bad header value": () => new Headers({ a: "1\n2" }),
  "a header beyond ASCII": () => new Headers({ a: "ü€" }).get("a"),
  request() {
    const r = new Request("HTTP://A:80/x/../y?z#f", { method: "post", body: "b" })
    return [r.url, r.method, r.redirect, type(r), r.bodyUsed, r.signal.aborted, r.keepalive]
  },
  "a request from a request": async () => {
    const first = post("b", { a: "1" }), second = new Request(first, { method: "PUT" })
    return [second.method, second.headers.get("a"), await second.text(), first.bodyUsed]
  },
  "a request as options": async () => {
    const r = new Request("http://b/", post("b", { a: "1" }))
    return [r.url, r.method, r.headers.get("a"), await r.text()]
  },
  "a request without a base": () => new Request("/a"),
  "GET with a body": () => new Request("http://a/", { body: "b" }),
  response() {
    const r = new Response()
    return [r.status, r.statusText, r.ok, r.body, r.url, r.redirected, r.type, r.webSocket]
  },
  "the text of a status": () => new Response("", { status: 404 }).statusText,
  "a response as options": () => {
    const r = new Response("b", Response.json(1, { status: 201, headers: { a: "1" } }))
    return [r.status, [...r.headers]]
  },
  "status 99": () => new Response("", { status: 99 }),
  "status 101": () => new Response(null, { status: 101 }),
  "status 204 with a body": () => new Response("b", { status: 204 }),
  redirect: () => [Response.redirect("http://a/ü").status,
    ...Response.redirect("http://a").headers],
  "a bad redirect": () => Response.redirect("http://a/", 200),
  error: () => [Response.error().status, Response.error().type],
  "types of bodies": () => Promise.all(["a", bytes("a"), new URLSearchParams("a=b c"), 5, {},
    new Blob(["a"], { type: "a/b" })].map(b => new Response(b))
    .map(async r => [type(r), await r.text()])),
  "ways to read": async () => [await post("ü").arrayBuffer(), await post("ü").bytes(),
    await post("[1]").json(), (await post("a").blob()).size, await new Response().text()],
  "read twice": async () => { const r = post("a"); await r.text(); return r.text() },
  clone: async () => {
    const r = post("a"), c = r.clone()
    return [await r.text(), await c.text()]
  },
  "clone after reading": async () => {
    const r = post("a")
    await r.text()
    return thrown(() => r.clone())
  },
  "bad JSON": () => thrown(() => post("{").json()),
  "JSON with a byte order mark": () => post(bytes("\ufeff1")).json(),
  subclass: () => new (class extends Response { mine = 1 })("a").mine,
  tags: () => [post(""), new Response(), new Headers(), new URLSearchParams()]
    .map(value => Object.prototype.toString.call(value)),
}

const text = {
  url() {
    const u = new URL("../b c?x=ü#h", "https://me:pw@Bücher.example:443/a/b/")
    return [u.href, u.origin, u.host, u.port, u.pathname, u.search, u.hash, u.username]
  },
  "url setters"() {
    const u = new URL("http://a/")
    Object.assign(u, { protocol: "wss", port: 81, pathname: "x y", hash: "z" })
    u.searchParams.append("q", "a b&")
    return JSON.stringify(u)
  },
  "a bad url": () => new URL("nothing"),
  "url statics": () => [URL.canParse("a"), URL.parse("a"), URL.parse("a", "http://b").href],
  parameters() {
    const p = new URLSearchParams("?b=1&a=%zz&b=2+3&c")
    p.sort()
    return [[...p], p.size, p.getAll("b"), p.has("b", "1"), `${new URLSearchParams({ "~": "*!" })}`]
  },
  encode: () => [bytes("aü😀\ud800"), new TextEncoder().encodeInto("aü😀", new Uint8Array(4))],
  decode: () => new TextDecoder().decode(new Uint8Array([0xef, 0xbb, 0xbf, 97, 0xff, 0xe2, 0x82])),
  "decode in pieces"() {
    const d = new TextDecoder(), b = bytes("€")
    return [d.decode(b.subarray(0, 2), { stream: true }), d.decode(b.subarray(2)), d.encoding]
  },
  "decode strictly": () => new TextDecoder("utf8", { fatal: true }).decode(new Uint8Array([255])),
  base64: () => [btoa("\xff\0"), atob(" YQ "), atob("/wA=")],
  "bad btoa": () => btoa("€"),
  "bad atob": () => atob("a"),
  structuredClone: () => structuredClone({ a: new Map([[1, new Date(0)]]), b: new Error("e") }),
  "clone a function": () => thrown(() => structuredClone(() => {})),
  transfer() {
    const b = new ArrayBuffer(1)
    return [structuredClone(b, { transfer: [b] }), b.byteLength]
  },
}

const scope = {
  navigator: () => navigator.userAgent,
  globals: () => [self === globalThis, typeof window, typeof document, typeof global,
    typeof setImmediate, typeof reportError, typeof addEventListener, typeof Symbol.asyncDispose],
  console: () => ["log", "info", "warn", "error", "debug", "trace", "table", "time", "timeEnd",
    "group", "assert", "dir", "count"].filter(name => typeof console[name] !== "function"),
  performance: () => [typeof performance.now(), typeof performance.timeOrigin,
    performance.mark("a").name, performance.measure("b", "a").entryType, performance.clearMarks()],
  language: () => [Object.groupBy([1, 2], n => n % 2), [2, 1].toSorted(), typeof Promise.try,
    typeof Promise.withResolvers, typeof Array.fromAsync, [1].values().map(n => n + 1).toArray(),
    new Set([1]).union(new Set([2])), typeof WeakRef, "a".isWellFormed(), typeof RegExp.escape],
  "bytes as text": () => [Uint8Array.fromBase64("/w=="), new Uint8Array([255]).toHex()],
  "captureStackTrace"() {
    const target = {}
    Error.captureStackTrace(target)
    return typeof target.stack
  },
  "the stack of bad JSON": async () => (await outcome(() => JSON.parse("{"))).stack.split(":")[0],
  "the stack of a DOMException": () => new DOMException("far", "AbortError").stack.split("\n")[0],
  async "a channel"() {
    const { port1, port2 } = new MessageChannel(), sent = { a: 1 }, log = []
    port2.postMessage(sent)
    port1.addEventListener("message", e => log.push([e.data, e.data === sent, e.source === port1]))
    port1.onmessage = () => log.push("handler")
    port2.postMessage(2)
    log.push("sent")
    await scheduler.wait(1)
    port1.addEventListener("close", () => log.push("closed"))
    port2.close()
    port2.postMessage(3)
    await scheduler.wait(1)
    return [log, await outcome(() => new MessagePort())]
  },
  "a stack begins with the message": () => new RangeError("far").stack.split("\n")[0],
  "classes of errors": async () => {
    class Mine extends TypeError {}
    const engines = await outcome(() => null.a), mine = new Mine("a", { cause: 1 })
    return [engines instanceof TypeError, engines.constructor === TypeError, mine instanceof Mine,
      mine.cause, Object.keys(mine), Object.prototype.toString.call(mine), Error("b"),
      Object.getPrototypeOf(TypeError) === Error, TypeError.name, new AggregateError([1]).errors]
  },
  dates: () => [new Date(0).toString(), new Date("2020-01-02 03:04:05").getTime(),
    Date.parse("Thu, 01 Jan 1970 00:00:01 GMT"), new Date(0).getTimezoneOffset()],
  "local formats": () => [(1234.5).toLocaleString(), new Date(0).toLocaleString(),
    new Date(0).toLocaleDateString(), new Date(0).toLocaleTimeString()],
  localeCompare: () => ["b", "A", "a", "B", "ä"].sort((a, b) => a.localeCompare(b)),
  recursion: () => thrown(function deeper() { return deeper() + 1 }),
  async timers() {
    const log = []
    setTimeout((...args) => log.push(args), 0, 1, 2)
    setTimeout(() => log.push("second"))
    clearTimeout(setTimeout(() => log.push("never")))
    Promise.resolve().then(() => log.push("promise"))
    queueMicrotask(() => log.push("microtask"))
    await new Promise(resolve => {
      const id = setInterval(() => log.push("tick") > 5 && resolve(clearInterval(id)), 2)
    })
    return log
  },
  "an aborted wait": () => scheduler.wait(60_000, { signal: AbortSignal.timeout(1) }),
  events() {
    const log = [], target = new EventTarget(), stop = new AbortController()
    target.addEventListener("a", e => log.push(e.detail, e.target === target), { once: true })
    target.addEventListener("a", { handleEvent: e => e.preventDefault() }, { signal: stop.signal })
    const send = () => target.dispatchEvent(new CustomEvent("a", { detail: 1, cancelable: true }))
    return [send(), stop.abort(), send(), log]
  },
  signals() {
    const c = new AbortController(), any = AbortSignal.any([c.signal]), log = []
    c.signal.onabort = event => log.push(event.type)
    c.abort()
    return [log, any.aborted, any.reason, AbortSignal.abort("why").reason]
  },
  DOMException() {
    const e = new DOMException("gone", "NotFoundError")
    return [e, e.code, e instanceof Error, DOMException.ABORT_ERR]
  },
}

const summary = async r => [r.status, r.redirected, r.url && new URL(r.url).search, await r.text()]

const outgoing = {
  get: ({ ORIGIN }) => fetch(`${ORIGIN}/echo?a`, { headers: { "X-Test": "1" } }).then(summary),
  post: ({ ORIGIN }) => fetch(new URL("/echo", ORIGIN), { method: "POST",
    body: "ü" }).then(summary),
  "a stream as the body": ({ ORIGIN }) =>
    fetch(`${ORIGIN}/echo`, { method: "PUT", body: new Blob(["a", "b"]).stream() }).then(summary),
  cookies: async ({ ORIGIN }) => (await fetch(`${ORIGIN}/echo`)).headers.getSetCookie(),
  "its headers are fixed": async ({ ORIGIN }) =>
    (await fetch(`${ORIGIN}/echo`)).headers.set("a", 1),
  302: ({ ORIGIN }) => fetch(`${ORIGIN}/302`, { method: "POST", body: "a" }).then(summary),
  307: ({ ORIGIN }) => fetch(`${ORIGIN}/307`, { method: "POST", body: "a" }).then(summary),
  manual: async ({ ORIGIN }) => (await fetch(`${ORIGIN}/302`, { redirect: "manual" })).status,
  404: ({ ORIGIN }) => fetch(`${ORIGIN}/none`).then(summary),
  timeout: ({ ORIGIN }) => fetch(`${ORIGIN}/never`, { signal: AbortSignal.timeout(5) }),
  aborted: ({ ORIGIN }) => fetch(`${ORIGIN}/echo`, { signal: AbortSignal.abort() }),
  "no URL": () => fetch("nothing"),
  "from an object": env => env.ECHO.getByName("a").writeAndFetch(),
}

export class Echo extends DurableObject {
  async writeAndFetch() {
    this.ctx.storage.put("a", 1)
    return (await fetch(`${this.env.ORIGIN}/echo`)).text()
  }

  fetch(request) { return new Response(request.body, { headers: { "X-Method": request.method } }) }
}

export default {
  async fetch(request, env) {
    const name = new URL(request.url).pathname.split("/")[1]
    switch (name) {
    case "incoming":
      return run({
        request: () => [request.method, request.url, request.headers.get("x-a"), request.redirect,
          request.headers.get("host"), request.body === null],
        body: () => request.text(),
        "its headers are fixed": () => outcome(() => request.headers.set("a", "1")),
      })
    case "object": return env.ECHO.getByName("a").fetch(request)
    case "proxy": return fetch(`${env.ORIGIN}/echo`, request)
    case "bytes": return new Response(new Uint8Array([60, 255]))
    case "empty": return new Response(null, { status: 204 })
    case "cookies": return new Response("", { headers: [["Set-Cookie", "a"], ["Set-Cookie", "b"]] })
    }
    return run({ messages, text, scope, outgoing }[name], env)
  },
}
