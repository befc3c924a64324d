package journal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
)

// CheckRepair returns an error if no run could act on q.
func CheckRepair(q runs.Repair) error {
	actions := []string{runs.Retry, runs.Resolve, runs.Wake, runs.Cancel, runs.Restart}
	var why string
	switch {
	case !slices.Contains(actions, q.Action):
		why = fmt.Sprintf("unknown action %.40q; use retry, resolve, wake, cancel or restart",
			q.Action)
	case q.Value != "" && q.Fail != "", q.Action != runs.Resolve && q.Value+q.Fail != "":
		why = "only resolve takes a value or a failure, and not both"
	case q.Action != runs.Restart && (q.From != "" || q.DropEvents):
		why = "only restart takes from and drop_events"
	case q.Action == runs.Restart && q.Step != "": // ignoring it would run all steps again
		why = "restart takes its step as from"
	default:
		return nil
	}
	return actor.Fail("cannot-repair", "cannot repair the run: %s", why)
}

// AcceptsRestart reports whether the run has ended without success, and is as the sender of q has
// seen it.
//
// The rule: a request restarts a run at most once. The state cannot tell, because the run may have
// failed again when a request is resent. Without the count, its steps would have their effects a
// third time.
func (r Run) AcceptsRestart(q runs.Repair) bool {
	return (r.State == Failed || r.State == Terminated) &&
		cmp.Or(q.IfState, r.State) == r.State && cmp.Or(q.IfStep, r.Step) == r.Step &&
		q.IfRestarts == r.Restarts
}

// Restarted returns the run as it is after a restart.
func (r Run) Restarted() Run {
	return Run{State: Running, Version: r.Version, Nonce: r.Nonce, Started: r.Started,
		Events: r.Events, Trace: r.Trace, Deferrals: r.Deferrals, Restarts: r.Restarts + 1}
}

// Before returns the steps that a flow's restart keeps. An empty from means the beginning.
//
// The rule: after a compensation, no Step or Call is kept. An Undo names no step, so it may have
// undone any of them. With the result of a refunded charge, the run would ship the order unpaid.
func (all Steps) Before(from string) (Steps, error) {
	kept := Steps{}
	if from == "" {
		return kept, nil
	}

	forward := slices.DeleteFunc(slices.Collect(maps.Values(all)),
		func(s *Step) bool { return s.Undo })
	slices.SortFunc(forward, func(a, b *Step) int { return cmp.Compare(a.Number, b.Number) })
	names := make([]string, len(forward))
	for i, s := range forward {
		names[i] = s.Name
	}
	first := slices.Index(names, from)
	if first < 0 {
		first = slices.Index(names, strings.TrimSuffix(from, "#1"))
	}
	if first < 0 {
		return nil, RefuseUnknownStep(from, names)
	}

	isCompensated := all.HasUndo()
	for _, s := range forward[:first] {
		if isCompensated && (s.Kind == Work || s.Kind == Call) {
			return nil, RefuseRestart("its compensation may have undone the earlier step %q; "+
				"restart it from %[1]q, or from the beginning", s.Name)
		}
		kept[s.Name] = s
	}
	return kept, nil
}

// RefuseRestart returns the error of a restart that does not fit the run. Its name is not that of
// other refusals, by which tools recognize an owner that knows no restart.
func RefuseRestart(format string, args ...any) error {
	return actor.Fail("cannot-restart", "cannot restart the run: %s", fmt.Sprintf(format, args...))
}

// RefuseUnknownStep returns the error of a restart from a step that is not among names.
func RefuseUnknownStep(from string, names []string) error {
	const most = 20
	if len(names) == 0 {
		return RefuseRestart("it has no steps; restart it from the beginning")
	}

	var shown []string
	for _, name := range names[:min(len(names), most)] {
		shown = append(shown, strconv.Quote(name))
	}
	if len(names) > most {
		shown = append(shown, fmt.Sprintf("or one of %d more: see inspect", len(names)-most))
	}
	return RefuseRestart("it has no step %.300q to begin with; choose %s", from,
		strings.Join(shown, ", "))
}
