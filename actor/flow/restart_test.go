package flow_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func restartFrom(step string) runs.Repair { return runs.Repair{Action: runs.Restart, From: step} }

func (r *run) wantNoRestart(from, text string) {
	r.t.Helper()
	err := r.Call(r.t.Context(), runs.RepairMethod, restartFrom(from), nil)
	if !named(err, "cannot-restart") || !strings.Contains(err.Error(), text) {
		r.t.Fatalf("from %q: %v; want a refusal with %q", from, err, text)
	}
}

// failOnce is a step that fails the first time.
func (r *run) failOnce(f *flow.Flow, name string) error {
	return f.Do(name, func(context.Context) error {
		if r.note(name) == 1 {
			return errNo
		}
		return nil
	})
}

// payAndShip fails the first time.
func payAndShip(r *run, f *flow.Flow) error {
	if err := r.do(f, "pay"); err != nil {
		return err
	}
	return r.failOnce(f, "ship")
}

func TestRestartRunsTheStepsFromOneOn(t *testing.T) {
	for from, ran := range map[string]string{"": "pay ship pay ship", "pay": "pay ship pay ship",
		"ship": "pay ship ship", "ship#1": "pay ship ship"} {
		started(t, payAndShip, func(r *run) {
			r.wantListed(0, "failed ship")
			r.wantNoRestart("ship#2", `no step "ship#2" to begin with; choose "pay", "ship"`)
			r.wantRefusal(runs.Repair{Action: runs.Restart, Step: "ship"}, "as from")
			r.wantRefusal(runs.Repair{Action: runs.Retry, From: "ship"}, "only restart")
			r.repair(restartFrom(from))
			r.after(time.Second, "done", "", "", ran)
			r.wantListed(0, "done ")
			r.try(runs.RepairMethod, runs.Repair{Action: runs.Restart, IfRestarts: 1}, false)
		})
	}
}

func TestResentRestartActsOnce(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error { return r.take(f, "pay", 0, errNo) }, func(r *run) {
		r.repair(restartFrom(""))
		r.after(0, "failed", "pay", "declined", "pay pay")
		r.Move()
		r.try(runs.RepairMethod, restartFrom(""), false)
		r.repair(runs.Repair{Action: runs.Restart, IfRestarts: 1})
		r.after(0, "failed", "pay", "declined", "pay pay pay")
	})
}

func TestRestartKeepsNoCompensatedResult(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		if err := f.Sleep("cool off", time.Hour); err != nil {
			return err
		}
		f.Undo(func() error { return r.do(f, "refund") })
		return payAndShip(r, f)
	}, func(r *run) {
		r.try(runs.RepairMethod, restartFrom(""), false) // it has not ended
		r.after(time.Hour+time.Second, "failed", "ship", "declined", "pay ship refund")
		r.wantNoRestart("refund", "no step")
		r.wantNoRestart("ship", `restart it from "pay"`)
		r.repair(restartFrom("pay"))
		r.after(time.Second, "done", "", "", "pay ship refund pay ship")
	})
}

func TestRestartChangesKeysOnlyAfterACompensation(t *testing.T) {
	for compensates, want := range map[bool]int{false: 1, true: 3} {
		var keys []string
		started(t, func(r *run, f *flow.Flow) error {
			if compensates {
				f.Undo(func() error { return r.do(f, "refund") })
			}
			return f.Do("pay", func(context.Context) error {
				keys = append(keys, f.Key("pay"))
				return errNo
			})
		}, func(r *run) {
			for n := range 2 {
				r.repair(runs.Repair{Action: runs.Restart, IfRestarts: n})
				r.Advance(time.Second)
			}
		})
		if len(keys) != 3 || len(slices.Compact(slices.Sorted(slices.Values(keys)))) != want {
			t.Errorf("with compensation: %v; got the keys %q", compensates, keys)
		}
	}
}

func TestRestartedCallIgnoresTheEarlierReply(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		if err := f.Call("add", seller("slow"), "Add", 1, nil); err != nil {
			return err
		}
		return r.failOnce(f, "ship")
	}, func(r *run) {
		r.after(time.Minute, "failed", "ship", "declined", "ship")
		var old struct{ Tag string }
		if err := r.Stored()["step/add"].Decode(&old); err != nil || old.Tag == "" {
			t.Fatalf("%+v, %v", old, err)
		}
		r.repair(restartFrom(""))
		r.Advance(time.Second)
		r.call("Replied", actor.Reply{Tag: old.Tag})
		r.after(0, "running", "add", "", "ship")
		r.after(time.Minute, "done", "", "", "ship ship")
		if n := r.balance("slow"); n != 2 {
			t.Errorf("the method has run %d times, want 2", n)
		}
	})
}

// shipParcel fails the first time, after its event.
func shipParcel(r *run, f *flow.Flow) error {
	var parcel string
	if err := f.Wait("packed", 100*24*time.Hour, &parcel); err != nil {
		return err
	}
	return cmp.Or(r.do(f, parcel), r.failOnce(f, "ship"))
}

func TestRestartKeepsEventsUnlessToldToDropThem(t *testing.T) {
	started(t, shipParcel, func(r *run) {
		r.call("Signal", flow.Event{Name: "packed", Value: "P1"})
		r.repair(restartFrom(""))
		r.after(time.Second, "done", "", "", "P1 ship P1 ship")
	})
	started(t, shipParcel, func(r *run) {
		r.call("Signal", flow.Event{Name: "packed", Value: "P1"})
		r.repair(runs.Repair{Action: runs.Restart, From: "ship", DropEvents: true})
		r.after(time.Second, "done", "", "", "P1 ship ship")
	})
	started(t, shipParcel, func(r *run) {
		r.call("Signal", flow.Event{Name: "packed", Value: "P1"})
		r.repair(runs.Repair{Action: runs.Restart, DropEvents: true})
		r.after(time.Second, "running", "packed", "", "P1 ship")
		r.call("Signal", flow.Event{Name: "packed", Value: "P2"})
		r.after(0, "done", "", "", "P1 ship P2 ship")
	})
}

func TestRestartDropsTheEventsOfACompensation(t *testing.T) {
	started(t, func(_ *run, f *flow.Flow) error {
		f.Undo(func() error { return f.Wait("refunded", time.Hour, nil) })
		return errNo
	}, func(r *run) {
		r.call("Signal", flow.Event{Name: "refunded"})
		r.repair(restartFrom(""))
		r.after(time.Second, "undoing", "refunded", "declined", "")
	})
}

func TestRestartForgetsTheCancelAndTheExpiry(t *testing.T) {
	started(t, shipParcel, func(r *run) {
		r.call("Cancel", nil)
		r.after(29*24*time.Hour, "failed", "packed", "canceled", "")
		r.repair(restartFrom(""))
		r.wantListed(31*24*time.Hour, "running packed")
		if s := r.status(); s.Canceled {
			t.Errorf("got %+v", s)
		}
	})
}

func TestAwaitWaitsForTheEndOfARestartedRun(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		return flow.WithResult(func(f *flow.Flow, _ int) (int, error) {
			return 7, cmp.Or(f.Sleep("rest", time.Minute), r.failOnce(f, "ship"))
		})(f, 0)
	}, func(r *run) {
		if _, err := flow.Await[int](r.t.Context(), r); !errors.Is(err, flow.ErrFailed) {
			t.Fatalf("got %v", err)
		}
		r.repair(restartFrom(""))
		if n, err := flow.Await[int](r.t.Context(), r); n != 7 || err != nil {
			t.Errorf("got %d, %v", n, err)
		}
	})
}

func TestRestartThatWouldBeStuckIsRefused(t *testing.T) {
	started(t, payAndShip, func(r *run) {
		r.release(1, func(r *run, f *flow.Flow) error {
			return cmp.Or(r.do(f, "charge"), r.do(f, "ship"))
		})
		r.wantNoRestart("ship", `does not reach the stored step "pay"`)
		r.repair(restartFrom("pay"))
		r.after(time.Second, "done", "", "", "pay ship charge ship")
	})
}

func TestRestartOfAFullRunIsAllOrNothing(t *testing.T) {
	slowtest.Only(t)
	const steps = 1000
	for _, crashAt := range []int{0, 1, 5, 1500, 3000, -1} {
		var ran atomic.Int32
		count := func(f *flow.Flow, prefix string) (err error) {
			for i := 0; i < steps && err == nil; i++ {
				_, err = flow.Step(f, fmt.Sprintf("%s%0255d", prefix, i),
					func(context.Context) (int32, error) { return ran.Add(1), nil })
			}
			return err
		}
		started(t, func(_ *run, f *flow.Flow) error {
			f.Undo(func() error { return count(f, "u") })
			if ran.Load() >= 2*steps && !f.Has(fmt.Sprintf("s%0255d", 0)) {
				return f.Sleep("again", time.Hour)
			}
			return cmp.Or(count(f, "s"), error(errNo))
		}, func(r *run) {
			r.Advance(time.Minute)
			stored := len(r.Stored())
			if crashAt < 0 {
				r.FailCommit()
			} else {
				r.MoveAt(crashAt)
			}
			err := r.Call(r.t.Context(), runs.RepairMethod, restartFrom(""), nil)
			r.MoveAt(0)
			if r.status().State == "failed" {
				if n := len(r.Stored()); n != stored || err == nil || crashAt == 0 {
					t.Fatalf("crash at %d: %d of %d records are left; %v", crashAt, n, stored, err)
				}
				r.repair(restartFrom(""))
			}
			r.after(time.Minute, "running", "again", "", "")
			if n := len(r.Stored()); n != 3 {
				t.Errorf("crash at %d: got %d records, want 3", crashAt, n)
			}
		})
	}
}
