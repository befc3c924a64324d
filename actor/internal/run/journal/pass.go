package journal

import (
	"cmp"
	"fmt"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/host/retry"
)

// Steps are the stored steps of a run, by name.
type Steps map[string]*Step

// HasUndo reports whether a step of the undoing is stored.
func (all Steps) HasUndo() bool {
	for _, s := range all {
		if s.Undo {
			return true
		}
	}
	return false
}

// Pass compares one pass over a run's function with the stored steps. Its errors say why the run is
// stuck.
type Pass struct {
	steps Steps
	met   map[string]bool
	unmet int    // stored steps that it has not met
	last  string // the step that it has met last

	undoing bool
	forward int    // steps that it has met before the undoing
	failed  string // the last step before the undoing
	cause   string // of the undoing
}

// Begin begins a pass. The caller adds each step to steps when it has stored it.
func Begin(steps Steps) *Pass {
	p := &Pass{steps: steps, met: make(map[string]bool, len(steps)+1)}
	for _, s := range steps {
		if !s.Optional {
			p.unmet++
		}
	}
	return p
}

// CheckName returns an error if name cannot be that of a step or an event.
func CheckName(name string) error {
	if name == "" || len(name) > MaxName || !utf8.ValidString(name) {
		return fmt.Errorf("cannot use the name %.60q: want 1 to %d bytes of UTF-8", name, MaxName)
	}
	return nil
}

// Last returns the name of the step that the pass has met last.
func (p *Pass) Last() string { return p.last }

// Replays reports whether a stored step is still ahead, so that an earlier pass has been here.
func (p *Pass) Replays() bool { return p.unmet > 0 }

// Meet returns a copy of the record of the step that the code has reached, or a new record.
func (p *Pass) Meet(name, kind string, canceled bool, now int64) (Step, error) {
	if err := CheckName(name); err != nil {
		return Step{}, err
	}
	p.last = name
	if p.met[name] {
		return Step{}, fmt.Errorf("the name %q is used for two steps; in a loop, add the index "+
			"to each name but the first, which this run has stored", name)
	}
	p.met[name] = true
	s, stored := p.steps[name]
	switch {
	case !stored:
		return Step{Name: name, Number: len(p.steps) + 1, Kind: kind, Undo: p.undoing, Began: now},
			cmp.Or(p.matches(), p.checkRoom(name, canceled))
	case s.Undo != p.undoing:
		return Step{}, changed("step %q has moved into or out of an Undo", name)
	case !s.Optional:
		p.unmet--
	}
	switch {
	case s.Finished():
		return *s, nil
	case s.Kind != kind:
		return Step{}, changed("step %q began as a %s, and is now a %s", name, s.Kind, kind)
	}
	return *s, p.matches()
}

// checkRoom refuses a new step beyond the limits. They must not block the clean-up: the undoing has
// steps of its own, and a full run has room for the step that its Cancel fails.
func (p *Pass) checkRoom(name string, canceled bool) error {
	switch n := len(p.steps); {
	case p.undoing:
		if n-p.forward >= max(MaxSteps, p.forward) {
			return fmt.Errorf("cannot begin step %q: the undoing has 1,000 steps, which is the "+
				"limit; undo the rest by hand, and deploy code that leaves it out", name)
		}
	case n > MaxSteps || n == MaxSteps && !canceled:
		return fmt.Errorf("cannot begin step %q: the run has 1,000 steps, which is the limit; "+
			"Cancel it, or deploy code that returns here", name)
	}
	return nil
}

// matches returns an error unless the pass has met every stored step. Nothing may begin or end
// before that. Otherwise a step that was renamed would run twice, and one that was removed would
// not be undone.
func (p *Pass) matches() error {
	if p.unmet == 0 {
		return nil
	}
	var first *Step
	for name, s := range p.steps {
		if !p.met[name] && !s.Optional && (first == nil || s.Number < first.Number) {
			first = s
		}
	}
	return fmt.Errorf("the code does not reach the stored step %q; if that was renamed, name it "+
		"with Flow.Renamed; otherwise keep the old code path for this run: use Flow.Version if "+
		"the change came with a new version, and Flow.Has if not", first.Name)
}

func changed(format string, args ...any) error {
	return fmt.Errorf(format+"; keep the old code path for this run, using Flow.Version "+
		"or Flow.Has", args...)
}

// Cancel finishes s if the run was canceled, and reports that. A Call that has left must end first,
// or nobody would know whether to undo it.
func (p *Pass) Cancel(r *Run, s *Step, now int64) bool {
	if !r.Cancel || p.undoing || s.Tag != "" {
		return false
	}
	r.Cancel, r.Canceled = false, true
	s.Fail(now, "canceled", fmt.Sprintf("the run was canceled at step %q", s.Name))
	return true
}

// Undo notes that the run's function has returned an error.
func (p *Pass) Undo(cause string) {
	p.undoing, p.failed, p.cause = true, p.last, retry.Cut(cause)
	p.forward = len(p.met)
}

// Undoes reports whether the run has failed, and the pass has begun to undo it. Code that fails
// before a stored step does not fit the run, which goes on once that is corrected.
func (p *Pass) Undoes() bool { return p.undoing && p.unmet == 0 }

// At returns the run while the pass works on s.
func (p *Pass) At(r Run, s *Step) Run {
	r.State, r.Step, r.Error = Running, s.Name, cmp.Or(p.cause, s.Failing().Error)
	if !s.Finished() {
		r.Error = cmp.Or(r.Error, s.Aside)
	}
	r.Since, r.Looks = 0, 0
	if p.undoing {
		r.State = Undoing
	}
	return r
}

// End returns the run after its function has returned, and all that was to be undone.
func (p *Pass) End(r Run, now int64) (Run, error) {
	r.State = Done
	r.Step = p.failed
	r.Error = p.cause
	r.Ended = now
	r.Since, r.Looks, r.Cancel = 0, 0, false
	if p.undoing {
		r.State = Failed
	}
	return r, p.matches()
}
