package nodetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const waitsForSite = "503 this node serves, but no other may go yet: it has not loaded version"

// surroundings are what a machine offers to Workers. The zero value runs all of them.
type surroundings struct {
	memory      int // of an isolate
	lacksNodeJS bool
	// keepsNoRecord makes a node like one of 0.6.0, which records no loaded version.
	keepsNoRecord bool
}

var tooSmall = surroundings{memory: 16 << 20}

// fleet is a platform whose nodes run Workers.
type fleet struct {
	platform
	machines *sync.Map // surroundings by --listen
}

func (f fleet) surroundingsOf(m *member) surroundings {
	stored, _ := f.machines.Load(m.cfg.Listen)
	s, _ := stored.(surroundings)
	return s
}

// machineEngine has a stand-in for V8, whose child processes cannot run in virtual time.
type machineEngine struct {
	*js.Runtime
	surroundings  func() surroundings
	keepsNoRecord bool
}

func (e machineEngine) FindV8() (string, error) {
	if e.surroundings().lacksNodeJS {
		return "", errors.New("cannot run V8: Node.js is missing")
	}
	return "v26.0.0", nil
}

func (e machineEngine) Load(ctx context.Context, p *program.Program) (program.Exports, error) {
	if p.Engine == program.V8 {
		_, err := e.FindV8()
		return program.Exports{}, err
	}
	return e.Runtime.Load(ctx, p)
}

func (e machineEngine) Faults(p *program.Program) (unloadable, breaking bool) {
	unloadable, breaking = e.Runtime.Faults(p)
	return unloadable || e.keepsNoRecord, breaking
}

func runFleet(t *testing.T, test func(*testing.T, fleet)) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var engines []*js.Runtime
		t.Cleanup(func() {
			for _, rt := range engines {
				rt.Close()
			}
		})

		f := fleet{platform{&Cluster{t: t}}, new(sync.Map)}
		f.prepare = func(m *member) []actor.Class {
			s := f.surroundingsOf(m)
			m.cfg.HTTP = m.host.IP() + ":7422"
			m.wired().Workers = deploy.NewFollower(m.cfg.Logger)
			rt := js.New(js.Config{Source: m.wired().Workers, Isolates: 1, Memory: s.memory,
				Logger: m.cfg.Logger})
			m.wired().Workers.SetEngine(machineEngine{rt,
				func() surroundings { return f.surroundingsOf(m) }, s.keepsNoRecord})
			engines = append(engines, rt)
			return []actor.Class{rt.Class()}
		}
		f.form(3, 4)
		test(t, f)
	})
}

// deploy deploys a Worker that needs more than tooSmall, and waits until its isolates have closed.
func (f fleet) deploy(engine program.Engine) {
	f.t.Helper()
	f.deployCode(engine, "globalThis.table = new Uint8Array(20 << 20); export default {}")
	time.Sleep(time.Minute)
}

func (f fleet) deployCode(engine program.Engine, code string) {
	f.t.Helper()
	u := &deploy.Upload{Worker: "site", Engine: engine, Code: []byte(code)}
	if _, err := deploy.Deploy(f.t.Context(), f.client, u, deploy.Options{}); err != nil {
		f.t.Fatal(err)
	}
}

func (f fleet) restartIn(s surroundings, nodes ...int) {
	f.t.Helper()
	for _, i := range nodes {
		f.Stop(i)
		f.machines.Store(f.members[i].cfg.Listen, s)
	}
	f.Restart(nodes...)
	for _, i := range nodes { // systemd and setup wait for no Worker
		select {
		case <-f.Node(i).Ready():
		case <-time.After(time.Minute):
			f.t.Fatalf("node %d is not ready after a minute", i)
		}
	}
}

func (f fleet) launchIn(s surroundings) int {
	m := f.newMember()
	f.machines.Store(m.cfg.Listen, s)
	f.startEmpty(m)
	return f.Len() - 1
}

func (f fleet) wantWait(i int) {
	f.t.Helper()
	f.awaitProbe(i, "/readyz", waitsForSite)
	f.holdProbe(30*time.Second, "/readyz", waitsForSite, i)
	f.holdProbe(time.Second, servingProbe, "200", i)
	if got := f.probe(i, "/readyz"); !strings.Contains(got, " of site, ") {
		f.t.Errorf("the Worker is not named: %s", got)
	}
}

func (f fleet) wantNoWait(nodes ...int) {
	f.t.Helper()
	for _, i := range nodes {
		f.wantProbeWithin(3*time.Second, i, "/readyz", "200")
	}
}

func TestRolloutHaltsAtANodeThatHasLostAWorker(t *testing.T) {
	for name, end := range map[string]func(fleet){
		"the setting is taken back": func(f fleet) { f.restartIn(surroundings{}, 0) },
		"a version loads":           func(f fleet) { f.deployCode("", "export default {}") },
		"nobody else runs it":       func(f fleet) { f.restartIn(tooSmall, 1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(t *testing.T, f fleet) {
				f.deploy("")
				for i := range 3 { // so the others have had neither a deployment nor an event
					f.restartIn(surroundings{}, i)
					f.wantNoWait(i)
				}

				for range 2 { // the platform kills the unready node, and starts it again
					f.restartIn(tooSmall, 0)
					if f.answersWithin(5*time.Second, 0, "/readyz", "200") {
						t.Fatal("the rollout continues")
					}
					f.wantWait(0)
				}
				if log := f.LogOf(0); !strings.Contains(log, "exceeded its memory limit") {
					t.Errorf("the log lacks the cause:\n%s", log)
				}
				f.awaitDiagnosis(1, "workers-broken: node "+f.Node(0).ID().String())

				end(f)
				f.wantProbeWithin(10*time.Second, 0, "/readyz", "200")
			})
		})
	}
}

func TestWorkerThatIsBrokenEverywhereHoldsNoRestart(t *testing.T) {
	runFleet(t, func(_ *testing.T, f fleet) {
		f.deploy("")
		for range 2 {
			f.restartIn(tooSmall, 0, 1, 2)
			f.wantNoWait(0, 1, 2)
		}
		for i := range 3 {
			f.restartIn(tooSmall, i)
			f.wantNoWait(i)
		}
		f.awaitProbe(f.launchIn(tooSmall), "/readyz", "200")

		// A restart takes nothing away from a node that did not run the Worker before.
		f.restartIn(surroundings{}, 0)
		f.restartIn(tooSmall, 1)
		f.wantNoWait(0, 1)
	})
}

func TestNewNodeWaitsForAWorkerUntilItGetsNodeJS(t *testing.T) {
	runFleet(t, func(_ *testing.T, f fleet) {
		f.deploy(program.V8)
		added := f.launchIn(surroundings{lacksNodeJS: true})
		f.wantWait(added)
		f.restartIn(surroundings{lacksNodeJS: true}, added)
		f.wantWait(added)

		f.machines.Store(f.members[added].cfg.Listen, surroundings{})
		f.awaitProbe(added, "/readyz", "200")
	})
}

func TestUpgradedNodeWithoutNodeJSWaitsForNoWorker(t *testing.T) {
	runFleet(t, func(_ *testing.T, f fleet) {
		f.restartIn(surroundings{keepsNoRecord: true}, 0)
		f.deploy(program.V8)
		for range 2 {
			f.restartIn(surroundings{lacksNodeJS: true}, 0)
			f.wantNoWait(0)
		}

		f.restartIn(surroundings{lacksNodeJS: true}, 1) // this one has run the Worker
		f.wantWait(1)
	})
}

func TestIdleWorkerThatHasBrokenEverywhereHoldsNoRestart(t *testing.T) {
	runFleet(t, func(_ *testing.T, f fleet) {
		expiry := time.Now().Add(time.Minute)
		f.deployCode("", fmt.Sprintf(`if (Date.now() > %d) throw new Error("expired")
			export default {}`, expiry.UnixMilli()))
		time.Sleep(time.Until(expiry) + 2*time.Minute) // its isolates close

		for i := range 3 {
			f.restartIn(surroundings{}, i)
			f.wantProbeWithin(10*time.Second, i, "/readyz", "200")
		}
		if !strings.Contains(f.LogOf(0), "expired") {
			t.Error("the Worker loads: this test holds nothing")
		}
	})
}

func TestPartitionEndsNoWaitForAWorker(t *testing.T) {
	runFleet(t, func(_ *testing.T, f fleet) {
		f.deploy("")
		f.restartIn(tooSmall, 0)
		f.wantWait(0)

		f.Cut(0)
		time.Sleep(time.Minute)
		f.Heal(0)
		f.Settle()
		f.awaitProbe(0, servingProbe, "200")
		f.wantWait(0)
	})
}

func TestDeadMemberHoldsNoRestartBesideABrokenWorker(t *testing.T) {
	runFleet(t, func(_ *testing.T, f fleet) {
		f.deploy("")
		f.Kill(2)
		f.restartIn(tooSmall, 0, 1)
		f.wantProbeWithin(30*time.Second, 0, "/readyz", "200")
	})
}
