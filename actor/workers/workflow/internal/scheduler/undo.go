package scheduler

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// findRollback returns the last step up to a number that still needs its rollback, or nil. undo is
// the record of that rollback, if it has begun. A step that has failed is rolled back too, since it
// may have had its effect.
func (r *Run) findRollback(last int) (s, undo *Step) {
	for ; last > 0; last-- {
		if s = r.records.steps[last-1]; s == nil || s.Rollback == nil || s.Tries == 0 {
			continue
		}
		undo = r.records.byIdentity[identity{parent: s.Number, count: s.Count, kind: s.Kind,
			label: s.Label, undo: true}]
		if undo == nil || !undo.Finished() || undo.App != "" {
			return s, undo
		}
	}
	return nil, nil
}

// findRollback is Run.findRollback, in linear time for the whole pass.
func (p *Pass) findRollback() (s, undo *Step) {
	if p.undone < 0 {
		p.undone = len(p.run.records.steps)
	}
	if s, undo = p.run.findRollback(p.undone); s != nil {
		p.undone = s.Number
	}
	return s, undo
}

// rollBack decides for a run that rolls back, once no attempt runs and the code has its results.
func (p *Pass) rollBack(c Conditions) Decision {
	r, h := p.run, &p.run.Head
	s, undo := p.findRollback()
	if undo == nil {
		undo = &Step{Step: journal.Step{Kind: s.Kind, Undo: true}, Label: s.Label, Count: s.Count,
			Parent: s.Number, Config: s.Rollback}
		r.addStep(undo, c.Now)
	}
	h.Step = s.Label
	switch a := p.asked[s]; {
	case undo.Finished(): // a rollback is never skipped
		d := r.Stick(fmt.Sprintf("the rollback of step %q has failed: %s: %s; the run had ended "+
			"with: %s", s.Label, undo.App, undo.Error, h.Cause), c.Now)
		h.UndoFailed, d.Until = true, 0 // only a repair helps
		return d
	case a == nil && !p.code.Idle && c.Now < p.active+busyTime:
		return Decision{Until: p.active + busyTime}
	case a == nil && p.outcome != nil && describeFailure(p.outcome.Result) != h.Cause &&
		p.outcome.Verdict == program.Threw:
		return p.stickBriefly(fmt.Sprintf("the code does not reach the rollback of step %q, "+
			"because run() has thrown %s", s.Label, describeFailure(p.outcome.Result)), c.Now)
	case a == nil || !a.hasRollback:
		return r.Stick(fmt.Sprintf("the code does not reach the rollback of step %q; deploy code "+
			"that does, or undo the step yourself and use runs resolve", s.Label), c.Now)
	case undo.Due > c.Now:
		r.proceed(undo)
		return Decision{Stops: c.Hurries || undo.Due-c.Now > shortWait, Until: undo.Due,
			Failing: undo.Failing()}
	default:
		number := p.beginAttempt(undo, false, c.Now)
		order := Order{Step: s.Label, CauseKey: FailureKey, Order: program.Order{
			Action: program.Rollback, Ask: a.id, Attempt: number, Count: s.Count, Try: s.Tries,
			Excused: s.Tries - undo.Spent(), Given: s.Config.Given}}
		if s.App == "" {
			order.ResultKey = s.findValueKey()
		}
		return Decision{Orders: []Order{order}, Failing: undo.Failing()}
	}
}
