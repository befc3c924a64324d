package deploy

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// applyChange completes a deployment of code with a delay, or a rollback if ms is negative.
func applyChange(t *testing.T, table *plan.Table, worker string, ms int64) {
	t.Helper()
	c := &plan.Change{ID: fmt.Sprint(table.Head.Number), Worker: worker, Kind: plan.KindDeploy,
		Code: &plan.Code{Manifest: "0123456789ab", Percent: 100, MaxDelay: ms, HasStrategy: true,
			Hosts: &[]string{worker + ".test"}}}
	if ms < 0 {
		c.Kind, c.Code, c.Version = plan.KindRollback, nil, "0123"
	}
	if _, err := table.Announce(c); err != nil {
		t.Fatal(err)
	}
	if _, err := table.Switch(c.ID); err != nil {
		t.Fatal(err)
	}
}

func TestDelayIsTheShortestOfOneSwitch(t *testing.T) {
	const rollback = -1
	var table plan.Table
	var last *view
	many := make([]int64, plan.MaxVersions+1)
	for i := range many {
		many[i] = 9
	}
	many[0] = rollback
	for i, step := range []struct {
		worker string
		delays []int64
		want   time.Duration
	}{
		{"chat", []int64{7}, 0}, // the first
		{"chat", []int64{7}, 7},
		{"shop", []int64{3, rollback}, 7},
		{"chat", []int64{rollback, 7}, 0},
		{"shop", []int64{3}, 0},
		{"chat", []int64{9, 5, 7}, 5},
		{"chat", nil, 5}, // an announcement
		{"chat", []int64{0}, 0},
		{"chat", many, 0},
		{"chat", []int64{9}, 9},
	} {
		for _, ms := range step.delays {
			applyChange(t, &table, step.worker, ms)
		}
		sent := table.Redacted()
		last = &view{table: sent, updates: findUpdates(sent, last)}
		got := last.updates["chat"]
		if got != (program.Update{Delay: step.want * time.Millisecond}) {
			t.Errorf("step %d: got %+v, want %d ms", i, got, step.want)
		}
	}
}

func TestWorkerFromBeforeTheSettingKeepsSockets(t *testing.T) {
	table := &plan.Table{Head: plan.Head{Number: 1, Revision: 1},
		Workers: map[string]*plan.Worker{"chat": {Name: "chat", Split: plan.Split{Stable: "a"}}}}
	f := follow(t, func(string) (*response, error) { return &response{Table: table}, nil })
	if got := f.FindUpdate("chat"); got != (program.Update{KeepsSockets: true}) {
		t.Errorf("got %+v", got)
	}
}

func TestProgramComesBackWhileAnInstanceRunsIt(t *testing.T) {
	f, key := NewFollower(nil), programKey{manifest: "a"}
	f.view.Store(newView(new(plan.Table), nil))
	shareAndRetire := func() *program.Program {
		built := map[programKey]*program.Program{key: new(program.Program)}
		f.share(built)
		f.prune()
		runtime.GC()
		return built[key]
	}
	if running := shareAndRetire(); shareAndRetire() != running {
		t.Error("a rollback would reset the objects that still run its code")
	}
	runtime.GC()
	f.prune()
	if len(f.retired) != 0 {
		t.Error("a program that nothing runs stays in memory")
	}
}
