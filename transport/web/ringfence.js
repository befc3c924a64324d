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
//   idempotencyKey  names a call: however often it is sent, it takes effect once. Without it each call
//                   gets a random one, because browsers repeat requests unasked; false sends none
//   signal          an AbortSignal
//
// Values are exact, or the call throws. An integer that a number would print otherwise arrives as a BigInt.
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
// If it has retryAfter, wait for so many milliseconds before the next call.
export class RingfenceError extends Error {
  constructor(problem, options) {
    super(problem.detail, options)
    const { status, title, code, outcome, app, object } = problem
    Object.assign(this, { name: "RingfenceError", status, title, code, outcome, app, object })
    if (problem.retryAfter > 0) this.retryAfter = problem.retryAfter
  }
}

const cannotSend = (what, value, want) => new TypeError(`cannot send ${what}: it is ${
  Object(value) === value ? {}.toString.call(value) : String(value)}; want ${want}`)
const halfCharacter = /\p{Surrogate}/u // UTF-8 has no form for it

// JavaScript makes a text of everything. All users without an ID would share the key "undefined".
function exactText(what, value) {
  const exact = typeof value === "number" ? Math.abs(value) < 2 ** 53
    : typeof value !== "object" ? ["string", "bigint"].includes(typeof value)
    : value?.toString && !Array.isArray(value) && !(value instanceof Date) && !/^\[object /.test(value)
  if (exact && !halfCharacter.test(value)) return String(value)
  throw cannotSend(what, value, "a well-formed string, a number below 2 ** 53 or a BigInt")
}

const looseText = (what, value) => Array.isArray(value) ? value.map((v) => looseText(what, v)).join()
  : typeof value === "boolean" || Number.isFinite(value) ? String(value) : exactText(what, value)

// Headers and query parameters without a value are left out.
const pairsOf = (given) => (given?.[Symbol.iterator] ? [...given] : Object.entries(given ?? {}))
  .filter(([, value]) => value != null).map(([what, value]) => [what, looseText(what, value)])

function millisOf(what, value) {
  if (value === null || isNaN(value)) throw cannotSend(what, value, "milliseconds")
  return Math.ceil(value)
}
const timerOf = (millis) => Math.max(0, Math.min(millis, 2 ** 31 - 1)) // a longer one fires at once

// crypto.randomUUID needs a secure context.
const randomHex = () => Array.from(crypto.getRandomValues(new Uint8Array(16)),
  (byte) => byte.toString(16).padStart(2, "0")).join("")

// JSON.stringify and JSON.parse know no BigInt, so it passes them as a string with a random mark.
function exactJSON(argument) {
  let mark
  const text = JSON.stringify(argument, function (field, value) {
    if (value instanceof Number || value instanceof String || value instanceof Boolean) value = value.valueOf()
    if (typeof value === "bigint") return (mark ??= randomHex()) + value
    const lost = value === null ? this[field] instanceof Date
      : value === undefined ? Array.isArray(this)
      : typeof value === "number" ? !Number.isFinite(value)
      : typeof value === "string" ? halfCharacter.test(value)
      : typeof value !== "object" ? typeof value !== "boolean"
      : ArrayBuffer.isView(value) || value instanceof Error
        || !/ (Object|Array)]/.test({}.toString.call(value)) && !Object.keys(value).length
    if (!lost && !halfCharacter.test(field)) return value
    throw cannotSend(field ? `"${field}" of the argument` : "the argument", this[field], "what JSON can hold")
  })
  return mark ? text.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") : text
}

function exactValue(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text)
  const mark = randomHex()
  let quoted = false
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') quoted = !quoted
    return !quoted && /^-?\d{16,}$/.test(token) && String(Number(token)) !== token ? `"${mark}${token}"` : token
  })
  return JSON.parse(marked, (_, v) => typeof v === "string" && v.startsWith(mark) ? BigInt(v.slice(mark.length)) : v)
}

// A header holds bytes, loses spaces at its ends, and may be in quotes.
function keyHeader(given) {
  let key = exactText("idempotencyKey", given)
  if (/[\0-\x08\n-\x1f\x7f]/.test(key)) throw cannotSend("idempotencyKey", key, "no control characters")
  if (/^["\t ]|[\t ]$/.test(key)) key = `"${key.replace(/["\\]/g, "\\$&")}"`
  return Array.from(new TextEncoder().encode(key), (byte) => String.fromCharCode(byte)).join("")
}

function urlOf(type, key, method, options) {
  // Browsers and proxies decode and tidy a path, which then names another object. They leave the query alone.
  const fragile = /^\.{0,2}$|[/\\%;?#\0-\x1f]/
  if (fragile.test(exactText("the class", type))) throw cannotSend("the class", type, "a name")
  if (method !== undefined && fragile.test(method)) throw cannotSend("the method", method, "a name")
  key = exactText("the key", key)
  const parts = [type, key, method ?? ""].map(encodeURIComponent)
  const path = fragile.test(key) ? `${parts[0]}/${parts[2]}?key=${parts[1]}` : parts.join("/")
  return `${String(options.url ?? home).replace(/\/$/, "")}/v1/objects/${path}`
}

async function call([type, key, method], args, options) {
  if (args.length > 1) throw new TypeError(`${type}.${method} got ${args.length} arguments: a method takes one at most`)
  const url = urlOf(type, key, method, options)

  const { idempotencyKey, signal, credentials } = options
  const timeout = millisOf("timeout", options.timeout ?? 30000)
  const headers = new Headers(pairsOf(options.headers))
  headers.set("Ringfence-Timeout", timeout + "ms")
  // If a connection breaks, a browser may send the request again, and tells nobody.
  if (idempotencyKey === undefined) {
    if (!headers.has("Idempotency-Key")) headers.set("Idempotency-Key", "ringfence.auto:" + randomHex())
  } else if (idempotencyKey !== false) headers.set("Idempotency-Key", keyHeader(idempotencyKey))
  const body = args[0] === undefined ? undefined : exactJSON(args[0])
  if (body !== undefined) headers.set("Content-Type", "application/json")
  const late = AbortSignal.timeout(timerOf(timeout + 5000)) // the answer comes before, unless the line is dead

  let response, text, problem
  try {
    response = await fetch(url, { method: "POST", headers, body, credentials, signal: signal ? AbortSignal.any([signal, late]) : late })
    text = await response.text()
  } catch (cause) {
    signal?.throwIfAborted()
    throw new RingfenceError({ status: 0, title: "unreachable", detail: `no answer from ${url}: ${cause.message}`,
      code: "Unreachable", outcome: "may-have-run", app: "", object: `${type}/${key}` }, { cause })
  }
  try {
    if (response.ok) return text ? exactValue(text) : undefined
    if (response.headers.get("Content-Type")?.startsWith("application/problem+json")) problem = JSON.parse(text)
  } catch { /* not the port's answer */ }
  // This may answer a browser's second attempt. A refusal for the moment says nothing of the first.
  if (page && problem?.outcome === "did-not-run" && (response.status >= 429 || response.status === 408)) problem.outcome = "may-have-run"
  const retryAfter = 1000 * Number(response.headers.get("Retry-After"))
  if (problem?.outcome) throw new RingfenceError({ ...problem, retryAfter })
  throw new RingfenceError({ status: response.status, title: response.statusText, detail: text.slice(0, 1000), // of a proxy, perhaps
    code: "Internal", outcome: "may-have-run", app: "", object: `${type}/${key}`, retryAfter })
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
// "close" at the end, with code, reason and the messages that never left as unsent. What is sent while there is no line
// leaves first on the next one. A message that was under way when the line broke may have arrived or not.
export function connect(type, key, options) {
  const isOptions = key && Object.keys(key).every((option) => ["url", "query", "silence"].includes(option))
  const hasKey = key !== undefined && typeof key !== "object" || options !== undefined
    || arguments.length > 1 && /^[A-Z]\w*$/.test(type) && !isOptions
  const base = globalThis.location?.href ?? home
  return hasKey ? new Connection(new URL(urlOf(type, key, undefined, options ?? {}), base).href, options ?? {})
    : new Connection(new URL(exactText("the path", type), new URL(key?.url ?? base, base)).href, key ?? {})
}

class Connection extends EventTarget {
  #url; #silence; #socket; #timer; #opened
  #waiting = []
  #tries = 0

  constructor(url, { query, silence = 35000 }) {
    super()
    query = new URLSearchParams(typeof query === "string" ? query : pairsOf(query)).toString()
    this.#url = url.replace(/^http/, "ws") + (query && (url.includes("?") ? "&" : "?") + query)
    this.#silence = timerOf(millisOf("silence", silence))
    globalThis.addEventListener?.("online", this.#online)
    globalThis.addEventListener?.("pagehide", this.#hide)
    this.#open()
  }

  #online = () => this.#socket || this.#open()

  // A browser may keep a page that was left, with its line. If the user comes back, the timer goes on.
  #hide = () => {
    this.#drop()
    this.#end(1001, "the page was left", false)
  }

  // open tells whether there is a line now.
  get open() { return this.#socket?.readyState === 1 }

  send(data) {
    if (this.#url === undefined) throw new Error("cannot send: the connection is closed")
    const bytes = ArrayBuffer.isView(data) ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
      : {}.toString.call(data) === "[object ArrayBuffer]" && new Uint8Array(data)
    // The caller may fill its buffer again before the message leaves.
    data = bytes ? bytes.slice() : data instanceof Blob ? data : looseText("the message", data)
    if (this.open) return this.#socket.send(data)
    if (this.#waiting.length >= 1000) throw new Error("1000 messages wait for a connection")
    this.#waiting.push(data)
  }

  close(code = 1000, reason = "") {
    if (!/^(1000|[34]\d{3})$/.test(code)) throw cannotSend("the code", code, "1000, or 3000 to 4999")
    if (new Blob([reason]).size > 123) throw cannotSend("the reason", reason, "at most 123 bytes")
    this.#drop(code, reason)
    this.#end(code, reason, true)
  }

  // Node reports an error from within close, which must not count as a lost line.
  #drop(...why) {
    const socket = this.#socket
    this.#socket = undefined
    socket?.close(...why)
  }

  #open() {
    if (this.#url === undefined) return
    const socket = this.#socket = new WebSocket(this.#url, "ringfence.v1")
    const mine = (f) => (event) => { if (socket === this.#socket) f(event) }
    socket.binaryType = "arraybuffer"
    socket.onopen = mine(() => {
      this.#opened = Date.now()
      while (this.open && this.#waiting.length) socket.send(this.#waiting.shift())
      this.#tell("open", {})
    })
    socket.onmessage = mine(({ data }) => {
      this.#watch()
      if (data === "\0") return // a sign of life
      this.#tell("message", { data: data[0] === "\0" ? data.slice(1) : data })
    })
    // In Node no "close" follows an attempt that failed.
    socket.onerror = mine(() => this.#opened === undefined && this.#end(1006, "", false))
    socket.onclose = mine(({ code, reason }) => this.#end(code, reason, !passing.includes(code)))
    this.#watch()
  }

  // A dead line closes only after minutes, if at all. So it is left to itself.
  #watch() {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#drop()
      this.#end(1006, "the line is dead", false)
    }, this.#silence)
  }

  #end(code, reason, final) {
    if (this.#url === undefined) return
    clearTimeout(this.#timer)
    // A line that opens, speaks and breaks at once is a failed attempt, too.
    if (Date.now() - this.#opened >= 5000) this.#tries = 0
    this.#socket = this.#opened = undefined
    if (final) {
      this.#url = undefined
      globalThis.removeEventListener?.("online", this.#online)
      globalThis.removeEventListener?.("pagehide", this.#hide)
      return this.#tell("close", { code, reason, unsent: this.#waiting.splice(0) })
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
