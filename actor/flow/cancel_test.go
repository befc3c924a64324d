package flow_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
)

// wantNoCancel tries both ways of canceling a run that is stuck in its compensation.
func (r *run) wantNoCancel() {
	r.t.Helper()
	r.call("Cancel", nil)
	err := r.Call(r.t.Context(), runs.RepairMethod, runs.Repair{Action: runs.Cancel}, nil)
	if !errors.Is(err, flow.ErrCompensating) || !strings.Contains(err.Error(), "retry") ||
		!strings.Contains(err.Error(), "resolve") {
		r.t.Errorf("the repair returned %v", err)
	}
	if r.status().Canceled {
		r.t.Error("the run counts as canceled")
	}
}

func TestRunThatIsStuckInItsCompensationCannotBeCanceled(t *testing.T) {
	started(t, failRefundTwice, func(r *run) {
		r.after(time.Second, "stuck", "refund", "cannot undo", "pay refund alert")
		r.wantNoCancel()
		r.repair(runs.Repair{Action: runs.Retry})
		r.after(time.Second, "stuck", "refund", "cannot undo", "pay refund alert refund")
		r.Move()
		r.wantNoCancel()
		r.repair(runs.Repair{Action: runs.Resolve})
		r.after(time.Second, "failed", "pay", "declined", "pay refund alert refund release")
		if r.status().Canceled {
			t.Error("the failure counts as a cancellation")
		}
	})
}

func TestCompensationWithoutAStepCannotBeCanceled(t *testing.T) {
	for problem, undo := range map[string]func() error{
		"cannot undo": func() error { return errDown },
		"panicked":    func() error { panic("a mistake") },
	} {
		started(t, func(r *run, f *flow.Flow) error {
			f.Undo(undo)
			return r.take(f, "pay", 0, errNo)
		}, func(r *run) {
			r.after(time.Second, "stuck", "pay", problem, "pay")
			r.wantNoCancel()
		})
	}
}

func TestCompensationThatNewCodeDoesNotFitCannotBeCanceled(t *testing.T) {
	started(t, failRefundTwice, func(r *run) {
		r.after(time.Second, "stuck", "refund", "cannot undo", "pay refund alert")
		r.release(1, func(r *run, f *flow.Flow) error { return r.do(f, "other") })
		r.wantNoCancel()
	})
}

// The pass begins to undo, but the run does not: with the old code it would go on.
func TestRunWhoseNewCodeFailsEarlyKeepsItsCancel(t *testing.T) {
	old := func(_ *run, f *flow.Flow) error { return f.Sleep("a", time.Hour) }
	started(t, old, func(r *run) {
		r.after(time.Second, "running", "a", "", "")
		r.release(1, func(*run, *flow.Flow) error { return errors.New("a mistake") })
		r.repair(runs.Repair{Action: runs.Wake})
		r.after(time.Second, "stuck", "", "does not reach", "")
		r.repair(runs.Repair{Action: runs.Cancel})
		r.release(1, old)
		r.after(6*time.Minute, "failed", "a", "canceled", "")
	})
}
