package js_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// loadingPad adds app(ctx, env, name) to the scratchpad. It returns the stub of a facet with its
// own loaded code.
const loadingPad = scratchpad + `
const source = 'import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"\n' +
  'const work = () => { for (let i = 0; i < 5e5; i++); }\n' +
  'export class Own extends WorkerEntrypoint { work() { work() } }\n' +
  'export class App extends DurableObject { calls = 0\n' +
  'add() { const { kv } = this.ctx.storage, n = (kv.get("n") ?? 0) + 1\n' +
  '  kv.put("n", n); return n }\n' +
  'count() { return ++this.calls }\n' +
  'async loop(begun) { await begun?.(); for (;;); }\n' +
  'leak() { for (const all = []; ;) all.push(new Array(1 << 17).fill(1)) }\n' +
  'below() { return this.ctx.facets.get("b", () => ({ class: this.ctx.exports.App })) }\n' +
  'async nap(callback) { await scheduler.wait(60_000); await callback() }\n' +
  'spin() { (async () => { for (;; this.add()) await this.below().nap(() => {}) })() }\n' +
  'work() { work() }\n' +
  'async repeat(n, isBelow) { while (n--)\n' +
  '  await (isBelow ? this.below() : this.ctx.exports.Own).work() }\n' +
  'tick(n = 0) { globalThis.kept = new Uint8Array(n).fill(1)\n' +
  '  setInterval(() => {}, 1000); return this.add() }\n' +
  'say(text, n = 1) { while (n--) console.log(text) }\n' +
  'async fetch(r) { await this.below().say(r.url); return new Response("", { status: 201 }) }\n' +
  'size() { return this.ctx.storage.sql.databaseSize }\n' +
  'async ask() { await scheduler.wait(1); await this.env.s.pass() }\n' +
  'fail() { throw new Error("no") }\n' +
  'relay(callback) { return callback().catch((error) => error.message) } }'
import { WorkerEntrypoint as Entrypoint } from "cloudflare:workers"
export { Service }
class Service extends Entrypoint {
  pass() {}
  fetch() {
    const [client, server] = Object.values(new WebSocketPair())
    server.accept()
    server.addEventListener("message", ({ data }) => server.send(data))
    return new Response(null, { status: 101, webSocket: client })
  }
  tail([{ outcome, entrypoint, event, logs, exceptions }]) {
    console.log(["tail", outcome, entrypoint, event.rpcMethod ?? event.request.url,
      event.response?.status, logs.map((line) => line.message), exceptions.length].join("|"))
  }
}
globalThis.app = (ctx, env, name, limits, more) => ctx.facets.get(name, () => ({
  class: env.LOADER.load({ compatibilityDate: "2026-06-01", mainModule: "main.js",
    modules: { "main.js": source }, limits, ...more }).getDurableObjectClass("App") }))`

func newLoadingPad(t *testing.T, cfg js.Config) pad {
	p := jstest.NewProgram(loadingPad)
	p.Secrets = map[string]string{"KEY": "host-secret"}
	p.Local = []binding.Binding{{Kind: binding.Loader, Name: "LOADER"}}
	cfg.Unconfined = true
	w := jstest.NewWith(t, cfg, p)
	w.Runtime.Keep([]*program.Program{p})
	return pad{w, t}
}

func TestALoadedFacetFailsAlone(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{Memory: 32 << 20})
	p.want(`this.note(1); return app(ctx, env, "other").count()`, "1")

	for i, c := range []struct{ method, limits, want string }{
		{"loop", "{ cpuMs: 300 }", "CPU time limit"},
		{"leak", "undefined", "memory limit"},
		{"loop", "{ cpuMs: 300 }", "CPU time limit"},
		{"loop", "{ cpuMs: 300 }", "CPU time limit"},
	} {
		p.want(fmt.Sprintf(`const stub = app(ctx, env, "f", %s), is = (e) => e.message.includes(%q)
			const n = await stub.add()
			return [n, await stub.%s().catch(is), await stub.add().catch(is)]`,
			c.limits, c.want, c.method), fmt.Sprintf("[%d,true,true]", i+1))
	}

	p.want(`return [this.notes, await app(ctx, env, "other").count()]`, "[[1],2]")
	if _, breaking := p.Runtime.Faults(p.Source.Program.Load()); breaking {
		t.Error("the failures count against the deployed version")
	}
}

func TestAbortEndsALoadedFacetWithinALoop(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	p.want(`const stub = app(ctx, env, "f")
		await stub.add()
		const begun = () => { setTimeout(() => ctx.facets.abort("f", new Error("enough")), 100) }
		const error = await stub.loop(begun).catch((error) => error.message)
		return [error, await app(ctx, env, "f").add()]`, `["enough",2]`)
}

func TestALoadedFacetSeesNoSecretAndItsLinesAreMarked(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	p.want(`const text = await app(ctx, env, "f").relay(() => { throw new Error("is " + env.KEY) })
		return [text.startsWith("is "), text.includes(env.KEY)]`, "[true,false]")
	p.want(`await app(ctx, env, "f").fail().catch(() => {})`, "null")
	if log := p.Log(); !strings.Contains(log, "[loaded code] Uncaught Error: no") {
		t.Errorf("the log lacks the exception: %s", log)
	}
}

func TestIdleLoadedFacetsGiveUpTheirChildren(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	p.Runtime.LimitLoaded(4)
	p.want(`const first = app(ctx, env, "first")
		await first.add()
		for (let i = 0; i < 5; i++) await app(ctx, env, "f" + i).add()
		return first.add()`, "2")
}

func TestLoadedCodeCannotKeepItselfRunning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newLoadingPad(t, js.Config{})
		p.want(`this.stub = app(ctx, env, "f"); await this.stub.spin()`, "null")
		time.Sleep(10*time.Minute + time.Second)
		p.want(`return this.stub.add()`, "11")
		time.Sleep(40 * time.Minute)
		p.want(`return app(ctx, env, "f").add()`, "27")
	})
}

func TestALoadedFacetsOwnCallsShareItsCPULimit(t *testing.T) {
	skipIfInstrumented(t, "a single call of work takes nearly the whole limit")
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	for _, isBelow := range []bool{false, true} {
		p.want(fmt.Sprintf(`const stub = app(ctx, env, "f", { cpuMs: 400 })
			for (let i = 0; i < 2; i++) await Promise.all(
				Array.from({ length: 20 }, () => stub.repeat(1, %v)))
			return stub.repeat(150, %[1]v).catch((e) => e.message.includes("CPU time limit"))`,
			isBelow), "true")
	}
}

func TestConcurrentCallsOfALoadedFacetCountTheirOwnSubrequests(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	p.want(`const stub = app(ctx, env, "f", { subRequests: 1 },
			{ env: { s: ctx.exports.Service({}) } })
		return (await Promise.all(Array.from({ length: 20 }, () => stub.ask()))).length`, "20")
}

func TestTailsWatchLoadedFacets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newLoadingPad(t, js.Config{})
		for i, c := range [][2]string{
			{`say("hi")`, "ok|App|say||hi|0"},
			{`fetch("http://f/")`, "ok|App|http://f/|201|http://f/|0"},
			{`fail()`, "ok|App|fail|||0"},
			{`loop()`, "exceededCpu|App|loop|||0"},
		} {
			p.want(`await app(ctx, env, "f", { cpuMs: 300 },
				{ tails: [ctx.exports.Service({})] }).`+c[0]+`.catch(() => {})`, "null")
			synctest.Wait()
			if log := p.Log(); strings.Count(log, "tail|") != i+1 || !strings.Contains(log, c[1]) {
				t.Errorf("after %s, the last of %d events is not %s", c[0], i+1, c[1])
			}
		}
	})
}

func TestTheLinesOfACallOfALoadedFacetAreBounded(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	p.want(`await app(ctx, env, "f").say("x".repeat(896), 300)
		await app(ctx, env, "f").say("later")`, "null")
	log := p.Log()
	if n := strings.Count(log, "] xxx"); n != 256 || !strings.Contains(log, "later") {
		t.Errorf("%d lines of the first call were logged, or none of the second", n)
	}
}

func TestTimersOfLoadedFacetsKeepNoDeployedCodeWaiting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newLoadingPad(t, js.Config{Budget: 512 << 20})
		p.want(`return app(ctx, env, "f").tick(40 << 20)`, "1")
		defer p.Runtime.OverdrawBudget(30 << 20)()
		p.wantOf("b", "return 1", "1")
	})
}

func TestForgottenTimersOfLoadedFacetsGiveWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newLoadingPad(t, js.Config{})
		p.Runtime.LimitLoaded(4)
		p.want(`this.first = app(ctx, env, "a"); await this.first.tick(); await scheduler.wait(1)
			this.second = app(ctx, env, "b"); await this.second.tick(); await this.second.count()
			const began = Date.now()
			await app(ctx, env, "c").add()
			return [Date.now() - began > 4000, await this.second.count(), await this.first.add()]`,
			"[true,2,2]")
	})
}

func TestAnEmptyFacetHasTheSizeOfAnEmptyObject(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	p.want(`return ctx.storage.sql.databaseSize - await app(ctx, env, "f").size()`, "0")
}
