package scheduler

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// maxSkips is how many new steps in a row a probe skips in search of a stored one.
const maxSkips = 100

// Skips are the new steps that a probe has pretended to finish. A real pass would run them, and
// then find the stored steps that follow.
type Skips struct {
	Result program.Result // what each is said to return; set it before the first Probe
	First  string         // the name of the first, or empty
	// Twin is one that precedes a stored step, and has the name of a finished one. Steps of one name
	// are told apart by their order, so it may be the finished one, which would run again.
	Twin string

	twin      string // becomes Twin at the next stored step
	inRow     int
	unreached int // at the last skip
}

// Probe is Decide for a copy of a run. It settles the stored results, and begins nothing. When the
// code has got as far as it can, Probe stops, and returns the outcome of run() if there is one.
func (p *Pass) Probe(now int64) (d Decision, outcome *program.End) {
	if p.code.Obeyed < p.ordered || p.outcome == nil && p.holdResult(now) != 0 {
		return d, nil
	}
	if d.Orders = p.settleNext(now); d.Orders != nil {
		p.ordered++
		return d, nil
	}
	_, unreached := p.ListUnreached()
	if d.Orders = p.skipNewStep(unreached); d.Orders != nil {
		p.ordered++
		return d, nil
	}
	waits := len(p.open) > 0 || p.run.Head.Undo != ""     // then no new step becomes open
	hasEnded := p.outcome != nil && p.run.Head.Undo == "" // else a branch may yet reach a rollback
	d.Stops = hasEnded || p.code.Hung || waits && (p.code.Idle || unreached == 0)
	return d, p.outcome
}

// FindObstacle says why a run whose Probe has stopped would be stuck, or returns "".
func (p *Pass) FindObstacle() string {
	if p.run.Head.Undo == "" {
		if p.outcome == nil && len(p.open) == 0 && !p.isMisled {
			return "run() awaits a promise that nothing will settle, and no step is open"
		}
		return p.setback()
	}
	for s, _ := p.findRollback(); s != nil; s, _ = p.run.findRollback(s.Number - 1) {
		if a := p.asked[s]; s.Parent == 0 && (a == nil || !a.hasRollback) {
			return fmt.Sprintf("the code does not reach the rollback of step %q", s.Label)
		}
	}
	return ""
}

// skipNewStep returns the order that settles a new step which may hide stored ones, or nil.
func (p *Pass) skipNewStep(unreached int) []Order {
	k := &p.Skips
	if unreached < k.unreached {
		k.Twin, k.inRow = k.twin, 0
	}
	k.unreached = unreached
	if unreached == 0 || p.outcome != nil || !p.code.Idle || k.inRow == maxSkips {
		return nil
	}

	// Work comes first, because a new sleep may be the time limit of a race.
	i := slices.IndexFunc(p.open, func(a *ask) bool { return a.isNew && a.step.Kind == journal.Work })
	if i < 0 {
		i = slices.IndexFunc(p.open, func(a *ask) bool { return a.isNew })
	}
	if i < 0 {
		return nil
	}
	a := p.open[i]
	p.open = slices.Delete(p.open, i, i+1)
	k.First = cmp.Or(k.First, a.step.Label)
	k.inRow++

	id := a.step.identify()
	id.count--
	if s := p.run.records.byIdentity[id]; s != nil && s.Kind == journal.Work && s.Finished() {
		k.twin = cmp.Or(k.twin, s.Label)
	}
	return []Order{{Order: program.Order{Action: program.Settle, Ask: a.id, Result: k.Result}}}
}

// ListLost is ListUnreached for the finished steps. Only those can be repeated by a new name.
func (p *Pass) ListLost() (names string, count int) {
	steps := slices.DeleteFunc(p.findUnreached(), func(s *Step) bool { return !s.Finished() })
	return listSteps(steps), len(steps)
}
