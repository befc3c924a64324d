package scheduler

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// endWaits finishes the sleeps and waits that are over, in the order in which they would have ended
// if the pass were never late. Otherwise an outage could change the winner of a race.
func (p *Pass) endWaits(now int64) {
	type ending struct {
		step  *Step
		at    int64
		event Event // zero: none
	}
	var all []ending
	queues := p.run.records.events
	for _, a := range p.open {
		s := a.step
		if s.Kind == journal.Work || s.Finished() || !p.isWanted(a) || p.isSuperseded(a) {
			continue
		}
		// An event that came after the timeout stays for the next wait.
		if queue := queues[s.Type]; len(queue) > 0 && queue[0].Sent <= s.Due {
			all = append(all, ending{s, max(queue[0].Sent, s.Began), queue[0]})
			queues[s.Type] = queue[1:]
		} else if s.Due <= now {
			all = append(all, ending{step: s, at: s.Due})
		}
	}
	slices.SortStableFunc(all, func(a, b ending) int { return cmp.Compare(a.at, b.at) })
	for _, e := range all {
		var c Change
		s := e.step
		if s.IsTime || e.event.Number != 0 {
			s.At = max(s.At, cmp.Or(e.event.Sent, s.Due))
		} else {
			s.At += s.Due - s.Began
		}
		switch {
		case e.event.Number != 0:
			s.Succeed(now, true)
			s.Event, s.Sent, s.Size = e.event.Number, e.event.Sent, e.event.Size
			c.Delete = []string{e.event.Key()}
			p.run.Head.Events--
			p.run.Head.EmailChain = new(e.event.EmailChain)
		case s.Kind == journal.Wait:
			timeout := makeTimeout(s.Timeout)
			s.Fail(now, timeout.Name, timeout.Message)
		default:
			s.Succeed(now, false)
		}
		p.run.finishStep(s, c)
	}
}

// abandonNested fails the open steps of attempts that have failed, and the open waits of those that
// have returned. Until the next replay, such a wait would take the event that a later one needs.
func (p *Pass) abandonNested(now int64) {
	for _, a := range p.open {
		s := a.step
		switch {
		case a.parent == nil, s.Trying, s.Finished():
		case s.isBlocked() && p.run.Head.Undo != "": // the rollbacks wait for its parent
			p.run.giveResult(s, makeFatal("Step %q is abandoned: the instance is rolled back",
				s.Label), now)
		case !a.parent.hasEnded, a.parent.continues && p.run.isWithinOpenStep(s):
		case a.parent.step.Failed != s.Round, s.Kind == journal.Wait:
			p.run.giveResult(s, makeFatal("Step %q is abandoned: the attempt that it is nested "+
				"in has ended", s.Label), now)
		}
	}
}

// collectResults queues the results of the open steps that have finished.
func (p *Pass) collectResults() {
	p.open = slices.DeleteFunc(p.open, func(a *ask) bool {
		if a.step.Finished() {
			p.queueResult(a)
		}
		return a.step.Finished()
	})
}
