package js_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// backCode runs the body of an async function: that in the argument of run, or in the query.
const backCode = `import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor
const extend = Base => class extends Base {
  run(body, arg) { return new AsyncFunction("env", "ctx", "arg", body)(this.env, this.ctx, arg) }
  fetch(request) {
    return this.run(decodeURIComponent(new URL(request.url).search.slice(1)), request)
  }
}
export class Till extends extend(DurableObject) {}
export default extend(WorkerEntrypoint)`

// withServices runs siteCode beside backCode, and checks that nothing is left in the end.
func withServices(t *testing.T, test func(site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, back := jstest.NewProgram(siteCode), jstest.NewProgram(backCode)
		back.Worker, back.Version, back.CPU = "back", "7", time.Second
		front.Secrets = map[string]string{"KEY": "front-secret"}
		back.Secrets = map[string]string{"KEY": "back-secret"}
		front.Bindings["Till"] = "Till"
		front.Classes["Till"] = program.Class{Worker: "back", Secret: []byte("Till")}
		front.External = []binding.Binding{
			{Kind: binding.Service, Name: "BACK", Target: "back"},
			{Kind: binding.Service, Name: "LATE", Target: "late"},
			{Kind: binding.Service, Name: "OLD", Target: "back", Export: "Old"},
			{Kind: binding.Object, Name: "Till", Target: "back", Export: "Till"},
			{Kind: binding.Object, Name: "GONE", Target: "late", Export: "Gone"}}
		back.External = front.External[:2]
		w := jstest.NewWith(t, js.Config{Isolates: 1, Budget: 64 << 20}, front)
		w.Source.SetWorker(back)
		w.Runtime.Keep([]*program.Program{front, back})
		test(site{t, w.Runtime, front, w})
		synctest.Wait()
		m := w.Runtime.Memory().Bytes
		if m["calls"]+m["bodies"]+m["sockets"]+w.Runtime.Requests() != 0 {
			t.Errorf("%d requests are left, with %v", w.Runtime.Requests(), m)
		}
	})
}

// fetchOf returns an expression that runs a body in the fetch of backCode.
func fetchOf(target, body, init string) string {
	return fmt.Sprintf(`%s.fetch("http://b/?" + encodeURIComponent(%q), {%s})`, target, body, init)
}

const till = `env.Till.getByName("a")`

func TestServiceErrorsNameTheOtherWorker(t *testing.T) {
	withServices(t, func(s site) {
		const versions = " The caller is the Worker test (version 1), and the receiver is the " +
			"Worker back (version 7)."
		const lacks = `TypeError: The RPC receiver does not implement the method "refund".`
		s.is(`await env.BACK.refund()`, lacks+versions)
		s.is(`await env.BACK.refund`, lacks+versions)
		s.is(`await `+till+`.refund()`, lacks+versions)
		s.is(`await env.BACK.run("await env.BACK.refund()")`, lacks)
		s.is(`await env.OLD.run()`, `TypeError: The Worker has no entrypoint named "Old".`+versions)
		s.is(`await env.BACK.run("await new Promise(() => {})")`,
			"Error: the Worker back (version 7) has failed: The Workers runtime canceled...")

		const absent = "Error: cannot use the binding LATE: the Worker late is not running..."
		s.is(`await env.LATE.run("")`, absent)
		s.is(`await env.LATE.fetch("http://b/")`, absent)
		s.is(`env.GONE.idFromName("a")`, "Error: cannot use the binding GONE: the Worker late is "+
			"not running, or has no class Gone...")
		s.is(`console.log(env); return [await env.LATE, await env.GONE]`, `[{},{}]`)
		err := s.world.Ref("Till/a").Call(s.t.Context(), "run", `await env.LATE.run("")`, nil)
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Code != actor.CodeUnreachable {
			s.t.Errorf("got %v, want an error after which a message is retried", err)
		}
		late := jstest.NewProgram(`export default { run: n => n + 1 }`)
		late.Worker = "late"
		s.world.Source.SetWorker(late)
		s.is(`return env.LATE.run(1)`, "2")

		const descend = `const c =
			"return arg[1] > 1 ? env.BACK.run(arg[0], [arg[0], arg[1] - 1]) : 0"
			return env.BACK.run(c, [c, %d])`
		s.is(fmt.Sprintf(descend, 32), "0")
		s.is(fmt.Sprintf(descend, 33), "Error: Subrequest depth limit exceeded...")
	})
}

func TestAWorkerDoesNotSeeTheSecretsOfAnother(t *testing.T) {
	withServices(t, func(s site) {
		const fail = `throw Object.assign(new Error(env.KEY), { more: [env.KEY] })`
		const torn = `return new Response(new ReadableStream({
			async pull() { await scheduler.wait(1); ` + fail + ` } }))`
		for _, target := range []string{"env.BACK", till} {
			s.is(`await `+target+`.env.KEY`, "TypeError: The RPC receiver does not implement...")
			s.is(`return `+target+`.run("throw { key: env.KEY }").catch(e => e.key)`,
				`"[secret KEY]"`)
			for _, use := range []string{target + `.run("` + fail + `")`, fetchOf(target, fail, ""),
				fetchOf(target, torn, "") + ".then(r => r.text())"} {
				s.is(`return `+use+`.catch(e => [e.message, e.more, e.stack.includes("-secret")])`,
					`["[secret KEY]",["[secret KEY]"],false]`)
			}
		}
		s.is(`const key = await env.BACK.run("console.log(arg); return process.env.KEY", env.KEY)
			console.log(key); return [key, process.env.KEY]`, `["back-secret","front-secret"]`)
		s.logged(`"[secret KEY of test]" worker=back`, 1)
		s.logged("[secret KEY of back]", 1)
		s.logged("-secret", 0)
	})
}

func TestAServiceCallWaitsForTheWritesOfItsObject(t *testing.T) {
	withServices(t, func(s site) {
		const uses = `await Promise.all([env.BACK.run("console.log('told')"),
			env.BACK.fetch("http://b/?console.log('told');return new Response()")])`
		call := func(body string) string { return s.world.Call("Till/a", "run", body) }
		call("")
		s.world.Hold()
		go call(`ctx.storage.put("k", 1);` + uses)
		s.logged("msg=told", 0)
		s.world.Release()
		s.logged("msg=told", 2)
		s.world.FailCommit()
		call(`ctx.storage.put("k", 2);` + uses)
		s.logged("msg=told", 2)
		call(`await ctx.storage.transaction(async () => {` + uses + `})`)
		s.logged("msg=told", 4)
		call(`await ctx.blockConcurrencyWhile(async () => {` + uses + `})`)
		s.logged("msg=told", 6)
	})
}

func TestBodiesStreamThroughAService(t *testing.T) {
	withServices(t, func(s site) {
		req := runs("return " + fetchOf("env.BACK", "return new Response(arg.body)",
			`method: "POST", body: request.body`))
		upload, client := io.Pipe()
		req.Method, req.Stream, req.Length = "POST", upload, -1
		resp, err := s.rt.Fetch(s.t.Context(), s.program, req)
		if err != nil {
			s.t.Fatal(err)
		}
		fmt.Fprint(client, "first")
		if piece, err := resp.Stream.Next(s.t.Context()); string(piece) != "first" {
			s.t.Errorf("got %q, %v", piece, err)
		}
		client.CloseWithError(io.ErrUnexpectedEOF)
		if got := drain(resp.Stream); !strings.HasPrefix(got, "! Error: Network connection lost.") {
			s.t.Errorf("after a broken upload: %q", got)
		}

		endless := s.open("return " + fetchOf("env.BACK", `return new Response(new ReadableStream({
			pull: c => c.enqueue(new Uint8Array(9999)),
			cancel: () => console.log("stopped") }))`, ""))
		s.logged("stopped", 0) // returns only because the stream pauses
		endless.Close()
		s.logged("stopped", 1)
	})
}

func TestAServiceEndsWithItsCallerExceptForWaitUntil(t *testing.T) {
	withServices(t, func(s site) {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		_, err := s.rt.Fetch(ctx, s.program, runs("await env.BACK.run(`"+
			`ctx.waitUntil(scheduler.wait(2000).then(() => console.log("kept")))
			await scheduler.wait(3000); console.log("dropped")`+"`)"))
		if !errors.Is(err, context.DeadlineExceeded) {
			s.t.Errorf("got %v", err)
		}
		s.world.Advance(4 * time.Second)
		s.logged("kept", 1)
		s.logged("dropped", 0)

		s.is(`await env.BACK.run("throw 1")`, "Error: 1")
		s.want("return "+fetchOf("env.BACK", `return new Response("", { status: 503 })`, ""), "")
		var got traffic.Counts
		for _, row := range s.rt.Traffic().Recent() {
			if row.Worker == "back" && row.Kind == traffic.Request {
				got = row.Counts
			}
		}
		if got.Events != 3 || got.Errors != 2 {
			s.t.Errorf("got %+v, want 3 events and 2 errors", got)
		}
	})
}

func TestAnUnusedSocketOfAServiceCloses(t *testing.T) {
	withServices(t, func(s site) {
		upgrade := fetchOf("env.BACK", `const [client, server] = Object.values(new WebSocketPair())
			server.accept(); server.addEventListener("close", e => console.log("code", e.code))
			return new Response(null, { status: 101, webSocket: client })`,
			`headers: { upgrade: "websocket" }`)
		s.is("return (await "+upgrade+").status", "101")
		s.logged("code 1006", 1)
		s.world.Call("Till/a", "run", "await "+upgrade)
		s.world.Advance(6 * time.Minute)
		s.logged("code 10", 2)
	})
}

func TestASocketToAServiceWaitsForTheWritesOfItsObject(t *testing.T) {
	withServices(t, func(s site) {
		call := func(body string) string { return s.world.Call("Till/a", "run", body) }
		open := `ctx.ws = (await ` + fetchOf("env.BACK", `const [a, b] = new WebSocketPair()
			b.accept(); b.send("hello"); b.binaryType = "arraybuffer"
			b.onmessage = e => { console.log("heard"); b.send(e.data) }
			b.onclose = e => console.log("service closed", e.code)
			return new Response(null, { status: 101, webSocket: a })`,
			`headers: { upgrade: "websocket" }`) + `).webSocket; ctx.ws.accept()
			ctx.ws.onmessage = e => console.log("got", e.data.size ?? e.data)
			ctx.ws.onclose = e => console.log("object closed", e.code)`
		call(open)
		s.logged("got hello", 1)
		s.world.Advance(6 * time.Minute)
		s.world.Hold()
		go call(`ctx.storage.put("k", 1); ctx.ws.send(new Uint8Array(1e5))`)
		s.logged("heard", 0)
		s.world.Release()
		s.logged("got 100000", 1)
		call(`ctx.ws.close(4000)`)
		s.logged("closed 4000", 2)

		call(open)
		s.world.FailCommit()
		call(`ctx.storage.put("k", 2); ctx.ws.send("lost")`)
		s.logged("service closed", 2)
		s.logged("heard", 1)
	})
}

// An open stream keeps its request, and delays the stop of a node.
func TestAShortUnreadStreamInAResultEnds(t *testing.T) {
	withServices(t, func(s site) {
		const short = `return new Response(new ReadableStream({
			async pull(c) { await scheduler.wait(1); c.enqueue(new Uint8Array(9)); c.close() } }))`
		for _, use := range []string{fetchOf("env.BACK", short, ""), "env.BACK.run(`" + short + "`)"} {
			s.world.Call("Till/a", "run", "ctx.kept = await "+use)
			s.world.Advance(time.Second)
			synctest.Wait()
			if s.rt.Requests() != 0 {
				s.t.Errorf("%.14s has left its request open", use)
			}
			if got := s.world.Call("Till/a", "run", "return (await ctx.kept.text()).length"); got != "9" {
				s.t.Errorf("%.14s: got %s", use, got)
			}
		}
	})
}

// keyedSource notes the version keys that services are resolved with.
type keyedSource struct {
	*jstest.Source
	keys []string
}

func (s *keyedSource) ForWorker(name, key string) *program.Program {
	s.keys = append(s.keys, key)
	return s.Source.ForWorker(name, key)
}

func TestServicesInheritTheVersionKey(t *testing.T) {
	withServices(t, func(s site) {
		source := &keyedSource{Source: s.world.Source}
		s.rt = js.New(js.Config{Source: source, Isolates: 1})
		defer s.rt.Close()
		const further = "await env.LATE.run()"
		req := runs(`await env.BACK.run("` + further + `").catch(() => {}); await ` +
			fetchOf("env.BACK", further, `headers: { "cloudflare-workers-version-key": "bob" }`))
		req.Header.Set("Cloudflare-Workers-Version-Key", "ann")
		s.get(req)
		if strings.Join(source.keys, " ") != "ann ann bob bob" {
			s.t.Errorf("got %q", source.keys)
		}
	})
}

func TestAServiceAtItsLimitsSparesTheCaller(t *testing.T) {
	slowtest.Only(t)
	withServices(t, func(s site) {
		s.is(`await env.BACK.run("const all = []; for (;;) all.push(new Uint8Array(1e7))")`,
			"Error: the Worker back (version 7) has failed...")
		s.is(`return (await env.BACK.run("return arg + arg", "x".repeat(1e6))).length`, "2000000")
		s.is(`await env.BACK.run("return new Uint8Array(32e6)")`, "RangeError: cannot send the...")
		s.is(`const c = "await scheduler.wait(1);" +
			"await Promise.all([1, 2].map(() => env.BACK.run(arg, arg)))"
			return env.BACK.run(c, c).catch(e => e.overloaded)`, "true")
	})
}
