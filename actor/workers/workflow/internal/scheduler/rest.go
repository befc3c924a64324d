package scheduler

import (
	"maps"
	"slices"
)

// An attempt may wait in a nested step for days. Its pass then rests: it stays in memory, but needs
// no place. If the pass cannot stay, it suspends such attempts. Their callbacks run again when the
// wait is over, and get the stored results of their nested steps.

// graceTime is the longest nested wait that a stop sits out to keep a step from being blocked.
// It is below the default of --drain-timeout.
const graceTime = 20_000

// onlyWaits reports whether the pass must stay in memory, and cannot go on before a time or an
// event. It stays for its attempts, or for a distant timer.
func (p *Pass) onlyWaits(halts bool, now int64) bool {
	isQuiet := p.code.Dormant || p.code.Idle && len(p.attempts) > 0
	if !isQuiet || len(p.open) == 0 || len(p.finished)+len(p.refused) > 0 {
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

// hasLongNestedWait reports whether a running attempt has a nested step that is not due soon.
func (p *Pass) hasLongNestedWait(now int64) bool {
	for _, a := range p.open {
		if a.parent != nil && !a.parent.hasEnded && a.step.Due-now > shortWait {
			return true
		}
	}
	return false
}

// suspends reports whether to suspend the attempts, which only wait. The first wait ends at due.
//
// The rule: what can wait for an attempt does so, because a suspended callback repeats all that it
// has sent. Otherwise each deployment or pause would repeat effects. After a setback, run() needs a
// new pass, and after a halt the workflow is gone. Those end the pass early only if that repeats
// nothing.
func (p *Pass) suspends(c Conditions, due int64) bool {
	var repeats, blocks bool
	for _, a := range p.attempts {
		repeats = repeats || a.hasSent
		blocks = blocks || !p.mayContinue(a)
	}

	if c.Suspends {
		return !blocks || due-c.Now > graceTime
	}
	return !repeats && (c.Halts || p.setback() != "")
}

// mayContinue reports whether the callback of an attempt may run again after a suspension.
func (p *Pass) mayContinue(a *attempt) bool {
	return !a.hasSent || !a.step.hasSingleAttempt()
}

// suspendAttempts ends the attempts, which only wait, and returns when the next pass is due. They
// use up no retry.
func (p *Pass) suspendAttempts(now int64) (until int64) {
	for _, number := range slices.Sorted(maps.Keys(p.attempts)) {
		if a := p.attempts[number]; !p.mayContinue(a) {
			a.step.Interrupt(now, "it had sent a request, and could not stay in memory for its "+
				"nested wait")
			p.saveExcused(a.step)
		}
	}
	p.holdDeadlines(now)

	for _, a := range p.open {
		s := a.step
		if s.isAttemptDue(now) && p.isWanted(a) { // the halt has held it back
			until = now
		}
		for outer := a.parent; outer != nil && !outer.hasEnded; outer = p.asked[outer.step].parent {
			if s.Due-s.Lead > outer.deadline {
				s.Lead, s.LeadOf = s.Due-outer.deadline, outer.step.Number
				p.run.saveStep(s)
			}
		}
	}

	for _, a := range p.open {
		if s := a.step; s.Trying {
			s.Trying = false
			s.Excused++
			p.run.saveStep(s)
		}
	}
	if p.run.Head.Undo != "" { // a rollback need not wait for them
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
	if !p.code.Idle && !p.code.Dormant || p.run.records.done >= p.firstNew {
		return
	}

	for _, a := range p.open {
		s := a.step
		for outer := a.parent; outer != nil && s.Lead > 0; outer = p.asked[outer.step].parent {
			if outer.step.Number == s.LeadOf && outer.deadline != 0 {
				outer.deadline = min(outer.deadline, s.Due-s.Lead)
			}
		}
	}
}
