// Calls objects of a Ringfence cluster, from browsers and from Node 20 or later.
//
//   import { object } from "/v1/ringfence.js"
//   const n = await object("Counter", "hello").Increment(1)
//
// A copy of this file works, too. It calls http://localhost:7423, or in a browser the page's own server,
// unless options name another URL. Options of object(class, key, options):
//
//   url             where the port for applications is, such as "https://objects.example.com"
//   headers         of every call, such as { Authorization: "Bearer …" }
//   credentials     as for fetch: "include" sends cookies to other origins
//   timeout         of a call, in milliseconds; 30000 without it
//   idempotencyKey  names a call: however often it is sent, it takes effect once
//   signal          an AbortSignal
//
// connect opens a WebSocket to an object, and a new one whenever the line breaks:
//
//   import { connect } from "/v1/ringfence.js"
//   const room = connect("Room", "lobby")
//   room.onmessage = ({ data }) => console.log(data)
//   room.send("hi")

const name = "v1/ringfence.js"
const here = import.meta.url.split(/[?#]/)[0]
const page = globalThis.location?.origin
const home = /^https?:/.test(here) && here.endsWith("/" + name) ? here.slice(0, -name.length)
  : /^https?:/.test(page) ? page : "http://localhost:7423"

// RingfenceError is how a call fails. Its outcome says whether the method ran: "did-not-run",
// "may-have-run" or "ran". Its code is the kind of error, and app the application's own name of it.
export class RingfenceError extends Error {
  constructor(problem, options) {
    super(problem.detail, options)
    const { status, title, code, outcome, app, object } = problem
    Object.assign(this, { name: "RingfenceError", status, title, code, outcome, app, object })
  }
}

function urlOf(type, key, method, options) {
  const parts = [type, key, method].map(encodeURIComponent)
  // Browsers take these two keys for steps in the path, however they are written there.
  const path = key === "." || key === ".." ? `${parts[0]}/${parts[2]}?key=${key}` : parts.join("/")
  return `${(options.url ?? home).replace(/\/$/, "")}/v1/objects/${path}`
}

async function call([type, key, method], args, options) {
  if (args.length > 1) throw new TypeError(`${type}.${method} got ${args.length} arguments: a method takes one at most`)
  const url = urlOf(type, key, method, options)

  const { timeout = 30000, idempotencyKey, signal, credentials } = options
  const headers = new Headers(options.headers)
  headers.set("Ringfence-Timeout", timeout + "ms")
  if (idempotencyKey !== undefined) headers.set("Idempotency-Key", idempotencyKey)
  const body = args[0] === undefined ? undefined : JSON.stringify(args[0])
  if (body !== undefined) headers.set("Content-Type", "application/json")
  const late = AbortSignal.timeout(timeout + 5000) // the answer comes before, unless the line is dead

  let response, text
  try {
    response = await fetch(url, { method: "POST", headers, body, credentials, signal: signal ? AbortSignal.any([signal, late]) : late })
    text = await response.text()
  } catch (cause) {
    signal?.throwIfAborted()
    throw new RingfenceError({ status: 0, title: "unreachable", detail: `no answer from ${url}: ${cause.message}`,
      code: "Unreachable", outcome: "may-have-run", app: "", object: `${type}/${key}` }, { cause })
  }
  if (response.ok) return text ? JSON.parse(text) : undefined
  if (response.headers.get("Content-Type") === "application/problem+json") throw new RingfenceError(JSON.parse(text))
  throw new RingfenceError({ status: response.status, title: response.statusText, detail: text.slice(0, 1000), // of a proxy, perhaps
    code: "Internal", outcome: "may-have-run", app: "", object: `${type}/${key}` })
}

// object is an object of the cluster. Each of its methods takes one argument, or none, and returns a promise.
export function object(type, key, options = {}) {
  const notMethods = ["then", "toJSON"] // await and JSON.stringify look for them in everything
  return new Proxy({}, {
    get: (_, method) => typeof method === "string" && !notMethods.includes(method)
      ? (...args) => call([type, key, method], args, options) : undefined,
  })
}

// After these codes the line may come back. After others, such as 1000 and 4000, the object has closed it for good.
const passing = [1001, 1005, 1006, 1011, 1012, 1013, 1014]

// connect(class, key, options) opens a WebSocket to an object, and connect(path, options) one that the application's
// own pages pass on to an object. Options: url, and
//
//   query     for the object's Accept, as an object or a text
//   silence   milliseconds without a sign of life after which a line counts as dead; 35000 without it
//
// Events, by addEventListener or as onopen and so on: "open", after each new connection; "message" with data, a string or
// an ArrayBuffer; "lost" when the line has broken, with code, reason and the milliseconds until the next attempt as wait;
// "close" at the end, with code and reason. What is sent while there is no line leaves after the next "open". A message
// that was under way when the line broke may have arrived or not.
export function connect(type, key, options) {
  const hasKey = key !== undefined && typeof key !== "object"
  return hasKey ? new Connection(urlOf(type, key, "", options ?? {}), options)
    : new Connection(new URL(type, key?.url ?? globalThis.location?.href ?? home).href, key)
}

class Connection extends EventTarget {
  #url; #silence; #socket; #timer
  #waiting = []
  #tries = 0

  constructor(url, { query, silence = 35000 } = {}) {
    super()
    query = new URLSearchParams(query).toString()
    this.#url = url.replace(/^http/, "ws") + (query && (url.includes("?") ? "&" : "?") + query)
    this.#silence = silence
    globalThis.addEventListener?.("online", this.#online)
    globalThis.addEventListener?.("pagehide", this.#hide)
    this.#open()
  }

  #online = () => this.#socket || this.#open()

  // A browser may keep a page that was left, with its line. If the user comes back, the timer goes on.
  #hide = () => {
    this.#socket?.close()
    this.#end(1001, "the page was left", false)
  }

  // open tells whether there is a line now.
  get open() { return this.#socket?.readyState === 1 }

  send(data) {
    if (this.open) return this.#socket.send(data)
    if (this.#waiting.length >= 1000) throw new Error("1000 messages wait for a connection")
    this.#waiting.push(data)
  }

  close(code = 1000, reason = "") {
    this.#socket?.close(code, reason)
    this.#end(code, reason, true)
  }

  #open() {
    if (this.#url === undefined) return
    const socket = this.#socket = new WebSocket(this.#url, "ringfence.v1")
    const mine = (f) => (event) => { if (socket === this.#socket) f(event) }
    socket.binaryType = "arraybuffer"
    socket.onopen = mine(() => {
      this.#tell("open", {})
      while (this.open && this.#waiting.length) socket.send(this.#waiting.shift())
    })
    socket.onmessage = mine(({ data }) => {
      this.#tries = 0
      this.#watch()
      if (data === "\0") return // a sign of life
      this.#tell("message", { data: data[0] === "\0" ? data.slice(1) : data })
    })
    socket.onclose = mine(({ code, reason }) => this.#end(code, reason, !passing.includes(code)))
    this.#watch()
  }

  // A dead line closes only after minutes, if at all. So it is left to itself.
  #watch() {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#socket.close()
      this.#end(1006, "the line is dead", false)
    }, this.#silence)
  }

  #end(code, reason, final) {
    if (this.#url === undefined) return
    clearTimeout(this.#timer)
    this.#socket = undefined
    if (final) {
      this.#url = undefined
      globalThis.removeEventListener?.("online", this.#online)
      globalThis.removeEventListener?.("pagehide", this.#hide)
      return this.#tell("close", { code, reason })
    }
    // Thousands of pages lose their gateway at once, and must not come back at once.
    const wait = Math.random() * Math.min(30000, 1000 * 2 ** this.#tries++)
    this.#timer = setTimeout(() => this.#open(), wait)
    this.#tell("lost", { code, reason, wait })
  }

  #tell(type, fields) {
    const event = Object.assign(new Event(type), fields)
    this["on" + type]?.(event)
    this.dispatchEvent(event)
  }
}
