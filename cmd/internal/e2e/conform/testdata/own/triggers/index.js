import { bytes, run, show, thrown } from "../cases.js"

/** Collects the lines of handlers. */
export class Log {
  lines = []

  async fetch(request) {
    if (request.method === "POST") return Response.json(this.lines.push(await request.text()))
    const count = Number(new URL(request.url).pathname.slice(1))
    for (let i = 0; i < 2000 && this.lines.length < count; i++) await scheduler.wait(5)
    return new Response(this.lines.splice(0).join("; "))
  }
}

const openLog = env => env.LOG.get(env.LOG.idFromName("log"))
const note = (env, body) => openLog(env).fetch("http://log/", { method: "POST", body })
const read = async (env, count) => (await openLog(env).fetch(`http://log/${count}`)).text()
const listKeys = value => [value.constructor.name, Object.keys(value).sort()]
const repeat = (count, body) => Array.from({ length: count }, () => ({ body }))
const echo = (...args) => env => env.ECHO.send(...args).then(() => read(env, 1))
// Wrangler reports each limit as "Unknown Internal Error".
const observe = promise =>
  promise.then(() => "sent", error => ["rejects", error.name === "Error" ? "Error" : error])
const send = (...args) => env => observe(env.SINK.send(...args))
const sendBatch = (...args) => env => observe(env.SINK.sendBatch(...args))

const producer = {
  binding: env => listKeys(env.ECHO),
  metrics: env => env.SINK.metrics().then(JSON.stringify),
  result: env => env.SINK.send(1).then(JSON.stringify),
  "result of a batch": async env =>
    typeof (await env.SINK.sendBatch(repeat(1, 1))).metadata.metrics.backlogCount,
  "default type": echo({ at: new Date(5), map: new Map([[1, 2]]), none: undefined }),
  null: echo(null),
  json: echo([new Date(5), "é"], { contentType: "json" }),
  text: echo("grüß 😀", { contentType: "text" }),
  "empty text": echo("", { contentType: "TEXT" }),
  bytes: echo(bytes("abcd").subarray(1, 3), { contentType: "bytes" }),
  v8: echo({ at: new Date(5), set: new Set([1n]), none: undefined }, { contentType: "v8" }),
  async iterable(env) {
    await env.ECHO.sendBatch(new Set([{ body: "a", contentType: "text" }, { body: [2] }]))
    return read(env, 2)
  },
  async delays(env) {
    await env.LATE.send("by the binding")
    await env.LATE.sendBatch([{ body: "by the batch" }, { body: "now", delaySeconds: 0 }],
      { delaySeconds: 2 })
    return read(env, 3)
  },
  shapes: echo("shapes"),
  "no body": send(undefined),
  "unknown type": send(1, { contentType: "xml" }),
  "not text": send(1, { contentType: "text" }),
  "not bytes": send("a", { contentType: "bytes" }),
  buffer: send(new ArrayBuffer(1), { contentType: "bytes" }),
  "not json": env => thrown(() => env.SINK.send(1n, { contentType: "json" })),
  "not cloneable": env => thrown(() => env.SINK.send(() => {}, { contentType: "v8" })),
  largest: send("x".repeat(128_000), { contentType: "text" }),
  "too large": send("x".repeat(128_001), { contentType: "text" }),
  "negative delay": send(1, { delaySeconds: -1 }),
  "long delay": send(1, { delaySeconds: 86_401 }),
  "fractional delay": send(1, { delaySeconds: 0.5 }),
  "bad options": send(1, 5),
  "empty batch": sendBatch([]),
  "not a batch": sendBatch(5),
  "batch without a body": sendBatch([{}]),
  "long batch": sendBatch(repeat(101, 1)),
  "large batch": sendBatch(repeat(3, "x".repeat(100_000))),
  "large message in a batch": sendBatch(repeat(1, "x".repeat(130_000))),
}

const fail = () => { throw new Error("on purpose") }

/** The first attempts at batches of two messages. */
const attempts = {
  returns() {},
  throws: fail,
  retry: ([a]) => a.retry(),
  "retry, ack": ([a]) => [a.retry(), a.ack()],
  "ack, retry": ([a]) => [a.ack(), a.retry()],
  retryAll: (_, batch) => batch.retryAll(),
  "retry, ackAll": ([a], batch) => [a.retry(), batch.ackAll()],
  "ackAll, retry": ([a], batch) => [batch.ackAll(), a.retry(), batch.retryAll()],
  "retryAll, ack": ([a], batch) => [batch.retryAll(), a.ack(), batch.ackAll()],
  "ack, retryAll": ([a], batch) => [a.ack(), batch.retryAll()],
  "ack, throws": ([a]) => [a.ack(), fail()],
  "retry in waitUntil": ([a], _, ctx) => ctx.waitUntil(scheduler.wait(5).then(() => a.retry())),
  "waitUntil rejects": (_, __, ctx) => ctx.waitUntil(scheduler.wait(5).then(fail)),
}

/** Returns all deliveries of a pair. A marker that is retried once comes after their retries. */
async function deliverPair(name, env) {
  await env.PAIRS.sendBatch([{ body: [name, "a"] }, { body: [name, "b"] }])
  let lines = await read(env, 1)
  await env.PAIRS.send(["marker", "end"])
  while (!lines.includes("end2")) lines += ` ${await read(env, 1)}`
  return lines.match(/[ab]\d/g).sort().join(" ")
}

const consumer = {
  ...Object.fromEntries(Object.keys(attempts).map(name => [name, env => deliverPair(name, env)])),
  "dead letter": env => env.PAIRS.send(["poison", "p"]).then(() => read(env, 3)),
}

export default {
  async fetch(request, env) {
    const cases = { producer, consumer }[new URL(request.url).pathname.slice(1)]
    return cases ? run(cases, env) : new Response(await read(env, 1))
  },

  async queue(batch, env, ctx) {
    const { queue, messages } = batch, [first] = messages
    if (queue === "sink") return
    if (first.body === "shapes") {
      return note(env, show([listKeys(batch), listKeys(first), /^[0-9a-f]{32}$/.test(first.id),
        Date.now() - first.timestamp.getTime() < 60_000, JSON.stringify(batch.metadata)]))
    }
    if (queue !== "pairs") return note(env, `${queue} ${first.attempts} ${show(first.body)}`)
    await note(env, messages.map(m => m.body[1] + m.attempts).join(" "))
    for (const m of messages) {
      if (m.body[0] === "poison" || m.body[0] === "marker" && m.attempts === 1) m.retry()
    }
    if (first.attempts === 1) attempts[first.body[0]]?.(messages, batch, ctx)
  },

  scheduled(controller, env, ctx) {
    const { cron, scheduledTime } = controller
    if (cron === "throws") fail()
    else if (cron === "rejects") ctx.waitUntil(scheduler.wait(5).then(fail))
    else if (cron === "noRetry") controller.noRetry()
    else ctx.waitUntil(note(env, show([listKeys(controller), cron, Math.min(scheduledTime, 9999)])))
  },
}
