// What compatibility_date changes. Each case has the name of its flag.
import { DurableObject } from "cloudflare:workers"
import process from "node:process"
import { run, thrown } from "../cases.js"

class QuotaError extends RangeError {
  name = "QuotaError"
  left = 3
}

const errors = {
  plain: () => Object.assign(new TypeError("no", { cause: "why" }), { code: 7 }),
  custom: () => new QuotaError("full"),
  dom: () => new DOMException("gone", "AbortError"),
  aggregate: () => new AggregateError([1], "all"),
  object: () => ({ code: 7 }),
  flagged: () => Object.assign(new Error("busy"), { retryable: true, overloaded: true }),
}

export class Room extends DurableObject {
  fetch(request) {
    if (request.url.endsWith("/away")) return Response.redirect("https://other.test/")
    if (request.url.endsWith("/fail")) throw errors.custom()
    return new Response(`${request.url} ${request.headers.get("authorization")}`)
  }

  fail(kind) {
    throw errors[kind]()
  }

  async wipe() {
    const { storage } = this.ctx
    await storage.put("a", 1)
    await storage.setAlarm(Date.now() + 1e7)
    await storage.deleteAll()
    return [await storage.getAlarm() !== null, (await storage.list()).size]
  }

  alarm() {}
}

const show = (e) => [e.constructor.name, e.name, e.message, e.code, e.left, e.cause, e.remote,
  e.retryable, e.overloaded].join()
const text = async (response) => (await response).text()
const next = (target, type, read) =>
  new Promise((resolve) => target.addEventListener(type, (event) => resolve(read(event))))

function openPair(options) {
  const pair = Object.values(new WebSocketPair())
  for (const socket of pair) socket.accept(options)
  return pair
}

function closeState(options) {
  const [a, b] = openPair(options)
  a.close(1000, "bye")
  return next(b, "close", () => b.readyState)
}

const cases = {
  async formdata_parser_supports_files() {
    const form = new FormData()
    form.append("f", new File(["é"], "a.txt"))
    const file = (await new Response(form).formData()).get("f")
    return file.name ?? file
  },
  durable_object_fetch_requires_full_url: (room) => text(room.fetch("/a?b")),
  http_headers_getsetcookie: () => [...new Headers([["set-cookie", "a"], ["set-cookie", "b"]])],
  urlsearchparams_delete_has_value_arg() {
    const query = new URLSearchParams("a=1&a=2&b=1")
    query.delete("a", "1")
    return [`${query}`, query.has("b", "2")]
  },
  blob_standard_mime_type: async () =>
    (await new Response("", { headers: { "content-type": "text/plain; a=b" } }).blob()).type,
  fetch_standard_url: () => new Request("https://A.test").url,
  "fetch_standard_url, relative": () => new Request("/a").url,
  "fetch_standard_url, sent": (room) => text(room.fetch("https://a.test/b/../c#d")),
  nodejs_compat_populate_process_env: () => process.env.A ?? null,
  set_event_target_this() {
    const target = new EventTarget(), seen = []
    function note() {
      seen.push(this === target ? "target" : this === globalThis ? "global" : typeof this)
    }
    target.addEventListener("a", note)
    target.addEventListener("a", { handleEvent: note })
    target.dispatchEvent(new Event("a"))
    return seen
  },
  "this in a handler property": () => new Promise((resolve) => {
    const target = new EventTarget()
    target.ona = function () { resolve(this === target) }
    target.dispatchEvent(new Event("a"))
  }),
  strip_authorization_on_cross_origin_redirect: (room) =>
    text(room.fetch("https://a.test/away", { headers: { authorization: "me" } })),
  strip_bom_in_read_all_text: async () => [(await text(new Response("\ufeffa"))).length,
    (await text(new Response(new Uint8Array([0xef, 0xbb, 0xbf, 97])))).length],
  "strip_bom_in_read_all_text, json": () => thrown(() => new Response("\ufeff1").json()),
  enable_nodejs_global_timers: () => typeof setTimeout(() => {}),
  fetch_iterable_type_support: () => text(new Response([new Uint8Array([97, 98])])),
  "fetch_iterable_type_support, strings": () => text(new Response(["a", "b"])),
  fetch_iterable_type_support_override_adjustment: () => text(new Response({
    *[Symbol.iterator]() { yield new Uint8Array([97]) },
    toString: () => "text",
  })),
  delete_all_deletes_alarm: (room) => room.wipe(),
  websocket_close_reason_byte_limit() {
    const [a, b] = openPair()
    a.close(1000, "é".repeat(100))
    return next(b, "close", (event) => event.reason.length)
  },
  websocket_standard_binary_type() {
    const [a, b] = openPair()
    a.send(new Uint8Array(3))
    return next(b, "message", (event) => [event.data.constructor.name, b.binaryType])
  },
  web_socket_auto_reply_to_close: async () =>
    [await closeState(), await closeState({ allowHalfOpen: false })],
  enhanced_error_serialization: () =>
    Object.values(errors).map((make) => show(structuredClone(make()))),
  "enhanced_error_serialization, thrown": (room) =>
    Promise.all(Object.keys(errors).map((kind) => room.fail(kind).catch(show))),
  "enhanced_error_serialization, fetch": (room) => room.fetch("https://a.test/fail").catch(show),
  spec_compliant_dispatch_exceptions() {
    const target = new EventTarget()
    let reached = false
    target.addEventListener("a", () => { throw errors.plain() })
    target.addEventListener("a", () => { reached = true })
    target.dispatchEvent(new Event("a"))
    return reached
  },
  fetch_redirect_error: (room) => text(room.fetch("https://a.test/", { redirect: "error" })),
  "fetch_redirect_error, redirected": (room) =>
    text(room.fetch("https://a.test/away", { redirect: "error" })),
}

export default { fetch: (request, env) => run(cases, env.ROOM.getByName("a")) }
