package scheduler

import (
	"cmp"
	"errors"
	"slices"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Run is the records of a run. Its methods change them in memory, and the caller must store Head
// and the Changes before anything follows from them. Methods that need the steps say so.
type Run struct {
	Head Head

	records *records // nil until Load
	changes []Change
	changed map[*Step]bool // the steps that changes has
}

type records struct {
	steps      []*Step // by their numbers, from 1; an import may leave gaps, which are nil
	byIdentity map[identity]*Step
	events     map[string][]Event // by type, oldest first
	done       int                // the highest Step.Done
	counted    int                // steps within the workflow's limit
	sleeps     int
}

// Change is writes that must be in one batch. Changes must be stored in their order.
type Change struct {
	Step   *Step // may be nil
	Put    map[string]any
	Delete []string
}

// TakeChanges returns the changes since the last call.
func (r *Run) TakeChanges() []Change {
	all := r.changes
	r.changes, r.changed = nil, nil
	return all
}

// IsLoaded reports whether the run has its steps.
func (r *Run) IsLoaded() bool { return r.records != nil }

// Unload frees the steps.
func (r *Run) Unload() { r.records = nil }

// Load gives the run its steps and events, and completes a restart that was interrupted.
func (r *Run) Load(steps []*Step, events []Event) error {
	for _, s := range steps {
		if s == nil || s.Number < 1 || s.Number > maxNumber ||
			s.Kind == journal.Work && s.Config == nil {
			return errors.New("cannot read the run: the record of a step is damaged")
		}
	}
	slices.SortFunc(events, func(a, b Event) int { return cmp.Compare(a.Number, b.Number) })
	r.records = &records{byIdentity: map[identity]*Step{}, events: map[string][]Event{}}
	r.Head.Events, r.Head.Bytes = len(events), 0 // a crash may have come before the head's batch
	for _, e := range events {
		r.records.events[e.Type] = append(r.records.events[e.Type], e)
		r.Head.Bytes += e.Size
	}
	for _, s := range steps {
		r.records.add(s)
		r.Head.Bytes += s.Size
	}
	if r.Head.Discard != 0 {
		r.FinishRestart()
	}
	return nil
}

func (all *records) add(s *Step) {
	for len(all.steps) < s.Number {
		all.steps = append(all.steps, nil)
	}
	all.steps[s.Number-1], all.byIdentity[s.identify()] = s, s
	all.done = max(all.done, s.Done)
	switch {
	case s.Kind == journal.Sleep:
		all.sleeps++
	case !s.Undo:
		all.counted++
	}
}

// eachStep yields the steps in the order in which they began.
func (r *Run) eachStep(yield func(*Step) bool) {
	for _, s := range r.records.steps {
		if s != nil && !yield(s) {
			return
		}
	}
}

// addStep numbers a new step.
func (r *Run) addStep(s *Step, now int64) {
	s.Number, s.Began = len(r.records.steps)+1, now
	r.records.add(s)
	r.saveStep(s)
}

func (r *Run) saveStep(s *Step) {
	if r.changed == nil {
		r.changed = map[*Step]bool{}
	}
	if !r.changed[s] {
		r.changed[s], r.changes = true, append(r.changes, Change{Step: s})
	}
}

// finishStep gives a step its place in the order of results, and stores it together with c. An
// earlier change must not store it, because the finished record would then precede its value.
func (r *Run) finishStep(s *Step, c Change) {
	r.records.done++
	s.Done, c.Step = r.records.done, s
	if r.changed[s] {
		for i, earlier := range slices.Backward(r.changes) {
			if earlier.Step == s {
				r.changes[i].Step = nil
				break
			}
		}
	} else if r.changed == nil {
		r.changed = map[*Step]bool{}
	}
	r.changed[s], r.changes, r.Head.Waiting = true, append(r.changes, c), false
}

// giveResult finishes a step with a value or an exception.
func (r *Run) giveResult(s *Step, result program.Result, now int64) {
	s.Succeed(now, false)
	if result.Name != "" {
		s.Fail(now, result.Name, result.Message)
	}
	var c Change
	if len(result.Value)+len(result.JSON) > 0 {
		s.HasValue, s.Size = true, result.Size()
		c.Put = map[string]any{s.findValueKey(): result}
		r.Head.Bytes += s.Size
	}
	r.finishStep(s, c)
}

func (r *Run) put(key string, value any) {
	r.changes = append(r.changes, Change{Put: map[string]any{key: value}})
}

// proceed notes that the run is not stuck, and at which step it is. s may be nil.
func (r *Run) proceed(s *Step) {
	h := &r.Head
	h.State, h.Since, h.Looks = journal.Running, 0, 0
	if h.Undo != "" {
		h.State, h.Error = journal.Undoing, h.Cause
	} else {
		h.Error = ""
		if s != nil {
			h.Error = s.Failing().Error
		}
	}
	if s != nil {
		h.Step = s.Label
	}
}

// beginUndo lets the run end in a state after its rollbacks, unless it is on that way already.
func (r *Run) beginUndo(state string, why program.Result) {
	if h := &r.Head; h.Undo == "" {
		if why.Size() > MaxValue {
			why.Value = nil
		}
		r.put(FailureKey, why)
		h.Stack = ""
		h.Undo, h.Cut, h.Cause = state, r.records.done, retry.Cut(describeFailure(why))
		h.Pausing, h.Paused, h.Waiting = false, 0, false
		r.proceed(nil)
	}
}

func describeFailure(r program.Result) string { return r.Name + ": " + r.Message }

func (r *Run) end(state string, now int64) {
	h := &r.Head
	h.State = state
	h.Ended = now
	h.Error = ""
	h.Since = 0
	h.Looks = 0
	h.Waiting = false
	h.Pausing = false
	h.Paused = 0
	h.UndoFailed = false
	h.Awaits = ""
	if state == journal.Failed {
		h.Error = h.Cause
	}
}

// FindExpiry returns when a run that has ended is deleted.
func (h *Head) FindExpiry() int64 {
	kept := h.Retention.Success
	if h.State == journal.Failed {
		kept = h.Retention.Error
	}
	return h.Ended + cmp.Or(kept, journal.KeptFor)
}

// DescribeStatus returns the status for JavaScript. A run whose rollback has failed has ended for
// its code, as on Cloudflare, although an operator can still complete it.
func (h *Head) DescribeStatus() string {
	state := h.State
	if h.UndoFailed {
		state = h.Undo
	}
	switch {
	case state == journal.Done:
		return "complete"
	case state == journal.Failed:
		return "errored"
	case state == journal.Terminated, state == journal.Paused:
		return state
	case h.Undo == journal.Terminated:
		return "rollingBack"
	case h.Pausing:
		return "waitingForPause"
	case h.Undo == "" && (h.Waiting || state == journal.Stuck):
		return "waiting"
	}
	return "running"
}
