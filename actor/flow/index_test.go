package flow_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
)

// wantListed lets d pass, and checks the states and steps in the index.
func (r *run) wantListed(d time.Duration, want string) {
	r.t.Helper()
	r.Advance(d)
	found, err := r.Find(r.t.Context(), actor.Query{Class: "F", Index: runs.Index})
	var got []string
	for _, f := range found {
		var e runs.Entry
		err = errors.Join(err, f.Decode(&e))
		got = append(got, e.State, e.Step)
	}
	if strings.Join(got, " ") != want || err != nil {
		r.t.Fatalf("the index has %q, %v; want %q", got, err, want)
	}
}

func TestIndexFollowsARunUntilItExpires(t *testing.T) {
	long := strings.Repeat("n", 256)
	with(t, func(r *run, f *flow.Flow) error {
		f.Undo(func() error {
			return r.take(f, long, time.Second, actor.Fail("no", "%s", strings.Repeat("€", 999)))
		})
		return f.Wait("packed", time.Hour, nil)
	}, func(r *run) {
		r.call("Signal", flow.Event{Name: "early"})
		r.wantListed(0, "")
		r.call("Start", 0)
		r.wantListed(0, "running packed")
		r.repair(runs.Repair{Action: runs.Cancel})
		r.wantListed(time.Millisecond, "undoing "+long)
		r.wantListed(time.Second, "stuck "+long)
		r.repair(runs.Repair{Action: runs.Resolve})
		r.wantListed(time.Second, "failed packed")
		r.wantListed(31*24*time.Hour, "")
	})
}

// oldRun changes a run's record as version 0.2.0 does: without its entry.
type oldRun struct{ s *actor.State }

func (o *oldRun) Set(ctx context.Context, state string) error {
	return o.s.Storage().Put(ctx, "flow", map[string]string{"state": state, "step": o.s.ID().Key})
}

func TestNewOwnerListsRunsThatAnOlderProgramHasWritten(t *testing.T) {
	old := actor.Define("F", func(_ context.Context, s *actor.State) (*oldRun, error) {
		return &oldRun{s}, nil
	})
	with(t, failRefundTwice, func(r *run) {
		for _, state := range []string{"running", "done"} { // no entries, and then stale ones
			r.Object = actortest.Update[any](r.Object, old)
			for _, key := range []string{"a", "ab"} {
				if err := r.Object.Object("F", key).Call(r.t.Context(), "Set", state, nil); err != nil {
					r.t.Fatal(err)
				}
			}
			r.release(1, failRefundTwice)
			r.wantListed(time.Second, state+" a "+state+" ab")
			if r.Active() {
				r.t.Error("the run is in memory")
			}
		}
	})
}

func TestListingWaitsForTheEntriesOfOlderRuns(t *testing.T) {
	const count = 300 // more than a sweep reads before its first pause
	old := actor.Define("F", func(_ context.Context, s *actor.State) (*oldRun, error) {
		return &oldRun{s}, nil
	})
	with(t, failRefundTwice, func(r *run) {
		r.Object = actortest.Update[any](r.Object, old)
		for i := range count {
			err := r.Object.Object("F", strconv.Itoa(i)).Call(r.t.Context(), "Set", "done", nil)
			if err != nil {
				r.t.Fatal(err)
			}
		}
		r.release(1, failRefundTwice)
		r.Advance(time.Millisecond)
		q := actor.Query{Class: "F", Index: runs.Index, Limit: count}
		ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Millisecond)
		defer cancel()
		if found, err := r.Find(ctx, q); err == nil || !strings.Contains(err.Error(), "try again") {
			r.t.Errorf("in a hurry: %d runs, %v", len(found), err)
		}
		if found, err := r.Find(r.t.Context(), q); len(found) != count || err != nil {
			r.t.Errorf("%d runs, %v", len(found), err)
		}
	})
}
