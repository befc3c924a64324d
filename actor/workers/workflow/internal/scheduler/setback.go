package scheduler

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// setback says why the exception of run() fails only this pass, or returns "".
//
// The rule: a stored step proves that the code once got further, so an exception before it does not
// fail the run. Nor does an error of the system. Otherwise a bad deployment, or the loss of a node,
// would roll finished work back, and nothing reverses that.
func (p *Pass) setback() string {
	const metOutage = "code outside of steps has met an error of the cluster, and is tried again: "
	switch {
	case p.run.Head.Undo != "":
		return ""
	case p.isMisled, p.outcome != nil && p.isAstray():
		return metOutage + p.outage
	case p.outcome == nil || p.outcome.Verdict != program.Threw:
		return ""
	}

	thrown := describeFailure(p.outcome.Result)
	if p.outcome.IsTransient {
		return metOutage + thrown
	}
	for s := range p.run.eachStep {
		// New code may drop other steps, and must still be able to fail its run.
		isNeeded := s == p.newest || s.Rollback != nil && s.Tries > 0
		if isNeeded && s.Parent == 0 && p.asked[s] == nil {
			return fmt.Sprintf("run() has thrown before it reached the stored step %q: %s",
				s.Describe(), thrown)
		}
	}
	return ""
}

// isBehind reports whether the replay has yet to reach the newest stored step.
func (p *Pass) isBehind() bool { return p.newest != nil && p.asked[p.newest] == nil }

// isAstray reports whether an error of the system may have led the replay off its stored steps. It
// may then neither begin a new step nor end the run. Otherwise a catch around the whole run would
// refund a paid order because a node has died.
func (p *Pass) isAstray() bool { return p.outage != "" && p.isBehind() }

// endReplay ends a pass after a setback, once no other branch can reach the stored steps.
func (p *Pass) endReplay(why string, now int64) Decision {
	if until := p.active + catchUpTime; !p.code.Idle && now < until {
		return Decision{Until: until}
	}
	return p.stickBriefly(why, now)
}

// stickBriefly is Run.Stick for a cause that may pass by itself. The first looks come soon.
func (p *Pass) stickBriefly(why string, now int64) Decision {
	h := &p.run.Head
	// An open step lets the run proceed for a moment. That must not shorten the pauses again.
	if p.before.State == journal.Stuck && p.run.records.done < p.firstNew {
		h.State, h.Since, h.Looks = journal.Stuck, p.before.Since, p.before.Looks
	}

	d := p.run.Stick(why, now)
	if d.Until != 0 {
		d.Until = min(d.Until, now+retry.Delay(h.Looks, 0))
		d.Failing.Retry = d.Until
	}
	return d
}
