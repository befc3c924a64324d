package scheduler

import "github.com/ringfence/ringfence/actor/flow/internal/journal"

// An attempt may wait in a nested step for days. Its pass then rests: it stays in memory, but needs
// no place. A halt suspends such attempts. Their callbacks run again when the wait is over, and get
// the stored results of their nested steps.

// onlyWaits reports whether attempts run, and none can go on before a time or an event.
func (p *Pass) onlyWaits(halts bool, now int64) bool {
	if len(p.attempts) == 0 || !p.code.Idle || len(p.finished)+len(p.refused) > 0 {
		return false
	}

	waits := map[*attempt]bool{}
	for _, a := range p.open {
		if p.mayBegin(a, halts, now) {
			return false
		}
		if !a.step.Finished() {
			waits[a.parent] = true
		}
	}

	for _, a := range p.attempts {
		if !waits[a] || a.deadline <= now {
			return false
		}
	}
	return true
}

// suspendAttempts ends the attempts, which only wait, and returns when the next pass is due. They
// use up no retry.
func (p *Pass) suspendAttempts(now int64) (until int64) {
	for _, a := range p.open {
		s := a.step
		switch {
		case s.isAttemptDue(now) && p.isWanted(a): // the halt has held it back
			until = now
		case s.Kind != journal.Work && a.parent != nil && !a.parent.hasEnded &&
			s.Due-s.Lead > a.parent.deadline:
			s.Lead = s.Due - a.parent.deadline
			p.run.saveStep(s)
		}
	}

	for _, a := range p.open {
		if s := a.step; s.Trying {
			s.Trying = false
			s.Excused++
			p.run.saveStep(s)
		}
	}
	if p.run.Head.Undo != "" { // the rollbacks need not wait for them any more
		until = now
	}
	clear(p.attempts)

	_, due := p.reviewOpenSteps(now)
	p.run.Head.Waiting = true
	return findEarlier(until, due)
}

// restoreDeadlines lets an attempt that continues a suspended one time out when that would have. It
// does not once a wait has ended: an outage may have made the pass late.
func (p *Pass) restoreDeadlines() {
	if !p.code.Idle || p.run.records.done >= p.firstNew {
		return
	}

	for _, a := range p.open {
		if s := a.step; s.Lead > 0 && a.parent != nil && a.parent.deadline != 0 {
			a.parent.deadline = min(a.parent.deadline, s.Due-s.Lead)
		}
	}
}
