package js_test

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// fanOut makes n calls at once, and returns their different outcomes.
const fanOut = `const sleep = (ms) => new Promise((r) => setTimeout(r, ms))
const fanOut = async (n, call) => [...new Set(await Promise.all(Array.from({ length: n }, (_, i) =>
  call(env.Pad.getByName("s" + i), i)
    .then(() => "ok", (e) => e.overloaded ? "refused" : e.message))))]
  .sort().join()
`

// withBudget also checks that no charge is left in the end.
func withBudget(t *testing.T, mib int, test func(pad)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.NewWith(t, js.Config{Budget: mib << 20, Isolates: 1},
			jstest.NewProgram(scratchpad)), t}
		test(p)
		synctest.Wait()
		if n := p.Runtime.Memory().Bytes["calls"]; n != 0 {
			t.Errorf("calls still hold %d bytes", n)
		}
	})
}

func TestFanOutOfOneDocumentWaitsForRoom(t *testing.T) {
	slowtest.Only(t)
	withBudget(t, 32, func(p pad) {
		p.want(fanOut+`const doc = new Uint8Array(1e6)
			return fanOut(40, (s) => s.run("await new Promise((r) => setTimeout(r, 50))", doc))`,
			`"ok"`)
	})
}

func TestFanOutBeyondTheBudgetIsRefused(t *testing.T) {
	slowtest.Only(t)
	const send = `(s, i) => s.version(new Uint8Array(1e6).fill(i))`
	for name, c := range map[string]struct {
		mib        int
		body, want string
	}{
		"at once":       {32, `return fanOut(60, ` + send + `)`, `"ok,refused"`},
		"raised budget": {256, `return fanOut(60, ` + send + `)`, `"ok"`},
		"less at once": {32, `let all = ""; for (let i = 0; i < 12; i++) all += await fanOut(5, ` +
			send + `); return all`, `"` + strings.Repeat("ok", 12) + `"`},
		"no replies": {32, `const doc = new Uint8Array(1e6)
			return fanOut(60, (s) => s.run("await new Promise((r) => setTimeout(r, 20000))", doc))`,
			`"ok,refused"`},
		// The section keeps the results from their steps.
		"results": {32, `const all = fanOut(60, (s) => s.run("return new Uint8Array(1e6)"))
			await ctx.blockConcurrencyWhile(() => sleep(1000)); return all`, `"ok,refused"`},
	} {
		t.Run(name, func(t *testing.T) {
			withBudget(t, c.mib, func(p pad) {
				p.want(fanOut+c.body, c.want)
				if m := p.Runtime.Memory(); m.Refusing != strings.Contains(c.want, "refused") {
					p.t.Errorf("%+v", m)
				}
			})
		})
	}
}

func TestArgumentWithoutRoomDoesNotRun(t *testing.T) {
	slowtest.Only(t)
	withBudget(t, 16, func(p pad) {
		err := p.Ref("Pad/a").Call(p.t.Context(), "note", make([]byte, 16<<20), nil)
		if e, ok := errors.AsType[*actor.Error](err); !ok || !e.Overloaded ||
			e.Outcome != actor.DidNotRun {
			p.t.Errorf("%#v", err)
		}
		p.want(`return this.notes.length`, "0")
	})
}

func TestResetReleasesCallsAndResults(t *testing.T) {
	withBudget(t, 32, func(p pad) {
		p.want(fanOut+`fanOut(3, (s) => s.run("return new Uint8Array(1e4)"))
			await ctx.blockConcurrencyWhile(async () => {
			  await sleep(10)
			  fanOut(3, (s) => s.version(new Uint8Array(1e4)))
			  ctx.abort("enough")
			})`, "error enough")
	})
}

func TestQueuedCallsKeepTheirOrderAndOutliveTheirCaller(t *testing.T) {
	slowtest.Only(t)
	withBudget(t, 512, func(p pad) {
		p.want(fanOut+`const b = env.Pad.getByName("b")
			b.run("await ctx.blockConcurrencyWhile(() => new Promise((r) => setTimeout(r, 1000)))")
			storage.kv.put("sent", true)
			for (let i = 0; i < 6000; i++) b.note(i, new Uint8Array(i % 60 ? 0 : 1e6))
			await sleep(10)
			ctx.abort("enough")`, "error enough")
		p.want(fanOut+`await sleep(5000)
			return env.Pad.getByName("b")
			  .run("return this.notes.filter((n, i) => n === i).length")`,
			"6000")
	})
}

func TestLargeCallsMayWaitForLaterOnes(t *testing.T) {
	slowtest.Only(t)
	withBudget(t, 512, func(p pad) {
		p.want(fanOut+`const doc = new Uint8Array(1e6)
			return fanOut(40, () => env.Pad.getByName("b").run("await new Promise((r) => " +
			  "this.notes.push(r) === 40 && this.notes.forEach((open) => open()))", doc))`, `"ok"`)
	})
}

func TestWideFanOutIsPacedOnlyByLargeReplies(t *testing.T) {
	slowtest.Only(t)
	withBudget(t, 1024, func(p pad) {
		// Each result is the most calls that the callee has had at once.
		const most = `const b = env.Pad.getByName("b" + Date.now())
			await fanOut(200, () => b.run(
			  "this.most = Math.max(this.most ?? 0, this.notes.push(0));" +
			  "await new Promise((r) => setTimeout(r, " + ms + ")); this.notes.pop();" +
			  "return new Uint8Array(" + size + ")"))
			return b.run("return this.most")`
		p.want(fanOut+"const ms = 10, size = 6e5;"+most, "64")
		p.want(fanOut+"const ms = 10, size = 1;"+most+".then((n) => n >= 136)", "true")
		p.want(fanOut+"const ms = 1000, size = 1;"+most, "200")
	})
}

// nestedCalls is not deep enough for the engine to report it.
const nestedCalls = `const f = (n) => n && 1 + f(n - 1); f(90)`

func TestWaitingEventsKeepNoDeepStacks(t *testing.T) {
	slowtest.Only(t)
	checkStacks(t, 40, func(int) string { return "a" },
		`const f = () => 1 + f(); try { f() } catch {}`)
}

func TestManyWaitingEventsOfOneObjectKeepSmallStacks(t *testing.T) {
	slowtest.Only(t)
	checkStacks(t, 800, func(int) string { return "a" }, nestedCalls)
}

func TestManyWaitingObjectsKeepSmallStacksAfterTheirStreaks(t *testing.T) {
	slowtest.Only(t)
	checkStacks(t, 800, strconv.Itoa,
		`for (let i = 0; i < 20; i++) await new Promise((r) => setTimeout(r, 0));`+nestedCalls)
}

// checkStacks begins events one after another, which run some code and then wait.
func checkStacks(t *testing.T, events int, key func(event int) string, code string) {
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.New(t, scratchpad), t}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var calls []*actor.Pending
		for i := range events {
			calls = append(calls, p.Ref("Pad/"+key(i)).Start(t.Context(), "run", code+`
				storage.kv.put("n", 1); await new Promise((r) => setTimeout(r, 1000))`))
			synctest.Wait()
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		if n := int(after.StackInuse) - int(before.StackInuse); n > 20<<20 {
			t.Errorf("the stacks have grown by %d MiB", n>>20)
		}
		for _, c := range calls {
			if err := c.Wait(t.Context(), nil); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestProgramIsChargedUntilItsVersionEnds(t *testing.T) {
	rt := js.New(js.Config{})
	defer rt.Close()
	_, err := rt.Load(t.Context(), jstest.NewProgram("export default {}"))
	loaded := rt.Memory().Bytes["programs"]
	rt.Keep(nil)
	if left := rt.Memory().Bytes["programs"]; err != nil || loaded == 0 || left != 0 {
		t.Errorf("%v; %d bytes, and then %d", err, loaded, left)
	}
}
