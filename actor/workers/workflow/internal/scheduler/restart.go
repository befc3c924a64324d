package scheduler

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// RestartPoint names the first step that a restart runs again.
type RestartPoint struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Count int    `json:"count"`
}

// BeginRestart changes only Head. Store that, and then call FinishRestart: its deletions may take
// many batches. from may be nil. BeginRestart needs the steps.
func (r *Run) BeginRestart(from *RestartPoint) error {
	first := 1
	if from != nil {
		s := r.records.byIdentity[identity{kind: from.Kind, label: from.Name, count: from.Count}]
		if s == nil {
			return Refuse("instance.cannot_restart", "Step %q not found in execution history, "+
				"outside of other steps", from.Name)
		}
		first = s.Number
	}
	r.restartAt(first, false)
	return nil
}

func (r *Run) restartAt(first int, keepsEvents bool) {
	old := r.Head
	r.Head = Head{Run: old.Restarted(), Retention: old.Retention, Generation: old.Generation + 1,
		Discard: first, KeepsEvents: keepsEvents, LastEvent: old.LastEvent, Rollbacks: old.Rollbacks}
	if r.findRolledBack() != nil {
		r.Head.Rollbacks++
	}
}

// restartForOperator is stricter than BeginRestart, which follows Cloudflare.
func (r *Run) restartForOperator(q runs.Repair, now int64) (bool, error) {
	if !r.Head.AcceptsRestart(q) {
		return false, nil
	}

	first := 1
	if q.From != "" {
		from, err := r.findRestartPoint(q.From)
		if err != nil {
			return false, err
		}
		first = from.Number
	}
	// The rule: no step that has been rolled back keeps its result. With that of a refunded charge,
	// the run would ship the order unpaid.
	if s := r.findRolledBack(); s != nil && s.Number < first {
		return false, journal.RefuseRestart("the earlier step %q has been rolled back; restart it "+
			"from %[1]q, or from the beginning", s.Describe())
	}

	r.renewOpenSteps(first, now)
	r.restartAt(first, !q.DropEvents)
	return true, nil
}

// renewOpenSteps gives new attempts and timeouts to the earlier steps that the run's end has left
// without a result. Otherwise they would fail the run again, for the time that it lay failed.
func (r *Run) renewOpenSteps(first int, now int64) {
	for s := range r.eachStep {
		switch {
		case s.Number >= first, s.Finished(), s.Kind == journal.Sleep:
			continue
		case s.Kind == journal.Wait:
			s.Due = findDue(now, s.Timeout)
		default:
			s.Reopen()
		}
		r.saveStep(s)
	}
}

// findRestartPoint returns the first step of a name that is neither nested nor a rollback.
func (r *Run) findRestartPoint(name string) (*Step, error) {
	var names []string
	for s := range r.eachStep {
		if s.Parent != 0 {
			continue
		}
		if name == s.Label || name == fmt.Sprintf("%s#%d", s.Label, s.Count) {
			return s, nil
		}
		names = append(names, s.Describe())
	}
	return nil, journal.RefuseUnknownStep(name, names)
}

// findRolledBack returns the first step whose rollback has begun, or nil.
func (r *Run) findRolledBack() (first *Step) {
	for undo := range r.eachStep {
		s := r.parent(undo)
		if undo.Undo && s != nil && (first == nil || s.Number < first.Number) {
			first = s
		}
	}
	return first
}

// parent returns the step that s is nested in or rolls back, or nil.
func (r *Run) parent(s *Step) *Step {
	if s.Parent < 1 || s.Parent >= s.Number {
		return nil
	}
	return r.records.steps[s.Parent-1]
}

// FinishRestart deletes the steps that are to run again. Unless the restart keeps events, it also
// deletes those that no wait has taken.
func (r *Run) FinishRestart() {
	h := &r.Head
	var events []Event
	for _, queue := range r.records.events {
		for _, e := range queue {
			if h.KeepsEvents {
				events = append(events, e)
			} else {
				r.remove(e.Key(), formatKey(PayloadKey, e.Number))
			}
		}
	}

	// The newest go first, so that returnsEvent still finds a step's parents after a crash.
	var kept []*Step
	for _, s := range slices.Backward(r.records.steps) {
		switch {
		case s == nil:
		case s.Number < h.Discard:
			kept = append(kept, s)
		case h.KeepsEvents && r.returnsEvent(s):
			e := Event{Number: s.Event, Type: s.Type, Sent: s.Sent, Size: s.Size}
			events = append(events, e)
			r.changes = append(r.changes,
				Change{Put: map[string]any{e.Key(): e}, Delete: []string{s.Key()}})
		default:
			r.remove(s.Key(), s.findValueKey())
		}
	}
	r.remove(journal.OutputKey, FailureKey)

	r.records = &records{byIdentity: map[identity]*Step{}, events: map[string][]Event{}}
	h.Discard, h.KeepsEvents = 0, false
	h.Events, h.Bytes = len(events), 0
	for _, s := range kept {
		r.records.add(s)
		h.Bytes += s.Size
	}
	slices.SortFunc(events, func(a, b Event) int { return cmp.Compare(a.Number, b.Number) })
	for _, e := range events {
		r.records.events[e.Type] = append(r.records.events[e.Type], e)
		h.Bytes += e.Size
	}
}

// returnsEvent reports whether s has taken an event, and will wait for it again. A wait within a
// rollback or a kept result will not, and its event would answer another wait.
func (r *Run) returnsEvent(s *Step) bool {
	for outer := r.parent(s); outer != nil; outer = r.parent(outer) {
		if outer.Undo || outer.Number < r.Head.Discard && outer.Finished() {
			return false
		}
	}
	return s.Event != 0
}

// remove deletes the keys that are not empty.
func (r *Run) remove(keys ...string) {
	keys = slices.DeleteFunc(keys, func(key string) bool { return key == "" })
	r.changes = append(r.changes, Change{Delete: keys})
}
