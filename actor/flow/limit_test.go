package flow_test

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

// startBehind starts other runs one after another, and then the run under test.
func (r *run) startBehind(keys ...string) {
	for _, key := range keys {
		if err := r.Object.Object("F", key).Call(r.t.Context(), "Start", 0, nil); err != nil {
			r.t.Fatal(err)
		}
		r.Advance(0)
	}
	r.call("Start", 0)
}

func takeTwentyMinutes(r *run, f *flow.Flow) error {
	return r.take(f, f.ID().Key, 20*time.Minute, nil, flow.Tries(1), flow.Timeout(21*time.Minute))
}

func TestWaitForAPlaceCostsNoTryAndNoTime(t *testing.T) {
	with(t, takeTwentyMinutes, func(r *run) {
		r.startBehind("x", "y")
		r.after(39*time.Minute, "running", "a", "", "x y")
		r.after(time.Minute, "running", "a", "", "x y a")
		r.Advance(20 * time.Minute)
		if r.status().State != "done" || r.logged() != "" {
			t.Errorf("%+v; logged %s", r.status(), r.logged())
		}
	}, flow.ConcurrentSteps(1))
}

func TestCancelEndsTheWaitForAPlace(t *testing.T) {
	with(t, takeTwentyMinutes, func(r *run) {
		r.startBehind("x")
		r.call("Cancel", nil)
		r.after(0, "failed", "a", "cancel", "x")
		r.startBehind("y")
		r.after(40*time.Minute, "failed", "a", "cancel", "x y")
	}, flow.ConcurrentSteps(1))
}

func TestPlaceIsHeldExactlyWhileTheFunctionRuns(t *testing.T) {
	with(t, func(r *run, f *flow.Flow) error {
		return f.Do("s", func(context.Context) error {
			r.note(f.ID().Key)
			time.Sleep(10 * time.Second)
			panic("boom")
		}, flow.Tries(1), flow.Timeout(time.Second))
	}, func(r *run) {
		r.startBehind("x")
		r.after(9*time.Second, "running", "s", "", "x")
		r.after(11*time.Second, "failed", "s", "has not returned", "x a")
	}, flow.ConcurrentSteps(1))
}

func TestLimitOfStepsThatCannotHoldIsRefused(t *testing.T) {
	for want, c := range map[string]actor.Class{
		"want a positive number": new(run).class(1, nil, flow.ConcurrentSteps(0)),
		"only a class of flow":   actor.Define("B", NewBook, flow.ConcurrentSteps(1)),
	} {
		if err := c.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestCancelsNeitherLoseNorAddPlaces(t *testing.T) {
	const runs, limit = 60, 2
	var running atomic.Int32
	with(t, func(_ *run, f *flow.Flow) error {
		return f.Do("s", func(ctx context.Context) error {
			running.Add(1)
			defer running.Add(-1)
			<-ctx.Done()
			return ctx.Err()
		}, flow.Interruptible())
	}, func(r *run) {
		tell := func(i int, method string, arg any) {
			err := r.Object.Object("F", strconv.Itoa(i)).Call(r.t.Context(), method, arg, nil)
			r.Advance(0)
			if err != nil {
				r.t.Fatal(err)
			}
		}
		for i := range runs {
			tell(i, "Start", 0)
		}
		for i := range runs {
			tell(i*7%runs, "Cancel", nil) // some run, and some wait
			if got, want := int(running.Load()), min(limit, runs-i-1); got != want {
				r.t.Fatalf("%d steps run after %d cancels, want %d", got, i+1, want)
			}
		}
	}, flow.ConcurrentSteps(limit))
}
