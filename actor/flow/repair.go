package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// Repair does what an operator asks for, and reports whether it has acted.
func (o *object[A]) Repair(ctx context.Context, q runs.Repair) (bool, error) {
	if err := journal.CheckRepair(q); err != nil {
		return false, err
	}

	switch head := o.head; {
	case q.Action == runs.Restart:
		return o.restart(ctx, q)
	case !head.Active(), cmp.Or(q.IfState, head.State) != head.State,
		cmp.Or(q.IfStep, head.Step) != head.Step:
		return false, nil
	case q.Action == runs.Cancel:
		return o.cancel(ctx, o.callFlow)
	case q.Action == runs.Wake, q.Action == runs.Retry && o.passing:
		return true, o.notify(ctx, true)
	case o.passing: // the attempt would have its effect beside the operator's, and replace it
		return false, refuseRepair("step %q is in progress; try again when its attempt has ended",
			head.Step)
	}
	if err := o.load(ctx); err != nil {
		return false, err
	}
	// Only the code knows which failure has stopped the run, and which ones it has handled.
	f := o.newPass(ctx)
	f.probe = new(probe)
	f.runCode(o.callFlow)
	if f.stop != nil && f.stop.broken != nil {
		return false, f.stop.broken
	}
	if q.Action == runs.Retry {
		return true, f.retryObstacle()
	}
	return true, f.resolveObstacle(q)
}

func refuseRepair(format string, args ...any) error {
	return actor.Fail("cannot-repair", "cannot repair the run: %s", fmt.Sprintf(format, args...))
}

// metStep is a step that a probe has met. want is the type of its result, or nil.
type metStep struct {
	name string
	want reflect.Type
}

// A pass that does work has no probe, so these methods accept nil.

func (p *probe) noteStep(name string, into any) {
	if p != nil {
		p.met = append(p.met, metStep{name, wantedBy(into)})
	}
}

func (p *probe) beginUndo() {
	if p != nil {
		p.met = nil
	}
}

// findObstacle returns a copy of the stored step that holds the run up, or nil, and the type of its
// result. That is never a failure from before the undoing: compensations have run because of it.
func (f *Flow) findObstacle() (*journal.Step, reflect.Type) {
	for _, m := range slices.Backward(f.probe.met) {
		s := f.steps[m.name]
		if s != nil && (!s.Finished() || s.Lost != "" && m.want != nil ||
			f.stop != nil && f.stop.failed == m.name) {
			return new(*s), m.want
		}
	}
	return nil, nil
}

func (f *Flow) retryObstacle() error {
	if err := f.r.notify(f.ctx, true); err != nil {
		return err
	}
	switch s, _ := f.findObstacle(); {
	case s == nil:
	case s.App != "":
		s.Reopen()
		return f.saveRepair(s, runs.Retry)
	case s.Kind == journal.Work && s.Due > now():
		s.Due = now()
		return f.saveRepair(s, runs.Retry)
	}
	return nil
}

func (f *Flow) resolveObstacle(q runs.Repair) error {
	s, want := f.findObstacle()
	if s == nil {
		return refuseRepair("no step lacks a result; if the run is stuck, deploy code that fits it")
	}
	if cmp.Or(q.IfStep, s.Name) != s.Name {
		return refuseRepair("it is listed at step %q, but step %q holds it up; use runs wake, "+
			"and list it again", q.IfStep, s.Name)
	}
	value, err := encodeResolution(q, s, want)
	if err != nil {
		return err
	}
	if s.Tag != "" && !s.Finished() {
		if sending, err := f.r.host.Run().IsSending(s.Tag); err != nil {
			return err
		} else if sending {
			return refuseRepair("the message of step %q may still take effect; fix its receiver, "+
				"or drop the message, which fails the step", s.Name)
		}
	}
	if err = f.r.notify(f.ctx, true); err == nil && value != nil {
		err = f.r.s.Storage().Put(f.ctx, s.ValueKey(), value)
	}
	if errors.Is(err, actor.ErrStorageFull) {
		return refuseRepair("the value exceeds the run's StorageLimit; give a smaller one")
	} else if err != nil {
		return err
	}
	s.App, s.Error, s.Lost = "", "", ""
	s.Succeed(now(), value != nil)
	if q.Fail != "" {
		s.Fail(now(), q.Fail, fmt.Sprintf("an operator has failed step %q", s.Name))
	}
	return f.saveRepair(s, runs.Resolve)
}

// encodeResolution returns the value that q gives to s, or nil. A value that did not fit would be
// stored for good, and leave the run stuck.
func encodeResolution(q runs.Repair, s *journal.Step, want reflect.Type) (actor.Raw, error) {
	switch {
	case q.Fail != "" && s.Lost != "":
		return nil, refuseRepair("the method of step %q has succeeded; give its reply", s.Name)
	case q.Fail != "", want == nil && q.Value == "":
		return nil, nil
	case want == nil:
		return nil, refuseRepair("step %q has no result; leave the value out", s.Name)
	case q.Value == "":
		return nil, refuseRepair("step %q returns a %v; give that value in JSON", s.Name, want)
	}
	value, err := journal.EncodeJSON(q.Value, want)
	if err != nil {
		return nil, refuseRepair("step %q returns a %v, and the value does not fit: %v", s.Name,
			want, err)
	}
	return value, nil
}

func (f *Flow) saveRepair(s *journal.Step, action string) error {
	old := f.steps[s.Name]
	for _, m := range f.probe.met {
		if later := f.steps[m.name]; later != nil && later.Number > s.Number {
			optional := *later
			optional.Optional = true
			if err := f.r.save(f.ctx, f.r.head, &optional, nil); err != nil {
				return err
			}
		}
	}
	s.Repaired = action
	if err := f.r.saveStep(f.ctx, f.pass.At(f.r.head, s), s); err != nil {
		return err
	}
	f.r.s.Logger().Info("an operator has repaired a run", "action", action, "step", s.Name,
		"error", cmp.Or(old.Error, old.Failing().Error))
	return nil
}
