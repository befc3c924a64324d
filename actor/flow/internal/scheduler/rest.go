package scheduler

// An attempt may wait in a nested step for days. Its pass then rests: it stays in memory, but needs
// no place. A halt suspends such attempts. Their callbacks run again when the wait is over, and get
// the stored results of their nested steps.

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

// suspendAttempts ends the attempts, which only wait, and returns when the next pass is due. They
// use up no retry.
func (p *Pass) suspendAttempts(now int64) (until int64) {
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
	if p.run.Head.Undo != "" || p.halts { // a rollback or an attempt need not wait for them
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
