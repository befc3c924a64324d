package js_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The project loaders of package conform compares the API with workerd. These tests are about what
// workerd does not show: limits, faults, logs, and what is left over.

// loaderCode adds to siteCode. code(body) is a Worker whose run and fetch have that body.
const loaderCode = siteCode + `
import { WorkerEntrypoint } from "cloudflare:workers"
export { Service }
class Service extends WorkerEntrypoint {
  props() { return this.ctx.props }
  fail() { throw new Error(this.env.KEY) }
  tail(events) { shared.events.push(...events) }
  wait() { shared.waiting++; return shared.gate }
}
globalThis.code = (body, more) => ({ compatibilityDate: "2026-06-01", mainModule: "main.js",
  modules: { "main.js": 'import { WorkerEntrypoint } from "cloudflare:workers"; let count = 0\n' +
    'export default class extends WorkerEntrypoint { fetch(r) { return this.run(r) }\n' +
    'async run(arg) { const { env, ctx } = this\n' + body + '\n} }' }, ...more })
globalThis.counter = code("if (arg) for (;;); return ++count")
globalThis.use = (worker, arg) => worker.getEntrypoint().run(arg)
globalThis.until = async (holds) => {
  for (let i = 0; !holds(); i++) {
    if (i === 12_000) throw new Error("waited in vain")
    await scheduler.wait(5)
  }
}`

func newHostProgram(worker, version string) *program.Program {
	p := jstest.NewProgram(loaderCode)
	p.Worker, p.Version = worker, version
	p.Secrets = map[string]string{"KEY": "host-secret"}
	p.Local = []binding.Binding{{Kind: binding.Loader, Name: "LOADER"},
		{Kind: binding.Loader, Name: "OTHER"}}
	return p
}

// newLoaderSite runs in real time, as children do.
func newLoaderSite(t *testing.T, cfg js.Config) site {
	cfg.Isolates, cfg.Unconfined = 1, true
	p := newHostProgram("test", "1")
	w := jstest.NewWith(t, cfg, p)
	w.Runtime.Keep([]*program.Program{p})
	return site{t, w.Runtime, p, w}
}

// skipIfInstrumented is for tests near a limit of memory or CPU time. effect is what the race
// detector does to the test if it also instruments the engine.
func skipIfInstrumented(t *testing.T, effect string) {
	if slowtest.Instrumented {
		t.Skip("with the race detector, " + effect)
	}
}

// eventually waits for a condition, and describes the runtime if that never holds.
func (s site) eventually(what string, holds func() bool) {
	s.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("waited in vain until %s: %+v, %v", what, s.rt.Isolates(),
				s.rt.Memory().Bytes)
		}
	}
}

func (s site) awaitChildren(n int) {
	s.t.Helper()
	s.eventually(fmt.Sprint(n, " children are left"),
		func() bool { return s.rt.Isolates().Loaded == n })
}

func (s site) wantLines(text string, n int) {
	s.t.Helper()
	if got := strings.Count(s.world.Log(), text); got != n {
		s.t.Errorf("%q was logged %d times, want %d", text, got, n)
	}
}

func TestLoadedCodeIsCalled(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`const worker = env.LOADER.load(counter)
		return [await use(worker), await use(worker), await use(env.LOADER.load(counter))]`,
		"[1,2,1]")
	s.is(`const worker = env.LOADER.load(code("return Response.json([arg.url, ctx.props, env])",
			{ env: { a: 1 } }))
		return (await worker.getEntrypoint(null, { props: { b: 2 } }).fetch("http://l/")).json()`,
		`["http://l/",{"b":2},{"a":1}]`)
	s.is(`return use(env.LOADER.load(code("return arg(1)")), n => n + 1)`, "2")
	s.is(`return use(env.LOADER.load(code("eval('1')")))`, "EvalError: Code generation...")
	s.is(`return use(env.LOADER.load(code("}")))`,
		"Error: Failed to start Worker:\nUncaught SyntaxError...")
	s.is(`return use(env.LOADER.load({ ...counter, mainModule: "a.js" }))`,
		"Error: Failed to start Worker:\nUncaught Error: No such module: a.js")
	s.is(`return use(env.LOADER.load(code("await new Promise(() => {})")))`,
		"Error: The Workers runtime canceled...")
}

func TestLoadersRefuseByName(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`env.LOADER.load({ ...counter, mainModule: "main.py" })`, "Error: Python is not supp...")
	s.is(`env.LOADER.load({ ...counter, modules: { a: { wasm: new Uint8Array() } } })`,
		"Error: WebAssembly in loaded code is not supported...")
	s.is(`env.LOADER.load(code("x".repeat(16 << 20)))`, "Error: Dynamic Worker code size...")
	for _, stub := range []string{"env.LOADER.load(counter)",
		"env.LOADER.load(counter).getEntrypoint()"} {
		s.is("return (await inside(`return ctx.storage.put('k', "+stub+
			").catch(e => Response.json(e.message))`)).json()",
			`"Storing or cloning a stub is not...`)
	}

	s.program = newHostProgram("test", "2")
	s.program.Compat.Flags = []string{"experimental"}
	s.is(`env.LOADER.load({ ...counter, allowExperimental: true,
		streamingTails: [ctx.exports.Service] })`, "Error: streamingTails is not supported...")
}

func TestAnIDBelongsToOneBindingAndVersion(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	const get = `return use(env.LOADER.get("a", () => counter))`
	s.is(get, "1")
	s.is(`return use(env.LOADER.get("a", () => { throw new Error("asked again") }))`, "2")
	s.is(`return use(env.OTHER.get("a", () => counter))`, "1")

	next := newHostProgram("test", "2")
	s.rt.Keep([]*program.Program{s.program, next})
	s.program = next
	s.is(get, "1")
	s.awaitChildren(3)
	s.rt.Keep([]*program.Program{next})
	s.awaitChildren(1)
	s.is(get, "2")
}

func TestAFailedIDCanBeLoadedAgain(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`return use(env.LOADER.get("a", () => { throw new RangeError("no") }))`, "RangeError: no")
	s.is(`return use(env.LOADER.get("a", () => code("}")))`, "Error: Failed to start...")

	// The object ends while its callback waits, and so does a call of the request.
	s.is("await inside(`env.LOADER.get('a', () => new Promise(f => this.never = f));"+
		"return new Response()`)"+`
		const call = use(env.LOADER.get("a", () => counter)).catch(e => e.message)
		await inside("ctx.abort()").catch(() => {})
		return call`,
		`"The request which initiated this dynamic worker load has already completed."`)

	// A request that does not use its stub still supplies the code.
	s.is(`env.LOADER.get("a", () => scheduler.wait(20).then(() => counter)); return 0`, "0")
	s.is(`return use(env.LOADER.get("a", () => { throw new Error("asked again") }))`, "1")
}

func TestTheCodeOfAnIDWaitsForTheWritesOfItsObject(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.want(`return inside("return new Response()")`, "")
	s.world.Hold()
	s.is(`ctx.waitUntil(inside("ctx.storage.put('k', 1);" +
		"await use(env.LOADER.get('a', () => (console.log('asked'), counter)));" +
		"return new Response()"))
		return 0`, "0")
	s.eventually("it is asked", func() bool { return strings.Contains(s.world.Log(), "asked") })
	s.is(`ctx.waitUntil(use(env.LOADER.get("a", () => {})).then(() => shared.used = true))
		return scheduler.wait(200).then(() => 0)`, "0")
	if n := s.rt.Isolates().Loads; n != 0 {
		t.Errorf("%d children were started before the write was durable", n)
	}
	s.world.Release()
	s.is(`await until(() => shared.used); return 0`, "0")
}

func TestLoadedFaultsFailOnlyTheirCalls(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{Memory: 32 << 20})
	s.is(`shared.kept = 1; return use(env.LOADER.get("healthy", () => counter))`, "1")

	const faulty = `env.LOADER.get("faulty", () => code(
		"if (arg === 1) for (;;); for (const all = []; arg; ) all.push(new Uint8Array(1 << 20));" +
		"return ++count"))`
	for range 2 {
		s.is(`return `+faulty+`.getEntrypoint(null, { limits: { cpuMs: 50 } }).run(1)`,
			"Error: Worker exceeded CPU time limit.")
		s.is(`return use(`+faulty+`)`, "1")
		s.is(`return use(`+faulty+`, 2)`, "Error: Worker exceeded memory limit.")
	}
	s.is(`const worker = env.LOADER.load(code("throw new Error()"))
		return worker.getEntrypoint().fetch("http://l/").catch(() => 0)`, "0")
	s.is(`return use(env.LOADER.load(code("try { process.chdir('/') } catch {} return 0")))`, "0")
	s.is(`return [shared.kept, await use(env.LOADER.get("healthy", () => counter))]`, "[1,2]")

	status := s.rt.Isolates()
	unloadable, breaking := s.rt.Faults(s.program)
	if unloadable || breaking || s.rt.Broken() > 0 ||
		status.Open != 1 || len(status.Unsupported) > 0 || status.LoadsFailed != 4 {
		t.Errorf("unloadable %v, breaking %v, broken %d, %+v", unloadable, breaking, s.rt.Broken(),
			status)
	}
	for _, row := range s.rt.Traffic().Totals() {
		if row.Worker != "test" || row.Counts.Errors > 0 {
			t.Errorf("loaded code is counted: %+v", row)
		}
	}
	s.wantLines("level=ERROR", 0)
}

func TestCPULimitIsForAWholeCall(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`return use(env.LOADER.load(code(
		"for (;;) { for (let i = 0; i < 2e4; i++); await scheduler.wait(0) }",
		{ limits: { cpuMs: 100 } })))`, "Error: Worker exceeded CPU time limit.")
	s.is(`return use(env.LOADER.load(code(
		"if (arg) for (let i = 0; i < 2e4; i++); else for (;;) await ctx.exports.default.run(true)",
		{ limits: { cpuMs: 100 } })))`, "Error: Worker exceeded CPU time limit.")
	s.is(`return use(env.LOADER.load(code("await scheduler.wait(1500); return 1",
		{ limits: { cpuMs: 1000 } })))`, "1")
}

func TestTheLowerLimitOfSubrequestsApplies(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`const worker = env.LOADER.load(code(
			"let n = 0; try { for (; n < 9; n++) await env.s.props() } catch {} return n",
			{ env: { s: ctx.exports.Service({}) }, limits: { subRequests: 3 } }))
		return Promise.all([undefined, 5, 2, 0].map(subRequests =>
			worker.getEntrypoint(null, { limits: { subRequests } }).run()))`, "[3,3,2,0]")
}

func TestAMisspeltLimitIsRefused(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	for wrong, right := range map[string]string{"cpu_ms": "cpuMs", "CPUMS": "cpuMs",
		"subrequests": "subRequests", "sub_requests": "subRequests"} {
		limits := "{ limits: { " + wrong + ": 5 } }"
		want := "TypeError: cannot set the limit " + wrong + ": a loader has no such limit; " +
			"write " + right
		s.is(`env.LOADER.load(code("", `+limits+`))`, want)
		s.is(`env.LOADER.load(counter).getEntrypoint(null, `+limits+`)`, want)
	}

	for _, limits := range []string{"{ memory: 1, cpuMs: 9000, cpu_ms: undefined }", "null"} {
		s.is(`return use(env.LOADER.load({ ...counter, limits: `+limits+` }))`, "1")
	}
}

func TestALoadedLeakStopsBeforeTheHost(t *testing.T) {
	skipIfInstrumented(t, "an empty child takes 37 MiB of the 48 that loaded code may have")
	t.Parallel()
	s := newLoaderSite(t, js.Config{Budget: 96 << 20})
	s.is(`return use(env.LOADER.load(code("globalThis.all = [];" +
		"for (let i = 0; i < arg; i++) all.push(new Uint8Array(1 << 20)); return 0")), 20)`, "0")
	s.is(`return use(env.LOADER.load(code("globalThis.all = [];" +
		"for (let i = 0; i < arg; i++) all.push(new Uint8Array(1 << 20)); return 0")), 110)`,
		"Error: cannot give the loaded Worker more memory: its half of --workers-budget...")
	if s.rt.Memory().Refused == 0 {
		t.Error("doctor does not learn that the budget was used up")
	}
}

func TestLoadedCodeLeavesHalfOfTheBudget(t *testing.T) {
	skipIfInstrumented(t, "each child takes 90 MiB, so two exceed half of the budget")
	t.Parallel()
	s := newLoaderSite(t, js.Config{Budget: 320 << 20})
	const hog = `const hog = (id, waits) => use(env.LOADER.get(id, () => code(
			"globalThis.kept = new Uint8Array(50 << 20).fill(1); if (arg) await env.s.wait()",
			{ env: { s: ctx.exports.Service({}) } })), waits)
		`
	s.is(hog+`for (const id of "abcd") await hog(id); return 0`, "0") // idle ones make way

	s.is(hog+`shared.waiting = 0; shared.gate = new Promise(f => shared.open = f)
		ctx.waitUntil(Promise.all([hog("e", true), hog("f", true)]))
		await until(() => shared.waiting === 2)
		return hog("g").finally(shared.open)`,
		"Error: cannot give the loaded Worker more memory...")
}

func TestLoadedLinesAppearUnderTheirHost(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`return use(env.LOADER.load(code("console.log('key', arg); return 0")), env.KEY)`, "0")
	s.wantLines(`msg="[loaded code] key [secret KEY]" worker=test`+"\n", 1)

	s.is(`return use(env.LOADER.load(code("Promise.reject(new Error('lost')); return 0")))`, "0")
	s.wantLines(`[loaded code] Uncaught (in promise) Error: lost`, 1)
	s.wantLines(`main.js:4:`, 1)

	s.is(`return use(env.LOADER.load(code("return env.s.fail().catch(e => e.message)",
		{ env: { s: ctx.exports.Service({}) } })))`, `"[secret KEY]"`)
	s.wantLines("host-secret", 0)

	s.is(`const worker = env.LOADER.load(code(
			"for (let i = 0; i < arg; i++) console.log(arg === 1 ? 'later' : 'flood'.padEnd(896))"))
		await use(worker, 1000); await use(worker, 1); return 0`, "0")
	s.wantLines("flood", 256)
	s.wantLines("further lines are dropped", 1)
	s.wantLines("later", 1)
}

func TestTailsLearnOfExceededLimits(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`shared.events = []
		const worker = env.LOADER.load(code("console.log(1, [2]); for (;;);",
			{ tails: [ctx.exports.Service({})], limits: { cpuMs: 200 } }))
		await worker.getEntrypoint().fetch("http://l/", { headers: { Cookie: "a" } })
			.catch(() => {})
		await until(() => shared.events.length > 0)
		return shared.events.map(e => [e.outcome, e.event.request.headers, e.logs[0].message])`,
		`[["exceededCpu",{"cookie":"REDACTED"},[1,[2]]]]`)
}

func TestAKeptStubKeepsWorking(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`shared.entrypoint = env.LOADER.load(counter).getEntrypoint()
		return shared.entrypoint.run()`, "1")
	s.awaitChildren(0)
	s.is(`return shared.entrypoint.run()`, "1")
	s.is(`return shared.entrypoint.run()`, "2")

	const inObject = "return (await inside(`return Response.json(" +
		"await use(this.worker ??= env.LOADER.load(counter)))`)).json()"
	s.is(inObject, "1")
	s.is(inObject, "2")
}

func TestAnObjectsChildGoesWithItsStub(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.want(`return inside("return Response.json(await use(env.LOADER.load(counter)))")`, "1")
	if js.OnV8 { // which frees the stub only when the runtime asks for a collection
		s.awaitChildren(0)
	} else if n := s.rt.Isolates().Loaded; n != 0 {
		t.Errorf("%d children are left", n)
	}
}

// occupy has four calls wait in children of their own until shared.open is called.
const occupy = `shared.waiting = 0; shared.gate = new Promise(f => shared.open = f)
	shared.calls = Array.from({ length: 4 }, () => use(env.LOADER.load(
		code("await env.s.wait()", { env: { s: ctx.exports.Service({}) } }))))
	ctx.waitUntil(Promise.all(shared.calls))
	await until(() => shared.waiting === 4)
	`

func TestChildrenAreBounded(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{Budget: 1 << 30})
	s.rt.LimitLoaded(8)
	other := site{t, s.rt, newHostProgram("other", "1"), s.world}
	s.rt.Keep([]*program.Program{s.program, other.program})

	other.is(`return use(env.LOADER.get("a", () => counter))`, "1")
	s.is(`for (let i = 0; i < 6; i++) await use(env.LOADER.get(i, () => counter)); return 0`, "0")
	s.awaitChildren(5)
	other.is(`return use(env.LOADER.get("a", () => counter))`, "2")
	s.is(`return [await use(env.LOADER.get(5, () => {})), await use(env.LOADER.get(0, () => {}))]`,
		"[2,1]")

	s.is(occupy+`let isEarly = false
		const fifth = use(env.LOADER.load(counter)).finally(() => isEarly = true)
		await scheduler.wait(200)
		shared.open()
		return [isEarly, await fifth]`, "[false,1]")
}

func TestALoadIsRefusedIfNoChildLeaves(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	s := newLoaderSite(t, js.Config{Budget: 1 << 30})
	s.rt.LimitLoaded(8)
	s.is(occupy+`return use(env.LOADER.load(counter)).catch(e => [e.overloaded, e.message])
		.finally(shared.open)`, `[true,"cannot start the loaded Worker: too many...`)
	if n := s.rt.Isolates().LoadsRefused; n != 1 {
		t.Errorf("%d loads were counted as refused", n)
	}
}

func TestCachedCodeIsBounded(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{Budget: 256 << 20})
	s.is(`shared.asked = 0
		shared.get = (id) => env.LOADER.get(id, () => (shared.asked++, counter))
		for (let i = 0; i < 1000; i++) shared.get(i)
		return 0`, "0")
	s.is(`await use(shared.get(999)); await use(shared.get(0)); return shared.asked`, "1001")
}

func TestALoadedLoopDelaysNoStop(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	done := make(chan string)
	go func() {
		done <- s.get(runs(`await use(env.LOADER.load(code("console.log('spins'); for (;;);")))`))
	}()
	s.eventually("it spins", func() bool { return strings.Contains(s.world.Log(), "spins") })

	s.rt.Keep(nil)
	s.rt.Close()
	if got := <-done; !strings.Contains(got, "the process is stopping") {
		t.Errorf("got %s", got)
	}
	s.eventually("all has ended", func() bool {
		bytes := s.rt.Memory().Bytes
		return s.rt.Requests()+s.rt.Isolates().Loaded+bytes["programs"]+bytes["calls"] == 0
	})
}

func TestTheTopLevelOfLoadedCodeIsLimited(t *testing.T) {
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	start := func(top string) string {
		return fmt.Sprintf(`return use(env.LOADER.load({ ...counter, limits: { cpuMs: 50 },
			modules: { "main.js": %q + counter.modules["main.js"] } }))`, top)
	}
	const exceeded = "Error: Failed to start Worker:\nScript startup exceeded CPU time limit."
	const slow = "for (let i = 0; i < 4e6; i++);"

	s.rt.LimitStartup(time.Hour, time.Hour)
	s.is(start(slow), "1") // cpuMs does not apply
	s.rt.LimitStartup(time.Millisecond, time.Hour)
	s.is(start(slow), exceeded)

	s.rt.LimitStartup(time.Hour, 0) // as on a machine that is very busy
	s.is(start(""), "1")
	s.is(start("for (;;);"), exceeded)
}

func TestLoadedCodeGetsNoAdviceThatCannotHelp(t *testing.T) {
	skipIfInstrumented(t, "the child exceeds its memory limit before its stack overflows")
	t.Parallel()
	s := newLoaderSite(t, js.Config{})
	s.is(`return use(env.LOADER.load(code(
		"const f = () => f() + 1; try { f() } catch (e) { return e.message }")))`,
		`"stack overflow"`)
}
