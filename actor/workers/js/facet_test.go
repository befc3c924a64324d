package js_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The conformance project "facets" compares the API with workerd. These tests have what it cannot
// reach: deployments, handovers, evictions, failed commits and limits.

// facetOf returns an expression for the stub of a facet of the scratchpad.
func facetOf(name string) string {
	return `ctx.facets.get(` + name + `, () => ({ class: ctx.exports.Pad }))`
}

var facetF = facetOf(`"f"`)

// inFacet returns a body that runs another in the facet f.
func inFacet(body string) string { return fmt.Sprintf(`return %s.run(%q)`, facetF, body) }

func TestFacetsKeepTheirDataWhenTheRootMoves(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(inFacet(`storage.sql.exec("CREATE TABLE t (x); INSERT INTO t VALUES (7)")`), "null")
		p.want(inFacet(inFacet(`return this.add(5)`)), "5")
		p.Move()
		p.want(inFacet(`return storage.sql.exec("SELECT x FROM t").one().x`), "7")
		p.want(inFacet(inFacet(`return this.add(1)`)), "6")
		p.want(`return [[...storage.kv.list()], [...await storage.list({ reverse: true })]]`,
			"[[],[]]")
	})
}

func TestAFacetRevealsNoWriteThatIsLost(t *testing.T) {
	const tell = `env.Pad.getByName("b").note(1)`
	for name, body := range map[string]string{
		"its reply":          fmt.Sprintf(`await %s.add(1); await %s`, facetF, tell),
		"its call":           inFacet(`storage.put("n", 1); await ` + tell),
		"its parent's write": `storage.put("n", 1); ` + inFacet(`await `+tell),
	} {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				p.want(inFacet(`return 1`), "1")
				p.FailCommit()
				p.want(body, "error ")
				p.want(`return env.Pad.getByName("b").run("return this.notes")`, "[]")
				p.want(`return [await this.add(0), await `+facetF+`.add(0)]`, "[0,0]")
			})
		})
	}
}

func TestCallsKeepTheirOrderWhileAFacetStarts(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`const stub = ctx.facets.get("f", async () => {
				await scheduler.wait(40_000)
				return { class: ctx.exports.Pad }
			})
			const calls = []
			for (let i = 0; i < 300; i++) calls.push(stub.note(i))
			await calls[0]
			for (let i = 300; i < 310; i++) calls.push(stub.note(i))
			await Promise.all(calls)
			return stub.run("return this.notes.filter((n, i) => n === i).length")`, "310")
	})
}

func TestAnUpdateWaitsForTheWorkOfFacets(t *testing.T) {
	for name, body := range minuteOfWork {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				call := p.start(inFacet(inFacet(body)))
				p.update("2", 5*time.Minute)
				time.Sleep(55 * time.Second)
				p.wantVersion("VERSION", 0)
				p.want(`return `+facetOf(`"new"`)+`.version()`, `"VERSION"`)
				p.wantProgress(1, "")

				time.Sleep(5*time.Second + time.Millisecond)
				p.wantProgress(0, "")
				p.want(`return `+facetF+`.version()`, `"2"`)
				p.want(inFacet(inFacet(isDone)), "1")
				if err := call.Wait(p.t.Context(), nil); err != nil {
					p.t.Error(err)
				}
			})
		})
	}
}

func TestAnImmediateUpdateReportsTheLostWorkOfAFacetOnce(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(inFacet(minuteOfWork["timeout"]), "null")
		p.update("2", 0)
		time.Sleep(2 * time.Minute)
		p.wantProgress(0, program.RemedyStrategy)
		p.want(inFacet(isDone), "0")
	})
}

func TestTheTimerOfAFacetKeepsItsRoot(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`this.note(1); `+inFacet(`setTimeout(() => storage.put("done", 1), 600_000)`),
			"null")
		time.Sleep(10*time.Minute + time.Second)
		p.want(`return this.notes`, "[1]")
		p.want(inFacet(isDone), "1")
	})
}

func TestFacetsEndWithTheirParent(t *testing.T) {
	for name, end := range map[string]string{
		"its reset":         `ctx.abort()`,
		"its facet's reset": inFacet(`ctx.abort()`),
		"abort":             `ctx.facets.abort("f", "why"); throw 1`,
	} {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				p.want(inFacet(inFacet(minuteOfWork["interval"])), "null")
				p.want(end, "error ")
				time.Sleep(2 * time.Minute)
				p.want(inFacet(inFacet(isDone)), "0")
				p.wantProgress(0, "")
			})
		})
	}
}

func TestOnlyAnUnaskedEndOfAFacetIsLoggedAsALoss(t *testing.T) {
	withPad(t, func(p pad) {
		for _, c := range []struct {
			end   string
			lines int
		}{
			{`ctx.facets.abort("f", "why")`, 0},
			{`ctx.facets.delete("f")`, 0},
			{`await ` + facetF + `.run("ctx.abort()").catch(() => {})`, 1},
		} {
			p.want(inFacet(minuteOfWork["waitUntil"]), "null")
			p.want(c.end, "null")
			if got := strings.Count(p.Log(), "unfinished work"); got != c.lines {
				p.t.Errorf("after %s, the log has %d losses, want %d", c.end, got, c.lines)
			}
		}
	})
}

func TestAHandoverLetsTheWorkOfAFacetFinish(t *testing.T) {
	withPadOnNodes(t, func(run func(string) string, c *nodetest.Cluster) {
		run(inFacet(`ctx.waitUntil(scheduler.wait(2000).then(() => this.add(1)))
			setTimeout(() => this.add(10), 3000)`))
		c.Move("Pad", "a")
		if got := run(inFacet(`return this.add(0)`)); got != "11" {
			t.Errorf("the sum is %s, want 11", got)
		}
	})
}

// withPadOnNodes runs the scratchpad on three nodes. run returns the result of a body on Pad/a.
func withPadOnNodes(t *testing.T, test func(run func(body string) string, c *nodetest.Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := new(jstest.Source)
		source.Program.Store(jstest.NewProgram(scratchpad))
		rt := js.New(js.Config{Source: source})
		t.Cleanup(rt.Close)
		c := nodetest.Start(t, 3, rt.Class())
		test(func(body string) string {
			var result any
			err := c.Client().Object("Pad", "a").Call(t.Context(), "run", body, &result)
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(result)
		}, c)
	})
}

func TestAParentUsesThousandsOfFacets(t *testing.T) {
	slowtest.Only(t)
	withPad(t, func(p pad) {
		p.want(`this.first = `+facetOf(`"first"`)+`; this.hot = `+facetOf(`"hot"`)+`
			await this.first.note(1)
			await this.first.add(1)
			await `+facetF+`.run("this.note(1); setTimeout(() => {}, 600_000)")
			for (let i = 0; i < 5000; i++) {
				await `+facetOf("i")+`.add(1)
				await this.hot.note(i)
			}`, "null")

		const count = `.run("return [this.notes.length, await this.add(0)]")`
		p.want(`return this.first`+count, "[0,1]")
		p.want(`return this.hot`+count, "[5000,0]")
		p.want(`return `+facetF+count, "[1,0]")
		p.want(`return `+facetOf("0")+count, "[0,1]")
	})
}

func TestIdleFacetsGiveWayToMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{Memory: 16 << 20, Budget: 16 << 20, Isolates: 1},
			jstest.NewProgram(scratchpad))
		p := pad{w, t}
		p.want(`this.note(1); `+inFacet(`this.note(1); setTimeout(() => {}, 600_000)`), "null")
		p.want(`this.first = `+facetOf(`"first"`)+`; await this.first.note(1)`, "null")

		for i := range 60 {
			time.Sleep(100 * time.Millisecond)
			body := fmt.Sprintf(`await %s.run("this.kept = new Uint8Array(512 << 10).fill(1)")`,
				facetOf(fmt.Sprint(i)))
			if got := w.Call(fmt.Sprint("Pad/", i%3), "run", body); got != "null" {
				t.Fatal(got)
			}
		}

		p.want(`return this.notes`, "[1]") // the timer of its facet has kept it
		p.want(inFacet(`return this.notes`), "[1]")
		p.want(`return this.first.run("return this.notes")`, "[]")
	})
}

func TestAFacetThatBreaksItsIsolateIsKeptApart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.NewWith(t, js.Config{Memory: 32 << 20}, jstest.NewProgram(scratchpad)), t}
		const leak = `for (const all = []; ;) all.push(new Array(1 << 17).fill(1))`
		p.want(inFacet(leak), "error memory limit") // as in workerd, they share an isolate

		p.want(fmt.Sprintf(`this.note(1)
			const stub = %s, text = (error) => /memory limit/.test(error.message)
			await stub.add(1)
			return [await stub.run(%q).catch(text), await stub.add(1).catch(text),
				await %[1]s.add(1)]`,
			facetF, leak), "[true,true,2]")
		p.want(`return this.notes`, "[1]")
	})
}

func TestFacetsWaitForTheUpgradeOfTheCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isUpgraded atomic.Bool
		check := func() error {
			if isUpgraded.Load() {
				return nil
			}
			return errors.New("a member is old")
		}
		p := pad{jstest.NewWith(t, js.Config{CheckUpgraded: check},
			jstest.NewProgram(scratchpad)), t}
		p.want(inFacet(`return 1`), "error cannot use ctx.facets yet: a member is old")
		p.want(`ctx.facets.delete("f")`, "error cannot use ctx.facets yet")
		isUpgraded.Store(true)
		p.want(inFacet(`return 1`), "1")
	})
}

func TestAFacetReachesNothingOfItsRoot(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`await storage.setAlarm(4e12); await this.add(1)`, "null")
		p.want(inFacet(`await storage.setAlarm(5e12)`), "error Facets currently cannot set alarms.")
		p.want(inFacet(`await storage.deleteAlarm(); await storage.deleteAll()
			return storage.getAlarm()`), "null")
		p.want(inFacet(`return storage.onNextSessionRestoreBookmark(
			await storage.getCurrentBookmark())`), "error ")
		p.want(`return [await storage.getAlarm() / 1e12, await this.add(0)]`, "[4,1]")
	})
}

func TestOnlyItsParentUsesTheStubOfAFacet(t *testing.T) {
	withPad(t, func(p pad) {
		const text = "error on behalf of a different Durable Object"
		p.want(`globalThis.unused = `+facetF+`; globalThis.used = `+facetF+`; await used.add(1)
			globalThis.facets = ctx.facets`, "null")
		p.want(inFacet(`return unused.add(1)`), text)
		p.want(inFacet(`return used.add(1)`), text)
		p.want(inFacet(`facets.delete("f")`), text)
		p.want(`return used.add(1)`, "2")
	})
}

func TestTheEndOfAFacetClosesItsSocket(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(inFacet(`this.constructor.prototype.fetch = function () {
			const [client, server] = Object.values(new WebSocketPair())
			server.accept()
			server.onmessage = async ({ data }) =>
				server.send(String(await this.add(data.byteLength)))
			server.binaryType = "arraybuffer"
			server.onclose = ({ code }) => this.note(code)
			return new Response(null, { status: 101, webSocket: client })
		}`), "null")
		open := `const { webSocket: ws } = await ` + facetF + `.fetch("http://f/",
				{ headers: { Upgrade: "websocket" } })
			const next = (type) => new Promise((resolve) => ws.addEventListener(type, resolve))
			ws.accept()
			ws.send(new Uint8Array(2))
			const { data } = await next("message")
			`
		p.want(open+`ws.close(4000); await next("close"); return data`, `"2"`)
		p.want(inFacet(`return this.notes`), "[4000]")
		p.want(open+`ctx.facets.abort("f", "why"); return [data, (await next("close")).code]`,
			`["4",1012]`)

		if log := p.Log(); strings.Contains(log, "Uncaught") {
			p.t.Error(log)
		}
	})
}

func TestEndedFacetsLeaveNothingInTheBudget(t *testing.T) {
	if js.OnV8 {
		t.Skip("V8 frees stubs only when it collects")
	}
	withPad(t, func(p pad) {
		p.want(`for (let i = 0; i < 50; i++) {
			const props = { text: "x".repeat(10_000) }
			await ctx.facets.get(i, () => ({ class: ctx.exports.Pad({ props }) })).add(1)
			await ctx.facets.get("bad", () => { throw props.text }).add(1).catch(() => {})
		}`, "null")
		charged := func() int {
			synctest.Wait()
			p.Runtime.Used() // collects the garbage
			return int(p.Runtime.Memory().Bytes["calls"])
		}
		if got := charged(); got < 500_000 {
			p.t.Errorf("the running facets are charged with %d bytes", got)
		}

		p.want(`for (let i = 0; i < 50; i++) ctx.facets.abort(i, "why")`, "null")
		if got := charged(); got != 0 {
			p.t.Errorf("%d bytes are still charged", got)
		}
	})
}
