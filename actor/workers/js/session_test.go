package js_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// peerCode has an object and an entrypoint whose method run takes the body of an async function and
// its arguments. In the Worker, peer is one of the two. Disposers note their names in shared.log.
const peerCode = `import { DurableObject, RpcStub, RpcTarget,
	WorkerEntrypoint } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor, shared = { log: [] }
class Counter extends RpcTarget {
  #name
  hidden = 1
  constructor(name) { super(); this.#name = name }
  add(n) { return this.hidden += n }
  get name() { return this.#name }
  run(body, ...args) { return run(this, body, args) }
  [Symbol.dispose]() { shared.log.push(this.#name) }
}
const run = (self, body, args) => new AsyncFunction("env", "ctx", "a", "b", "shared", "Counter",
  "RpcStub", "settle", body).call(self, self.env, self.ctx, args[0], args[1], shared, Counter,
    RpcStub, () => scheduler.wait(100).then(() => shared.log.splice(0)))
const extend = Base => class extends Base { run(body, ...args) { return run(this, body, args) } }
export class Room extends extend(DurableObject) {}
const Back = extend(WorkerEntrypoint)
export { Back }
export default { fetch: (request, env, ctx) =>
  run({ env, ctx }, decodeURIComponent(request.headers.get("run")), []) }`

const room = `env.Room.getByName("a")`

// withPeers also checks that nothing is left of the sessions once all instances have ended.
func withPeers(t *testing.T, test func(site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(peerCode)
		p.Compat.Date = "2026-11-01"
		w := jstest.NewWith(t, js.Config{Isolates: 1}, p)
		s := site{t, w.Runtime, p, w}
		test(s)
		s.wantNoSessions()
	})
}

func (s site) wantNoSessions() {
	time.Sleep(20 * time.Minute) // virtual
	synctest.Wait()
	if left := s.rt.CountSessions(); left != [3]int{} || s.rt.Requests() != 0 ||
		s.rt.Memory().Bytes["calls"] != 0 {
		s.t.Errorf("%v is left, with %d requests and %v", left, s.rt.Requests(),
			s.rt.Memory().Bytes)
	}
}

// withEachPeer runs cases of a body and its JSON, with an object and with an entrypoint as peer.
func withEachPeer(t *testing.T, cases ...string) {
	for name, peer := range map[string]string{"object": room, "service": "ctx.exports.Back"} {
		t.Run(name, func(t *testing.T) {
			withPeers(t, func(s site) {
				for i := 0; i < len(cases); i += 2 {
					s.is("const peer = "+peer+";"+cases[i], cases[i+1])
				}
			})
		})
	}
}

func TestTargetsCrossAsStubs(t *testing.T) {
	const missing = `TypeError: The RPC receiver does not implement the method `
	withEachPeer(t,
		`const c = await peer.run("return new Counter('c')")
		return [await c.add(2), await c.add(3), await c.name, c instanceof RpcStub]`,
		`[3,6,"c",true]`,
		`await (await peer.run("return new Counter()")).hidden`, missing+`"hidden".`,
		`await (await peer.run("return new Counter()")).nothing()`, missing+`"nothing".`,
		`const f = await peer.run("return Object.assign((n) => 2 * n, { own: { n: 7 } })")
		return [await f(4), await f.own.n]`, `[8,7]`,
		`await (await peer.run("return () => { throw new RangeError('no') }"))()`, "RangeError: no",
		`return peer.run("return [await a(1), await b.add(1)]", (n) => n + 1, new Counter())`,
		`[2,2]`,
		// Each side answers with a further target, and calls back within a callback.
		`return peer.run("return (await a((n) => n + 1))(5)", (f) => async (n) => 2 * await f(n))`,
		"Error: RPC stub used after being disposed. The arguments of a method are disposed...",
		`return peer.run("return (await a((n) => n + 1))(5)",
		  (f) => (f = f.dup(), async (n) => 2 * await f(n)))`, "12",
		`const o = await peer.run("const f = () => 1; return { f, again: f, m: new Map([[1, f]]) }")
		return [o.f === o.again, await o.m.get(1)()]`, `[true,1]`,
		`return peer.run("return a.made()", new Proxy(new Counter(),
		  { get: (_, name) => name === "made" ? () => name : undefined }))`, `"made"`,
		`return peer.run("return [await a.f(), b]", new Proxy({ f: () => 1 }, {}),
			new Proxy({ n: 2 }, {}))`,
		`[1,{"n":2}]`,
		`const c = new RpcStub(new Counter()); return [await c.add(1),
			await peer.run("return a.add(1)", c)]`,
		`[2,3]`,
	)
}

func TestResultsCanBeUsedBeforeTheyAreAwaited(t *testing.T) {
	withEachPeer(t,
		`const p = peer.run("return { c: new Counter(), n: 4 }"), first = p.c.add(1),
			second = p.c.add(10)
		return [await (await p).c.add(100), await first, await second, await p.n]`, `[112,2,12,4]`,
		`return peer.run("return new Counter()").run("return () => ({ f: (n) => n })")().f(3)`, "3",
		`return peer.run("return env.Room.getByName('b')").run("return ctx.id.name")`, `"b"`,
		`await peer.run("throw new RangeError('first')").add(1)`, "RangeError: first",
		`await peer.run("return 1").add(1)`, `TypeError: The RPC receiver does not implement...`,
	)
}

func TestTargetsAreDisposedAfterTheirLastStub(t *testing.T) {
	// The entrypoint shares the Worker's isolate, and the object has another.
	const logs = `const both = async () => [...await peer.run("return settle()"),
		...await settle()];`
	withEachPeer(t,
		logs+`const c = await peer.run("return new Counter('c')"), copy = c.dup()
		c[Symbol.dispose](); c[Symbol.dispose]()
		const before = [await both(), await copy.add(1), await c.add(1).catch((e) => e.message)]
		copy[Symbol.dispose]()
		return [before, await both()]`, `[[[],2,"RPC stub used after being disposed."],["c"]]`,
		logs+`const r = await peer.run("return { a: new Counter('a'), " +
		  "[Symbol.dispose]() { shared.log.push('own') } }")
		r[Symbol.dispose](); return both()`, `["a","own"]`,
		logs+`peer.run("return new Counter('late')")[Symbol.dispose](); return both()`, `["late"]`,
		logs+`const c = new Counter("twice"); await peer.run("", c); await peer.run("", c)
		return both()`, `["twice","twice"]`,
		// A release waits for the call before it.
		logs+`const c = await peer.run("return new Counter('c')")
		const seen = c.run("await scheduler.wait(50); return shared.log.length")
		c[Symbol.dispose](); return [await seen, await both()]`, `[0,["c"]]`,
		`await peer.run("return new Counter('forgotten')"); return 1`, "1",
		logs+`return both()`, `["forgotten"]`,
		logs+`await peer.run("", new Counter("kept"), Symbol()).catch(() => {}); return both()`,
		`[]`,
	)
}

func TestCallbacksComeInOrderAndBeforeTheResult(t *testing.T) {
	slowtest.Only(t)
	withEachPeer(t, `const seen = []
		await peer.run("for (let i = 0; i < 300; i++) { a(i); if (i % 7 === 0) await scheduler.wait(0) }",
		  (n) => { seen.push(n) })
		return [seen.length, seen.every((n, i) => n === i)]`, `[300,true]`)
}

func TestOnlyNestedCallsOfStubsHaveADepth(t *testing.T) {
	slowtest.Only(t)
	const pair = `const f = await peer.run("const back = a.dup(); return (n) => %s", (n) => %s);`
	withEachPeer(t,
		fmt.Sprintf(pair, "n && back(n - 1)", "n && f(n - 1)")+`return f(60)`, "0",
		fmt.Sprintf(pair, "back(n)", "f(n)")+`return f(1)`, "RangeError: Subrequest depth limit...",
		`const { promise, resolve } = Promise.withResolvers();`+
			fmt.Sprintf(pair, "{ back(n) }", "{ n ? f(n - 1) : resolve(1) }")+`f(100);
				return promise`,
		"1",
	)
}

func TestStreamsCrossInTheCallsOfStubs(t *testing.T) {
	withEachPeer(t,
		`const { readable, writable } = new IdentityTransformStream()
		const done = peer.run("await new Blob(['ab']).stream().pipeTo(a)", writable)
		return [await new Response(readable).text(), await done]`, `["ab",null]`,
		`const c = await peer.run("return new Counter()"), { readable,
			writable } = new TransformStream()
		const reply = await c.run("return new Response(a.body, { status: 201 })",
		  new Request("http://a/", { method: "POST", body: readable }))
		const w = writable.getWriter()
		w.write(new Uint8Array(100_000)).then(() => w.close())
		return [reply.status, (await reply.bytes()).length]`, `[201,100000]`,
		`return peer.run("return a(new Response('x'), new Blob(['y']).stream())",
		  async (r, s) => await r.text() + await new Response(s).text())`, `"xy"`,
		`await peer.run("await a.getWriter().write(1)",
			new WritableStream({ write() { throw new Error("full") } }))`,
		"Error: full",
	)
}

func TestObjectsAndServicesCrossAsAddresses(t *testing.T) {
	withEachPeer(t,
		`const b = await peer.run("return a", env.Room.getByName("b"))
		return [b.name, b.id.equals(env.Room.idFromName("b")), await b.run("return ctx.id.name")]`,
		`["b",true,"b"]`,
		`return peer.run("return a.run('return ctx.props')",
			ctx.exports.Back({ props: { n: 1 } }))`,
		`{"n":1}`,
	)
}

func TestAddressesLeadToOtherWorkers(t *testing.T) {
	withServices(t, func(s site) {
		s.is(`const a = env.Room.getByName("a")
			const [notes, id] = await env.BACK.run("return [await arg.note(1), arg.id + '']", a)
			return [notes, id === a.id + ""]`, `[[1],true]`)
		s.is(`return (await `+till+`.run("return env.BACK")).run("return env.KEY.length")`, "11")
	})
}

func TestExceptionsOfStubsLoseTheirSecrets(t *testing.T) {
	withServices(t, func(s site) {
		for _, peer := range []string{"env.BACK", till} {
			s.is(`return [await (await `+peer+`.run("return () => { throw new Error(env.KEY) }"))()
				.catch((e) => e.message.includes("secret") && !e.message.includes("back-secret")),
				await `+peer+`.run("return arg().catch((e) => e.message.includes('front-secret'))",
				  () => { throw new Error(env.KEY) })]`, `[true,false]`)
		}
	})
}

func TestACallbackRunsWithinACriticalSection(t *testing.T) {
	withPeers(t, func(s site) {
		for _, peer := range []string{`env.Room.getByName('b')`, "ctx.exports.Back"} {
			s.is(`return `+room+`.run("return ctx.blockConcurrencyWhile(() => `+peer+
				`.run('return a()', () => ctx.id.name))")`, `"a"`)
		}
		s.is(`return `+room+`.run("return ctx.storage.transaction(() => a())", () => 1)`, "1")
	})
}

func TestOnlyJavaScriptReceivesStubs(t *testing.T) {
	withPeers(t, func(s site) {
		for _, value := range []string{"new Counter()", "() => 1", room} {
			if got := s.world.Call("Room/a", "run", "return "+value); !strings.Contains(got,
				"only JavaScript can receive one") {
				t.Errorf("%s: %s", value, got)
			}
		}
		s.is(`await `+room+`.run("ctx.storage.kv.put('k', a)", () => 1)`, "DataCloneError...")
		s.is(`shared.stub = await `+room+`.run("return () => 1"); return 1`, "1")
		s.is(`return shared.stub()`,
			"Error: Cannot perform I/O on behalf of a different request...")
	})
}

func TestCallbacksAndAnswersWaitForTheOutputGate(t *testing.T) {
	for name, body := range map[string]string{
		"callback": `await ` + room +
			`.run("await scheduler.wait(1000); ctx.storage.put('k', 1); await a()",
			() => console.log("revealed"))`,
		"answer": `await ` + room +
			`.run("await ctx.exports.Back.run(a, () => scheduler.wait(1000)" +
			".then(() => { ctx.storage.put('k', 1) }))", "await a(); console.log('revealed')")`,
	} {
		t.Run(name, func(t *testing.T) {
			withPeers(t, func(s site) {
				var request sync.WaitGroup
				request.Go(func() { s.is(body+"; return 1", "1") })
				time.Sleep(500 * time.Millisecond) // virtual
				s.world.Hold()
				time.Sleep(time.Second)
				s.logged("revealed", 0)
				s.world.Release()
				request.Wait()
				s.logged("revealed", 1)
			})
		})
	}
}

const gone = "The execution context which hosts this callback is no longer running."

func TestAStubNeverReachesAnotherInstance(t *testing.T) {
	for name, disturb := range map[string]func(site){
		"reset":      func(s site) { s.world.Call("Room/a", "run", "ctx.abort()") },
		"move":       func(s site) { s.world.Move() },
		"deployment": func(s site) { s.world.Source.Program.Store(jstest.NewProgram(peerCode)) },
	} {
		t.Run(name, func(t *testing.T) {
			withPeers(t, func(s site) {
				var request sync.WaitGroup
				request.Go(func() {
					s.is(`const c = await `+room+`.run("this.kept = a.dup(); return new Counter()",
						  new Counter("mine"))
						await c.add(1); await scheduler.wait(5000)
						const other = await `+room+`.run("return new Counter()")
						return [await c.add(1).catch((e) => e.message), await other.add(1),
							await settle()]`,
						`["`+gone+`",2,["mine"]]`)
				})
				time.Sleep(3 * time.Second) // virtual
				began := time.Now()
				disturb(s)
				s.world.Call("Room/a", "run", "")
				if time.Since(began) > time.Second {
					t.Errorf("an idle session has delayed that by %v", time.Since(began))
				}
				request.Wait()
			})
		})
	}
}

func TestADeploymentWaitsForABusySession(t *testing.T) {
	withPeers(t, func(s site) {
		var request sync.WaitGroup
		request.Go(func() {
			s.is(`const c = await `+room+`.run("return new Counter()")
				for (let i = 0; i < 5; i++) { await scheduler.wait(500); await c.add(1) }
				return c.add(1)`, "7")
		})
		time.Sleep(100 * time.Millisecond) // virtual
		s.world.Source.Program.Store(jstest.NewProgram(peerCode))
		s.world.Call("Room/a", "run", "")
		request.Wait()
	})
}

func TestASubscriptionLastsAsLongAsItsHolder(t *testing.T) {
	withPeers(t, func(s site) {
		var request sync.WaitGroup
		request.Go(func() {
			s.is(`const { promise, resolve } = Promise.withResolvers()
				const c = await `+room+`.run("this.kept = a.dup(); return new Counter()", resolve)
				return [await promise, await c.add(1)]`, `["news",2]`)
		})
		time.Sleep(10 * time.Minute) // virtual
		s.world.Call("Room/a", "run", `this.kept("news")`)
		request.Wait()
		synctest.Wait()
		if got := s.world.Call("Room/a", "run", `await this.kept()`); !strings.Contains(got, gone) {
			t.Errorf("after the request: %s", got)
		}
	})
}

func TestExportsAreBounded(t *testing.T) {
	slowtest.Step(t, "large")
	withPeers(t, func(s site) {
		const many = `const many = () => ` + room +
			`.run("return Array.from({ length: 3000 }, () => () => 1)");`
		s.is(many+`const all = []; for (;;) all.push(await many())`,
			"RangeError: cannot send a function or an RpcTarget...")
		synctest.Wait() // the releases of that request travel beside the next one's calls
		s.is(many+`for (let i = 0; i < 5; i++) (await many())[Symbol.dispose](); return 1`, "1")
		// The collector releases what a long request forgets.
		s.is(`for (let i = 0; i < 25_000; i++) await `+room+`.run("return () => 1"); return 1`, "1")
	})
}

func TestUndisposedResultsLeaveNothing(t *testing.T) {
	slowtest.Only(t)
	withPeers(t, func(s site) {
		run := func(requests int) int {
			for range requests {
				s.is(fmt.Sprintf(`for (const peer of [%s, ctx.exports.Back]) {
					await Promise.all(Array.from({ length: 50 }, () => peer.run("return () => 1",
						() => 2)))
				} return 1`, room), "1")
			}
			time.Sleep(2 * time.Second) // virtual
			synctest.Wait()
			if left := s.rt.CountSessions(); left[1]+left[2] > 0 || left[0] > 1 {
				t.Errorf("%v is left", left)
			}
			return s.rt.Used()
		}
		// V8's heap grows once by up to 2.2 MiB after the warm-up, and then levels off. A leak of
		// 32 bytes for each of the 100,000 calls still exceeds the slack.
		slack := 512 << 10
		if js.OnV8 {
			slack = slowtest.Pick(slack, 3<<20)
		}
		before, after := run(slowtest.Pick(2, 50)), run(slowtest.Pick(3, 1000))
		if after > before+slack {
			t.Errorf("the isolates have grown from %d to %d bytes", before, after)
		}
	})
}

func TestAProxyMaySupplyMethods(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		export class Made extends DurableObject {
		  own = () => 1
		  constructor(...args) {
		    super(...args)
		    return new Proxy(this, { get: (o, name) => name.startsWith?.("say") ? () =>
		    	name : o[name] })
		  }
		}`)
	for method, want := range map[string]string{"sayHello": `"sayHello"`,
		"own":   "does not implement",
		"other": "does not implement", "toString": "does not implement"} {
		if got := w.Call("Made/a", method, nil); !strings.Contains(got, want) {
			t.Errorf("%s: %s", method, got)
		}
	}
}
