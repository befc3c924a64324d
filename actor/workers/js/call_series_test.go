package js_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// appends declares functions that call Room/a with one stub. append(n, more) runs more, and then
// stores n. ends(calls) has a letter for each run of calls that have succeeded (s), failed (f), or
// failed behind another (b). stored() has the first and last number of each run of stored numbers.
const appends = `const stub = env.Room.getByName("a")
	const send = (code, to = stub) => to.fetch("http://room/",
		{ headers: { run: encodeURIComponent(code) } }).then((r) => r.text())
	const append = (n, more = "", to = stub) =>
		send(more + "; ctx.storage.kv.put('k" + n + "', " + n + "); return new Response()", to)
	const ends = async (calls) => (await Promise.allSettled(calls))
		.map(({ reason }) => !reason ? "s" : reason.message.includes("an earlier call") ? "b" : "f")
		.join("").replace(/(.)\1+/g, "$1")
	const stored = () => send("const all = new Set(new Map(ctx.storage.kv.list()).values());" +
		"return new Response([...all].filter((n) => !all.has(n - 1) || !all.has(n + 1))" +
		".sort((a, b) => a - b).join())")
	const from = (first, count) => Array.from({ length: count }, (_, i) => append(first + i))
	`

// inCaller returns code that runs body in the Worker, or in another object.
func inCaller(caller, body string) string {
	if caller == "Worker" {
		return body
	}
	return fmt.Sprintf(`return (await env.Room.getByName("caller").fetch("http://room/",
		{ headers: { run: encodeURIComponent(%q) } })).json()`,
		"return Response.json(await (async () => {"+body+"})())")
}

func withCallers(t *testing.T, test func(s site, c *nodetest.Cluster, is func(body, want string))) {
	for _, caller := range []string{"Worker", "object"} {
		t.Run(caller, func(t *testing.T) {
			withNodes(t, 3, func(s site, c *nodetest.Cluster) {
				for c.Owner("Room", "a") == c.Owner("Room", "caller") {
					c.Move("Room", "a")
				}
				test(s, c, func(body, want string) { s.is(inCaller(caller, appends+body), want) })
			})
		})
	}
}

func TestAResetFailsTheCallsBehindItOnItsStub(t *testing.T) {
	slowtest.Only(t)
	for name, reset := range map[string]string{
		"abort":   `ctx.abort()`,
		"section": `await ctx.blockConcurrencyWhile(() => { throw new Error() })`,
		"memory":  `for (const all = []; ; ) all.push(new Uint8Array(1 << 24))`,
	} {
		t.Run(name, func(t *testing.T) {
			withCallers(t, func(s site, _ *nodetest.Cluster, is func(body, want string)) {
				if name == "memory" && strings.HasSuffix(s.t.Name(), "object") {
					s.t.Skip("the caller shares the isolate")
				}
				// More calls than a stub has in flight. One that is made at the first error must
				// run.
				is(`const calls = [append(1), append(2, "`+reset+`"), ...from(3, 1100), stub.note(1)]
					const retry = calls[1].catch(() => append(2000))
					return [(await ends(calls)).replace(/[fb]+/, "f"), await retry, await stored()]`,
					`["sf","","1,2000"]`)
			})
		})
	}
}

func TestAFailureOfOneStubSparesTheOthers(t *testing.T) {
	slowtest.Only(t)
	withCallers(t, func(_ site, _ *nodetest.Cluster, is func(body, want string)) {
		is(`const other = env.Room.get(stub.id)
			return [await ends([append(1, "ctx.abort()"), append(2), append(3, "", other), append(5),
				append(4, "", other)]), await stored()]`, `["fbsbs","3,4"]`)
	})
}

func TestAnExceptionFailsNoOtherCall(t *testing.T) {
	slowtest.Only(t)
	withCallers(t, func(_ site, _ *nodetest.Cluster, is func(body, want string)) {
		is(`const relayed = "await env.Room.getByName('b')" +
				".fetch('http://b/', { headers: { run: 'ctx.abort()' } })"
			const first = append(1, relayed)
			await first.catch(() => {})
			return [await ends([first, append(2), append(3, "throw new Error()"), stub.missing(),
				append(4, "await ctx.blockConcurrencyWhile(() => scheduler.wait(9));" + relayed),
				...from(5, 1100)]), await stored()]`, `["fsfs","2,5,1104"]`)
	})
}

func TestNewCodeFailsTheCallsBehindOneThatItCutsOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c *nodetest.Cluster
		source := new(jstest.Source)
		source.Program.Store(jstest.NewProgram(siteCode))
		rt := js.New(js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			Objects: func(id actor.ID) actor.Ref { return c.Client().Object(id.Class, id.Key) }})
		t.Cleanup(rt.Close)
		c = nodetest.Start(t, 1, rt.Class())
		s := site{t: t, rt: rt, program: source.Program.Load()}
		next := jstest.NewProgram(siteCode + "\n")
		next.Version = "2"
		time.AfterFunc(time.Second, func() { source.Program.Store(next) })
		s.is(appends+`const slow = append(1, "await scheduler.wait(600_000)")
			await scheduler.wait(2000)
			return [await ends([slow, append(2), append(3, "", env.Room.get(stub.id)), append(4)]),
				await ends([append(7)]), await stored()]`, `["fbsb","s","3,7"]`)
	})
}

func TestAStubLeavesNoGapWhenTheOwnerChanges(t *testing.T) {
	slowtest.Only(t)
	const calls = 2500
	for name, change := range map[string]func(*nodetest.Cluster){
		"kill": func(c *nodetest.Cluster) { c.Kill(c.Owner("Room", "a")) },
		"cut":  func(c *nodetest.Cluster) { c.Cut(c.Owner("Room", "a")) },
		"move": func(c *nodetest.Cluster) { c.Move("Room", "a") },
	} {
		t.Run(name, func(t *testing.T) {
			withCallers(t, func(s site, c *nodetest.Cluster, is func(body, want string)) {
				for i := range c.Len() {
					c.SlowDisk(i, 40*time.Millisecond)
				}
				is(`await append(0)`, "...")
				changed := make(chan struct{})
				time.AfterFunc(100*time.Millisecond, func() { change(c); close(changed) })
				want := `["sfb",true]`
				if name == "move" {
					want = `["s",true]`
				}
				is(fmt.Sprintf(`const how = await ends(from(1, %d))
					return [how, /^0,\d+$/.test(await stored()) || await stored()]`, calls), want)
				<-changed
			})
		})
	}
}
