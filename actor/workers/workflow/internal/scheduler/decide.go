package scheduler

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// shortWait is the longest wait that a pass spends in memory.
	shortWait = 5000
	// Each pass replays all earlier steps. If each wait ended its pass, the cost of a run would grow
	// with the square of its steps. So a long run lingers first, as a flow does.
	lingerFrom    = 16 // steps
	lingerPerStep = 20

	// busyTime is how long code outside of steps keeps a pass whose steps only wait.
	busyTime = 5 * 60 * 1000
	// catchUpTime is how long such code may take in a replay to reach a step whose result is next.
	catchUpTime = 10_000
	// outsideTime is how long such code may take if no step is open.
	outsideTime = 15 * 60 * 1000
)

// Conditions are what a pass must know of its surroundings.
type Conditions struct {
	Now int64
	// Halts lets no attempt begin, and ends the pass when none runs. The next one is due at once.
	Halts bool
	// Suspends is Halts for a cause that cannot wait, such as a stop: see Pass.suspends.
	Suspends bool
	// Yields is Halts, except while an attempt is in a long nested wait. The other branches would
	// stand still for days, and one of them may be what the attempt waits for.
	Yields bool
	// Hurries ends the pass at a short wait too.
	Hurries bool
	// Replays ends the pass after each new result, to find code that does not survive a replay.
	Replays bool
	// Rests says that the pass has given its place up: see Decision.Rests.
	Rests bool
}

// Decision is what follows once the run's changes are durable.
type Decision struct {
	Orders []Order
	// Stops ends the pass. Until is then the time of the next one, or 0 if none is planned.
	// Otherwise it is when to decide again if nothing happens, or 0.
	Stops bool
	Until int64

	// Rests says that the code only waits for steps, so the pass needs no place.
	Rests bool
	// Resumes says that the rest is over. Take a place, and decide again.
	Resumes bool

	Ended   []Ended
	Failing retry.Failure // of the step Head.Step, or of the stuck run
	// Replayed says that the code has got as far as it can, so that ListUnreached is final.
	Replayed bool
}

// Order is a program.Order whose Result and Cause may still have to be read from storage.
type Order struct {
	program.Order
	Step                string // the name of an attempt's step
	ResultKey, CauseKey string
}

// Decide changes the run, and says what its code must do next.
func (p *Pass) Decide(c Conditions) Decision {
	d := p.stickIfBlocked(p.decide(c))
	d.Ended = p.takeEnded()
	if len(d.Orders) > 0 {
		p.ordered++
	}
	return d
}

func (p *Pass) decide(c Conditions) Decision {
	r, h := p.run, &p.run.Head
	switch {
	case !h.Active():
		return Decision{Stops: true}
	case p.isOvertaken():
		return Decision{Stops: true, Until: c.Now}
	}
	if d, ends := p.endRun(c); ends {
		return d
	}
	halts := c.Halts || c.Suspends || c.Yields && !p.hasLongNestedWait(c.Now) || h.Pausing ||
		h.State == journal.Paused || p.blockedStep() != nil
	if len(p.attempts) == 0 && halts {
		return p.halt(c.Now, c.Now)
	}
	// The code may still ask for a step whose result is older than all that are queued.
	if p.code.Obeyed < p.ordered {
		return Decision{}
	}
	if len(p.finished) == 0 {
		p.abandonNested(c.Now)
		p.endWaits(c.Now)
		p.collectResults()
	}
	if c.Replays && len(p.attempts) == 0 && r.records.done >= p.firstNew {
		return Decision{Stops: true, Until: c.Now}
	}
	isSetBack := p.setback() != ""
	halts = halts || isSetBack
	if c.Rests && !c.Suspends && !p.onlyWaits(halts, c.Now) {
		return Decision{Resumes: true}
	}
	if until := p.holdResult(c.Now); until != 0 {
		return Decision{Until: until}
	}
	if orders := p.settleNext(c.Now); orders != nil {
		return Decision{Orders: orders}
	}
	if h.Undo != "" && len(p.attempts) == 0 {
		return p.rollBack(c)
	}
	if isSetBack && len(p.attempts) == 0 {
		return p.endReplay(p.setback(), c.Now)
	}

	p.restoreDeadlines()
	p.holdDeadlines(c.Now)
	orders := append(p.expireAttempts(c.Now), p.beginAttempts(halts, c.Now)...)
	d := p.planWait(c)
	d.Orders = orders
	d.Rests = !d.Stops && len(orders) == 0 && p.onlyWaits(halts, c.Now)
	if d.Rests && len(p.attempts) > 0 && p.suspends(c, d.Until) {
		return p.halt(p.suspendAttempts(c.Now), c.Now)
	}
	return d
}

// halt ends a pass without attempts. The next one is due at until, unless the run pauses.
func (p *Pass) halt(until, now int64) Decision {
	h := &p.run.Head
	if h.Pausing {
		p.run.completePause(now)
	}
	if h.State == journal.Paused {
		return Decision{Stops: true}
	}
	return Decision{Stops: true, Until: until}
}

// endRun takes the outcome of run(), and ends the run unless it has rollbacks left.
func (p *Pass) endRun(c Conditions) (d Decision, ends bool) {
	r, h := p.run, &p.run.Head
	if p.outcome != nil && p.outcome.Verdict == program.Unstarted {
		return r.Stick(p.outcome.Result.Message+"; deploy code that has it", c.Now), true
	}
	if p.outcome != nil && h.Undo == "" && p.setback() == "" && p.blockedStep() == nil {
		out := r.checkSize(*p.outcome, "run()")
		if out.Verdict == program.Returned {
			// The code may not have awaited its last steps. They get one attempt, and no result.
			d.Orders = p.beginAttempts(c.Halts || c.Suspends || c.Yields, c.Now)
			r.put(journal.OutputKey, out.Result)
			r.end(journal.Done, c.Now)
			d.Stops, d.Replayed = true, true
			return d, true
		}
		r.beginUndo(journal.Failed, out.Result)
		h.Stack = out.Stack
	}
	if h.Undo != "" {
		if s, _ := p.findRollback(); s == nil {
			r.end(h.Undo, c.Now)
			return Decision{Stops: true}, true
		}
	}
	return d, false
}

// holdResult returns until when the next result waits, or 0. It waits while the code is busy
// outside of steps, and may yet ask for an older one. Otherwise a branch that awaits a timer or a
// request before its step would lose a race in the replay that it has won before.
func (p *Pass) holdResult(now int64) int64 {
	for len(p.refused) == 0 && len(p.finished) > 0 && len(p.expected) > 0 &&
		p.expected[0].Done < p.finished[0].step.Done {
		switch {
		case p.asked[p.expected[0]] != nil || p.code.Idle:
			p.expected = p.expected[1:]
		case now < p.active+catchUpTime:
			return p.active + catchUpTime
		default: // the code has probably lost steps, and must not wait for each
			p.expected = nil
		}
	}
	return 0
}

// settleNext returns the order that settles the promise whose turn it is, or nil.
func (p *Pass) settleNext(now int64) []Order {
	if len(p.refused) > 0 {
		orders := p.refused
		p.refused = nil
		return orders
	}
	for len(p.finished) > 0 {
		a, s := p.finished[0], p.finished[0].step
		p.finished = p.finished[1:]
		if !p.isWanted(a) && s.Done > p.run.Head.Cut {
			continue
		}
		p.active, p.clock = now, max(p.clock, s.At)
		return []Order{{ResultKey: s.findValueKey(), Order: program.Order{Action: program.Settle,
			Ask: a.id, Time: s.Sent, Result: program.Result{Name: s.App, Message: s.Error}}}}
	}
	return nil
}

// planWait decides for a pass that has nothing more to do now.
func (p *Pass) planWait(c Conditions) (d Decision) {
	r, h := p.run, &p.run.Head
	at, due := p.reviewOpenSteps(c.Now)
	if at != nil {
		r.proceed(at)
		d.Failing = at.Failing()
	}
	for _, a := range p.attempts {
		due = findEarlier(due, a.deadline)
	}
	d.Until = due
	if len(p.attempts) > 0 {
		return d
	}
	if at == nil {
		switch {
		case p.code.Hung:
			return r.Stick("run() awaits a promise that nothing will settle, and no step is open",
				c.Now)
		case c.Now >= p.active+outsideTime:
			return r.Stick(fmt.Sprintf("code outside of steps has run for %d minutes; move it "+
				"into a step", outsideTime/60_000), c.Now)
		}
		return Decision{Until: p.active + outsideTime}
	}
	h.Waiting = true
	stays := p.active
	switch steps := int64(len(r.records.steps)); {
	case !p.code.Idle: // its branch would stand still until the next pass
		stays += busyTime
	case c.Hurries:
	case due-c.Now <= shortWait:
		return d
	case steps >= lingerFrom:
		stays += min(steps*lingerPerStep, shortWait)
	}
	d.Stops, d.Replayed = c.Now >= stays, p.code.Idle
	if !d.Stops {
		d.Until = min(due, stays)
	}
	return d
}

// reviewOpenSteps returns the step that operators should see, and when the first one is due. It
// also notes which events the run awaits.
func (p *Pass) reviewOpenSteps(now int64) (at *Step, due int64) {
	h := &p.run.Head
	h.Awaits = ""
	rank := func(s *Step) int {
		switch {
		case len(s.Failures) > 0:
			return 2
		case s.Trying:
			return 1
		}
		return 0
	}
	for _, a := range p.open {
		s := a.step
		if s.Finished() || !p.isWanted(a) {
			continue
		}
		if at == nil || rank(s) > rank(at) {
			at = s
		}
		if s.Due > now { // an attempt that is due waits for room, or for the end of a halt
			due = findEarlier(due, s.Due)
		}
		if s.Lead > 0 && s.Due-s.Lead > now {
			due = findEarlier(due, s.Due-s.Lead)
		}
		if s.Kind == journal.Wait && h.Awaits != s.Type {
			if h.Awaits == "" {
				h.Awaits = s.Type
			} else {
				h.Awaits = anyType
			}
		}
	}
	return at, due
}

// findEarlier takes 0 for no time.
func findEarlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// Stick ends a pass that cannot go on. The run looks again after a while.
func (r *Run) Stick(why string, now int64) (d Decision) {
	if r.Head.Pausing {
		r.completePause(now)
		return Decision{Stops: true}
	}
	r.Head.Run, d.Failing = r.Head.Run.Stick(r.Head.Step, why, now)
	d.Stops, d.Until = true, d.Failing.Retry
	return d
}
