package js_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const (
	lowCPU = 100 * time.Millisecond

	largeWrites = `for (const k of "abcde") storage.kv.put(k, new Uint8Array(2e6));`
	// longQuery takes several times lowCPU, on either engine.
	longQuery = `SELECT sum(value) FROM generate_series(1, 1e7)`
	longWork  = `sql("` + longQuery + `");`
	countKeys = `return [...storage.kv.list()].length`
)

// withLowCPU runs a test on a version whose limit is lowCPU.
func withLowCPU(t *testing.T, test func(pad)) {
	if slowtest.Instrumented {
		t.Skip("the writes would use up the limit before they have made the event large")
	}

	synctest.Test(t, func(t *testing.T) {
		code := jstest.NewProgram(nightly)
		code.CPU = lowCPU
		test(pad{jstest.NewWith(t, js.Config{}, code), t})
	})
}

// deployVersion deploys the same code again, with a limit of CPU time.
func (p pad) deployVersion(version string, limit, delay time.Duration) {
	code := *p.Source.Program.Load()
	code.Version = version
	code.CPU = limit

	p.Source.Update.Store(&program.Update{Delay: delay})
	p.Source.Program.Store(&code)
	p.Runtime.Keep([]*program.Program{&code})
}

// callPatiently calls run with a deadline that outlasts all limits.
func (p pad) callPatiently(object, body string) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Hour)
	defer cancel()
	return p.Ref(object).Call(ctx, "run", body, nil)
}

// duringStep calls f within each step that reads the key "now". Time passes there if f sleeps.
func duringStep(f func()) (undo func()) {
	return js.WatchStorage(func(_, key string, _ bool) error {
		if key == "now" {
			f()
		}
		return nil
	})
}

func TestLargeEventOutlastsTheDefaultCPULimit(t *testing.T) {
	slowtest.Only(t)
	withLowCPU(t, func(p pad) {
		// The step has begun with lowCPU, which then stands for the default.
		defer duringStep(func() { p.Source.Program.Load().CPU = 0 })()

		p.want(longWork, "error CPU")
		p.want(`storage.kv.get("now");`+largeWrites+longWork, "null")
	})
}

func TestLoweredCPULimitEndsALoopThatWrites(t *testing.T) {
	withLowCPU(t, func(p pad) {
		p.want(largeWrites+`for (let i = 0; i < 1e6; i++) await storage.put("n", i)`, "error CPU")
		p.want(countKeys, "0")
	})
}

func TestLargeEventCommitsOnceItsLimitIsRaised(t *testing.T) {
	slowtest.Only(t)
	withLowCPU(t, func(p pad) {
		p.want(largeWrites+longWork, "error raise limits.cpu_ms and deploy")
		p.deployVersion("2", 20*time.Second, 0)
		p.want(largeWrites+longWork+countKeys, "5")
	})
}

func TestOnlyALargeStatementItselfIsExemptFromTheCPULimit(t *testing.T) {
	slowtest.Only(t)
	// Only the last row computes long.
	const insert = `INSERT INTO t SELECT iif(value < 20, zeroblob(1e6), (` + longQuery +
		`)) FROM generate_series(1, 20);`

	withLowCPU(t, func(p pad) {
		p.deployVersion("2", 2*lowCPU, 0)
		p.want(`sql("CREATE TABLE t (b)")`, "null")
		p.want(`sql("`+insert+`"); for (let i = 0; i < 1e5; i++);`, "null")

		const tooLong = `SELECT sum(value) FROM generate_series(1, 1e8)`
		p.want(`sql("`+insert+tooLong+`")`, "error CPU")
		p.want(`sql("`+insert+`"); for (let i = 0; i < 1e10; i++);`, "error CPU")
		p.want(`for (let i = 0; i < 12; i++) sql("`+insert+`")`, "error CPU")
		p.want(`return sql("SELECT count(*) FROM t")`, `"20"`)
	})
}

func TestReplacedVersionKeepsItsOvertimeForItsGracePeriod(t *testing.T) {
	slowtest.Only(t)
	type deployment struct {
		version     string // "1" is the one that runs, as after a change of secrets
		delay, wait time.Duration
	}
	const s = time.Second

	for name, c := range map[string]struct {
		deployments []deployment
		commits     bool
	}{
		"immediate, in time":       {[]deployment{{"2", 0, 29 * s}}, true},
		"immediate, too late":      {[]deployment{{"2", 0, 30 * s}}, false},
		"deferred, in time":        {[]deployment{{"2", 300 * s, 60 * s}}, true},
		"deferred, too late":       {[]deployment{{"2", 45 * s, 45 * s}}, false},
		"deferred, then immediate": {[]deployment{{"2", 300 * s, s}, {"2", 0, 30 * s}}, false},
		"a secret":                 {[]deployment{{"1", 0, 60 * s}}, true},
		"a secret, then deferred":  {[]deployment{{"1", 0, s}, {"2", 300 * s, 60 * s}}, true},
		"rolled back":              {[]deployment{{"2", 0, s}, {"1", 0, 60 * s}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withLowCPU(t, func(p pad) {
				running := p.Source.Program.Load()
				defer duringStep(func() {
					// The step has begun with lowCPU, which from now on stands for the default.
					if running.CPU != 0 {
						running.CPU = 0
						return
					}
					for _, d := range c.deployments {
						p.deployVersion(d.version, 0, d.delay)
						time.Sleep(d.wait)
					}
				})()

				const now = `storage.kv.get("now");`
				err := p.callPatiently("Pad/a", now+largeWrites+now+longWork)
				switch {
				case c.commits && err == nil:
					p.want(countKeys, "5")
				case !c.commits && err != nil && strings.Contains(err.Error(), "CPU time limit"):
					p.want(countKeys, "0")
				default:
					t.Errorf("the event has ended with %v; want a commit: %v", err, c.commits)
				}
			})
		})
	}
}

func TestConstructorBehindALongStepBlamesNoSection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer duringStep(func() { <-release })()
		defer close(release)
		p := pad{jstest.NewWith(t, js.Config{Isolates: 1}, jstest.NewProgram(nightly)), t}
		p.start(`storage.kv.get("now")`)

		err := p.callPatiently("Pad/b", "")
		if err == nil || !strings.Contains(err.Error(), "another object that holds its isolate") {
			t.Errorf("the call has ended with %v; want the constructor's timeout", err)
		}
	})
}

func TestConstructorWithASlowSectionBlamesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pad{jstest.New(t, `export class Pad {
			constructor(ctx) { ctx.blockConcurrencyWhile(() => scheduler.wait(60_000)) }
		}`), t}

		err := p.callPatiently("Pad/a", "")
		if err == nil || !strings.Contains(err.Error(), "A call to blockConcurrencyWhile()") {
			t.Errorf("the call has ended with %v; want the section's timeout", err)
		}
	})
}
