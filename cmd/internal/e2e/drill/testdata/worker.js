import { DurableObject, WorkflowEntrypoint } from "cloudflare:workers";

// A Box is a set of keys. They are added at once, or by its alarm.
export class Box extends DurableObject {
  add(key) {
    this.ctx.storage.kv.put(`done/${key}`, true);
  }

  has(key) {
    return this.ctx.storage.kv.get(`done/${key}`) ?? false;
  }

  keys(prefix) {
    return [...this.ctx.storage.kv.list({ prefix })].map(([key]) => key.slice(prefix.length));
  }

  async addLater(key) {
    this.ctx.storage.kv.put(`due/${key}`, true);
    await this.ctx.storage.setAlarm(Date.now() + 20);
  }

  alarm() {
    for (const key of this.keys("due/")) {
      this.add(key);
      this.ctx.storage.kv.delete(`due/${key}`);
    }
  }
}

export class Errand extends WorkflowEntrypoint {
  async run(event, step) {
    await step.do("add", () => this.env.BOX.getByName("run").add(event.instanceId));
    if (this.env.BROKEN === "runs throw") throw new Error("a secret is missing");
  }
}

async function answer(env, verb, kind, key) {
  const box = env.BOX.getByName(kind);
  if (verb === "keys") return box.keys("done/");
  if (verb === "state" && kind === "run") {
    const run = await env.ERRAND.get(key);
    return (await run.status()).status;
  }
  if (verb === "state") return (await box.has(key)) ? "complete" : "waiting";

  if (kind === "run") await env.ERRAND.create({ id: key });
  else if (kind === "alarm") await box.addLater(key);
  else await box.add(key);
  return "accepted";
}

export default {
  async fetch(request, env) {
    if (env.BROKEN === "requests throw") throw new Error("a secret is missing");
    if (env.BROKEN === "requests get 500") return new Response("sorry", { status: 500 });

    await fetch(env.UPSTREAM, { method: "HEAD", signal: AbortSignal.timeout(4000) });

    const [, verb, kind, key] = new URL(request.url).pathname.split("/");
    return new Response(String(await answer(env, verb, kind, key)));
  },
};
