package js_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// update deploys the scratchpad with a version, and a delay.
func (p pad) update(version string, delay time.Duration) {
	p.Source.Update.Store(&program.Update{Delay: delay})
	deploy(p.World, strings.Replace(scratchpad, "VERSION", version, 1))
}

// wantVersion checks which code answers, and that it does so within a time.
func (p pad) wantVersion(version string, within time.Duration) {
	p.t.Helper()
	began := time.Now()
	p.want(`return this.version()`, `"`+version+`"`)
	if time.Since(began) > within {
		p.t.Errorf("the call has waited %v", time.Since(began))
	}
}

func (p pad) wantProgress(older int, remedy program.Remedy) {
	p.t.Helper()
	synctest.Wait()
	want := program.Progress{Older: older}
	if remedy != "" {
		want.CutOff = map[program.Remedy]uint64{remedy: 1}
		if log := p.Log(); !strings.Contains(log, "in=Pad/a") ||
			!strings.Contains(log, fmt.Sprintf("advice=%q", remedy.Advise())) {
			p.t.Errorf("the log lacks the advice: %s", log)
		}
	}
	if got := p.Runtime.Progress()["test"]; fmt.Sprint(got) != fmt.Sprint(want) {
		p.t.Errorf("progress: %v, want %v", got, want)
	}
}

// minuteOfWork has ways to write "done" after a minute.
var minuteOfWork = map[string]string{
	"call":      `await scheduler.wait(60_000); storage.put("done", 1)`,
	"waitUntil": `ctx.waitUntil(scheduler.wait(60_000).then(() => storage.put("done", 1)))`,
	"timeout":   `setTimeout(() => storage.put("done", 1), 60_000)`,
	"loop": `(async () => { for (let i = 0; i < 120; i++) await scheduler.wait(500)
		storage.put("done", 1) })()`,
	"operation": `env.Pad.getByName("a").run("await scheduler.wait(60_000)")
		.then(() => storage.put("done", 1))`,
	"interval": `let n = 0; const t = setInterval(() => {
		if (++n === 60) { clearInterval(t); storage.put("done", 1) } }, 1000)`,
}

const isDone = `return storage.kv.get("done") ?? 0`

func TestADeferredUpdateWaitsForAllWork(t *testing.T) {
	for name, body := range minuteOfWork {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				call := p.start(body)
				p.update("2", 5*time.Minute)
				for range 55 {
					time.Sleep(time.Second)
					p.wantVersion("VERSION", 0)
				}
				p.wantProgress(1, "")
				time.Sleep(5*time.Second + time.Millisecond)
				p.wantProgress(0, "")
				p.wantVersion("2", 0)
				p.want(isDone, "1")
				if call.Wait(p.t.Context(), nil) != nil {
					p.t.Error("the call has failed")
				}
			})
		})
	}
}

func TestProgressCountsObjectsOfAVersionThatIsKept(t *testing.T) {
	withPad(t, func(p pad) {
		p.update("1", time.Hour)
		call := p.start(minuteOfWork["call"])
		p.wantProgress(0, "")

		old, next := p.Source.Program.Load(), jstest.NewProgram(scratchpad)
		p.Source.Program.Store(next) // before Keep
		p.wantProgress(1, "")

		p.Source.Program.Store(old)
		p.Source.Rollout.Store("a", next)
		p.Runtime.Keep([]*program.Program{old, next})
		p.wantProgress(1, "")
		if err := call.Wait(p.t.Context(), nil); err != nil {
			p.t.Error(err)
		}
	})
}

func TestCutOffWorkNamesItsRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		delays []time.Duration // of deployments, 10 s apart
		remedy program.Remedy
	}{
		"immediate":               {[]time.Duration{0}, program.RemedyStrategy},
		"too short":               {[]time.Duration{9 * time.Second}, program.RemedyDelay},
		"deferred, then a secret": {[]time.Duration{time.Hour, 0}, program.RemedyStrategy},
		"deferred twice":          {[]time.Duration{15 * time.Second, time.Hour}, program.RemedyDelay},
		"hurried":                 {[]time.Duration{time.Hour, 5 * time.Second}, program.RemedyDelay},
	} {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				p.start(minuteOfWork["timeout"])
				for i, delay := range c.delays {
					p.update(fmt.Sprint(i), delay)
					time.Sleep(10 * time.Second)
				}
				p.wantProgress(0, c.remedy)
				p.wantVersion(fmt.Sprint(len(c.delays)-1), 0)
			})
		})
	}
}

// overlap starts a call every tenth of its length, for a time, and returns the versions in order.
func (p pad) overlap(body string, length, total time.Duration) string {
	var calls sync.WaitGroup
	versions := make([]string, total/(length/10))
	for i := range versions {
		calls.Go(func() { versions[i] = p.Call("Pad/a", "run", body+"; return this.version()") })
		time.Sleep(length / 10)
	}
	calls.Wait()
	return strings.Join(slices.Compact(versions), " ")
}

func TestShortOverlappingCallsDoNotDeferAnUpdate(t *testing.T) {
	slowtest.Only(t)
	for _, length := range []time.Duration{50 * time.Millisecond, time.Second, 3 * time.Second} {
		wait := fmt.Sprintf("scheduler.wait(%d)", length.Milliseconds())
		for name, body := range map[string]string{
			"calls":     "await " + wait,
			"waitUntil": "ctx.waitUntil(" + wait + ")",
			"calls with a timeout": "const t = setTimeout(() => {}, 30_000); await " + wait +
				"; clearTimeout(t)",
		} {
			t.Run(fmt.Sprint(name, " of ", length), func(t *testing.T) {
				withPad(t, func(p pad) {
					time.AfterFunc(2*length+1, func() { p.update("2", time.Hour) })
					if got := p.overlap(body, length, 5*length); got != `"VERSION" "2"` {
						p.t.Error(got)
					}
					p.wantProgress(0, "")
				})
			})
		}
	}
}

// Each short call ends only through a later one, so it is of no use to let that wait.
func TestADeferredUpdateDoesNotThrottleCallsThatWaitForEachOther(t *testing.T) {
	withPad(t, func(p pad) {
		const take = `await new Promise((give) => (this.takers ??= []).push(give))`
		for range 3 {
			p.start(take)
		}
		p.update("2", time.Hour)
		jobs, slowest := 0, time.Duration(0)
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); jobs++ {
			began := time.Now()
			p.want(`this.takers.shift()(); return 1`, "1")
			p.start(take)
			slowest = max(slowest, time.Since(began))
			time.Sleep(100 * time.Millisecond)
		}
		if jobs < 240 || slowest > time.Second {
			p.t.Errorf("%d of 300 jobs were done, and one has waited %v", jobs, slowest)
		}
		p.want(`for (const give of this.takers) give(); return 1`, "1")
		p.wantProgress(0, "")
		p.wantVersion("2", 0)
	})
}

func TestShortCallsFinishAtTheEndOfTheDelay(t *testing.T) {
	withPad(t, func(p pad) {
		p.start(`setInterval(() => {}, 1000)`)
		p.update("2", 10*time.Second)
		got := p.overlap(`await scheduler.wait(3000)`, 3*time.Second, 20*time.Second)
		if got != `"VERSION" "2"` {
			p.t.Error(got)
		}
		p.wantProgress(0, program.RemedyNone)
	})
}

func TestAStreamOfTheWorkerLastsAsLongAsTheDelay(t *testing.T) {
	withSite(t, func(s site) {
		stream := s.readInBackground(`setInterval(() => {}, 1e6); return new Response(new ReadableStream())`)
		s.world.Source.Update.Store(&program.Update{Delay: 20 * time.Minute})
		deploy(s.world, siteCode)
		if began, text := time.Now(), <-stream; time.Since(began) != 20*time.Minute {
			s.t.Errorf("after %v: %s", time.Since(began), text)
		}
	})
}

func TestTimersGiveWayUnderPressure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{Memory: 8 << 20, Budget: 24 << 20, Isolates: 1},
			jstest.NewProgram(scratchpad))
		const keep = `this.data = new Uint8Array(500_000).fill(1); `
		w.Call("Pad/saves", "run", keep+`ctx.waitUntil(scheduler.wait(600_000))`)
		fill := func(prefix string) (refusal string) {
			for i := 0; i < 100 && !strings.HasPrefix(refusal, "error"); i++ {
				refusal = w.Call(fmt.Sprint(prefix, i), "run", keep+`setTimeout(() => {}, 3_600_000)`)
			}
			return refusal
		}
		if refusal := fill("Pad/"); !strings.Contains(refusal, "objects with pending timers") {
			t.Fatal(refusal)
		}
		time.Sleep(70 * time.Second)
		w.Call("Pad/1", "version", nil)
		for i := range 20 {
			if got := w.Call(fmt.Sprint("Pad/new", i), "run", keep+"setTimeout(() => {}, 3_600_000)"); got != "null" {
				t.Fatal(got)
			}
		}
		for object, want := range map[string]string{"Pad/saves": "true", "Pad/1": "true", "Pad/0": "false"} {
			if got := w.Call(object, "run", `return "data" in this`); got != want {
				t.Errorf("%s has its variables: %s", object, got)
			}
		}
		if w.Runtime.Progress()["test"].CutOff[program.RemedyBudget] == 0 ||
			!strings.Contains(w.Log(), "only timers") {
			t.Error("the evictions are not reported")
		}
	})
}
