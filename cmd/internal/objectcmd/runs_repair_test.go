//go:build slow

package objectcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// Both compensations always fail. So a repeated retry would show as a further attempt, and a
// repeated resolve would end the run.
func TestBulkRepairActsOnceThoughAnOwnerIsKilled(t *testing.T) {
	t.Parallel()
	for action, step := range map[string]string{runs.Retry: "refund", runs.Resolve: "release"} {
		t.Run(action, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkBulkRepair(t, action, step) })
		})
	}
}

func checkBulkRepair(t *testing.T, action, wantStep string) {
	var attempts [2 * repairsAtOnce]atomic.Int32
	c := nodetest.Start(t, 3, flow.Define("Trip", 1, func(f *flow.Flow, n int) error {
		fail := func(context.Context) error {
			attempts[n].Add(1)
			return errors.New("the bank is shut")
		}
		f.Undo(func() error { return f.Do("release", fail, flow.Tries(1)) })
		f.Undo(func() error { return f.Do("refund", fail, flow.Tries(1)) })
		return errors.New("sold out")
	}))
	c.Settle()
	ctx, a, cl := t.Context(), &shell.App{Out: io.Discard, Err: io.Discard}, cmdtest.NewAsker(c)
	for n := range attempts {
		if err := c.Client().Object("Trip", fmt.Sprint(n)).Call(ctx, "Start", n, nil); err != nil {
			t.Fatal(err)
		}
	}
	f := &repairFlags{repair: runs.Repair{Action: action}}
	f.filter.Class, f.Timeout = "Trip", 30*time.Second
	listStuck := func() []ops.Run {
		t.Helper()
		<-time.After(5 * time.Second)
		all, err := listRuns(ctx, a, cl, &f.runsFlags, "stuck")
		if err != nil || len(all) != len(attempts) {
			t.Fatalf("%s, %v; want %d", countRuns(all), err, len(attempts))
		}
		return all
	}
	chosen := listStuck()

	// The owner dies when its followers have the repairs, but before it knows that and replies.
	const oneWay = 20 * time.Millisecond
	owner, reports := c.Owner("Trip", chosen[0].Key), make(chan *repairReport, 1)
	c.SlowLinks(owner, oneWay)
	go func() { reports <- sendRepairs(ctx, a, cl, f, chosen) }()
	<-time.After(oneWay * 3 / 2)
	if len(reports) > 0 {
		t.Fatal("the command has ended before the kill")
	}
	c.Kill(owner)
	if r := <-reports; r.Accepted != len(chosen) {
		t.Errorf("%+v; want all accepted", r)
	}
	for _, r := range listStuck() {
		if r.Step != wantStep {
			t.Errorf("%s is at %q, want %q", r.Object, r.Step, wantStep)
		}
	}
	for n := range attempts {
		if got := attempts[n].Load(); got != 2 {
			t.Errorf("Trip/%d has made %d attempts, want one before the repair and one after", n, got)
		}
	}
}

func TestResolveAppliesOnlyToTheConfirmedStep(t *testing.T) {
	seen := ops.Run{State: "running", Step: "charge"}
	for action, want := range map[string]string{runs.Resolve: "charge", runs.Cancel: ""} {
		f := repairFlags{repair: runs.Repair{Action: action}}
		if got := f.buildRepair(seen); got.IfStep != want {
			t.Errorf("%+v, want the step %q", got, want)
		}
	}
}
