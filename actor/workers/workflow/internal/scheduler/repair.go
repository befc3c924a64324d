package scheduler

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func refuseRepair(format string, args ...any) error {
	return actor.Fail("cannot-repair", "cannot repair the run: %s", fmt.Sprintf(format, args...))
}

// Repair does what an operator asks for, and reports whether it has acted. It needs the steps.
// It only begins a restart, as BeginRestart does.
func (r *Run) Repair(q runs.Repair, isPassing bool, now int64) (bool, error) {
	if err := journal.CheckRepair(q); err != nil {
		return false, err
	}

	h := &r.Head
	switch {
	case q.Action == runs.Restart:
		return r.restartForOperator(q, now)
	case !h.Active(), cmp.Or(q.IfState, h.State) != h.State, cmp.Or(q.IfStep, h.Step) != h.Step:
		return false, nil
	}
	open := r.listObstacles(q.Step)
	switch {
	case q.Step != "" && len(open) == 0:
		return false, nil
	case q.Action == runs.Wake:
		return h.State != journal.Paused, nil
	case q.Action == runs.Retry:
		r.retrySteps(open, now)
		return true, nil
	case q.Action == runs.Resolve:
		return true, r.resolveStep(open, q, isPassing, now)
	case h.Undo == "":
		h.Canceled = true
		return true, r.Terminate(true, now)
	case h.State == journal.Stuck:
		return false, actor.Fail("compensating", "cannot cancel the run: its rollbacks have "+
			"begun, and are stuck; fix the cause and use runs retry, or finish the step with runs "+
			"resolve")
	}
	return false, nil
}

// listObstacles returns the steps that hold the run up. A name, if any, chooses among them.
func (r *Run) listObstacles(name string) (open []*Step) {
	for s := range r.eachStep {
		if r.isObstacle(s) && (name == "" || name == s.Label ||
			name == fmt.Sprintf("%s#%d", s.Label, s.Count)) {
			open = append(open, s)
		}
	}
	return open
}

func (r *Run) isObstacle(s *Step) bool {
	if r.Head.Undo != "" {
		return s.Undo && (!s.Finished() || s.App != "")
	}
	return !s.Finished() && (s.Parent == 0 || r.isWithinOpenStep(s))
}

func (r *Run) isWithinOpenStep(s *Step) bool {
	parent := r.parent(s)
	return parent != nil && !parent.Finished() && parent.Failed == s.Round
}

func (r *Run) retrySteps(open []*Step, now int64) {
	for _, s := range open {
		switch {
		case s.App != "":
			r.reopenRollback(s)
		case s.Kind == journal.Work && s.Due > now:
			s.Due = now
		default:
			continue
		}
		s.Repaired = runs.Retry
		r.saveStep(s)
	}
}

func (r *Run) reopenRollback(s *Step) {
	if key := s.findValueKey(); key != "" {
		r.changes = append(r.changes, Change{Step: s, Delete: []string{key}})
	}
	r.Head.Bytes, r.Head.UndoFailed = r.Head.Bytes-s.Size, false
	s.Reopen()
	s.Done, s.At, s.Size = 0, 0, 0
	r.proceed(s)
}

func (r *Run) resolveStep(open []*Step, q runs.Repair, isPassing bool, now int64) error {
	if len(open) == 0 {
		return refuseRepair("no step lacks a result; if the run is stuck, deploy code that fits it")
	}
	s := open[0]
	switch {
	case len(open) > 1:
		return refuseRepair("%d steps are open: %s; choose one with --step", len(open),
			listSteps(open))
	case s.Trying && isPassing: // the attempt would have its effect beside the operator's
		return refuseRepair("step %q is in progress; try again when its attempt has ended", s.Label)
	case q.Value != "" && (s.Undo || s.Kind == journal.Sleep):
		return refuseRepair("step %q has no result; leave the value out", s.Label)
	case q.Value != "" && !json.Valid([]byte(q.Value)), len(q.Value) > MaxValue:
		return refuseRepair("the value must be JSON of at most 1 MiB")
	case q.Fail != "" && s.Undo:
		return refuseRepair("a rollback cannot be failed; do its work, and leave --fail out")
	}
	if s.Undo {
		r.reopenRollback(s)
	}
	result := program.Result{JSON: q.Value}
	if q.Fail != "" {
		result = program.Result{Name: q.Fail,
			Message: fmt.Sprintf("an operator has failed step %q", s.Label)}
	}
	s.Repaired = runs.Resolve
	if s.Kind == journal.Wait {
		s.Sent = now
	}
	r.giveResult(s, result, now)
	return nil
}

// listSteps names the first few steps, each in a form that --step takes for it alone.
func listSteps(steps []*Step) string {
	const most = 5
	var names []string
	for _, s := range steps[:min(len(steps), most)] {
		name := s.Describe()
		hasTwin := func(other *Step) bool { return other != s && other.Label == s.Label }
		if s.Count == 1 && slices.ContainsFunc(steps, hasTwin) {
			name += "#1"
		}
		names = append(names, fmt.Sprintf("%q", name))
	}
	if len(steps) > most {
		names = append(names, fmt.Sprintf("and %d more", len(steps)-most))
	}
	return strings.Join(names, ", ")
}
