import { run } from "../cases.js"

const cases = {
  D1: env => env.DB.prepare("SELECT * FROM items WHERE id = ?").bind(1).first(),
  async KV(env) {
    await env.KV.put("greeting", "hello", { metadata: { lang: "en" } })
    return (await env.KV.list()).keys
  },
  async R2(env) {
    const { size, etag } = await env.FILES.put("a.txt", "content")
    return [size, etag, await (await env.FILES.get("a.txt")).text()]
  },
  queue: async env => void await env.JOBS.send({ order: 7 }),
}

export default {
  async fetch(request, env) {
    const key = new URL(request.url).pathname.slice(1)
    if (!key) return run(cases, env)
    const value = await env.KV.get(key)
    return new Response(value, { status: value === null ? 404 : 200 })
  },
  queue: ({ queue, messages: [{ body, attempts }] }, env) =>
    env.KV.put("consumed", JSON.stringify({ queue, body, attempts })),
  scheduled: ({ cron }, env) => env.KV.put("fired", cron),
}
