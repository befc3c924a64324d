package scheduler

import (
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// The rule: a step with a single attempt never begins again by itself. If that attempt is lost
// through no fault of its own, the step is blocked, and its run is stuck until an operator repairs
// it. Nobody knows whether the step has had its effect: another attempt could charge twice, and a
// failure would roll finished work back.

// never is the Due of a blocked step: the year 2200. Nothing else marks the stored step.
const never = 7_258_118_400_000

func (s *Step) isBlocked() bool {
	return s.hasSingleAttempt() && s.Due >= never
}

func (s *Step) hasSingleAttempt() bool {
	return s.Kind == journal.Work && s.Config.Retries == 0
}

// saveExcused stores a step whose attempt has used up no retry. It blocks a single attempt.
func (p *Pass) saveExcused(s *Step) {
	if s.hasSingleAttempt() {
		s.Due = never
		p.blocked = append(p.blocked, s)
	}
	p.run.saveStep(s)
}

// isStuckAt reports whether s is blocked, and the run still needs it.
func (r *Run) isStuckAt(s *Step) bool {
	for outer := r.parent(s); outer != nil && !s.Undo; outer = r.parent(outer) {
		if !r.isObstacle(outer) {
			return false
		}
	}
	return s.isBlocked() && r.isObstacle(s)
}

// blockedStep returns the first step at which the run is stuck, or nil.
func (p *Pass) blockedStep() *Step {
	for _, s := range p.blocked {
		if p.run.isStuckAt(s) {
			return s
		}
	}
	return nil
}

// stickIfBlocked makes the run stuck if a step is blocked. The pass may continue for its attempts.
// No further one is planned, because only a repair helps.
func (p *Pass) stickIfBlocked(d Decision) Decision {
	h := &p.run.Head
	if p.isOvertaken() || h.State == journal.Paused {
		return d
	}
	s := p.blockedStep()
	if s == nil {
		return d
	}

	h.Run, _ = h.Run.Stick(s.Label, p.explainBlock(s), s.Failing().Since)
	h.Looks = 1 // or each decision would write the head

	d.Failing = retry.Failure{} // operators find the run in the index
	if d.Stops {
		d.Until = 0
		h.Awaits = ""
	}
	return d
}

// explainBlock returns the error of a run that is stuck at s. It names all that a repair touches.
// Otherwise a retry would repeat a step that nobody has checked, and a resolve would skip a wait
// for approval.
func (p *Pass) explainBlock(s *Step) string {
	var blocked, nested []*Step
	for _, open := range p.run.listObstacles("") { // a parent comes before its nested steps
		switch {
		case p.run.isStuckAt(open):
			blocked = append(blocked, open)
		case open.Parent != 0 && slices.Contains(blocked, p.run.parent(open)):
			nested = append(nested, open)
		}
	}

	form := "step %s has no retries, and may have had its effect"
	switch {
	case len(blocked) > 1:
		form = "steps %s have no retries, and each may have had its effect"
	case s.Undo:
		form = "the rollback of " + form
	}

	why := fmt.Sprintf(form, listSteps(blocked)) + "; check that, and use runs retry or runs resolve"
	if len(nested) > 0 {
		why += ", which also skips the nested " + listSteps(nested)
	}
	return why + "; " + s.Failing().Error
}

// holdDeadlines stops the timeouts of the attempts around a blocked step, and begins them again
// after its repair. Otherwise such an attempt would time out, and its retry would repeat the step.
func (p *Pass) holdDeadlines(now int64) {
	if len(p.blocked) == 0 {
		return
	}

	held := map[*Step]bool{}
	for _, s := range p.blocked {
		if !p.run.isStuckAt(s) {
			continue
		}
		for ; s != nil; s = p.run.parent(s) {
			held[s] = true
		}
	}

	for _, a := range p.attempts {
		switch {
		case a.deadline == 0:
		case held[a.step]:
			a.deadline = never
		case a.deadline >= never:
			a.deadline = findDue(now, a.step.Config.Timeout)
		}
	}
}
