package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// maxExcuses is how often a step may throw an error of the system without using up a retry. The
// step may be the cause, as if it needs more memory than the node has.
const maxExcuses = 10

// beginAttempts begins the attempts that are due. Nested ones begin even if the pass halts, because
// it waits for their parents.
func (p *Pass) beginAttempts(halts bool, now int64) (orders []Order) {
	for _, a := range p.open {
		s := a.step
		if !p.mayBegin(a, halts, now) {
			continue
		}

		number := p.beginAttempt(s, a.parent != nil, now)
		orders = append(orders, Order{Step: s.Label, Order: program.Order{
			Action: program.Attempt, Ask: a.id, Attempt: number, Count: s.Count, Try: s.Tries,
			Excused: s.Excused, Given: s.Config.Given}})
	}
	return orders
}

func (p *Pass) mayBegin(a *ask, halts bool, now int64) bool {
	return a.step.isAttemptDue(now) && p.isWanted(a) && !p.isSuperseded(a) &&
		(a.parent != nil || !halts && p.outer < MaxAttempts)
}

func (s *Step) isAttemptDue(now int64) bool {
	return s.Kind == journal.Work && !s.Trying && !s.Finished() && s.Due <= now
}

// beginAttempt returns the number of the attempt.
func (p *Pass) beginAttempt(s *Step, isNested bool, now int64) int {
	s.Begin()
	s.Stack = ""
	s.Lead, s.LeadOf = 0, 0
	p.run.saveStep(s)
	p.run.proceed(s)
	p.run.Head.Waiting = false
	p.begun++
	if !isNested {
		p.outer++
	}
	p.attempts[p.begun] = &attempt{step: s, isNested: isNested, began: now,
		deadline: findDue(now, s.Config.Timeout), counts: map[identity]int{}}
	return p.begun
}

// expireAttempts orders the code to fail the attempts whose time is up. The code then reports their
// end as usual, and ignores what their callbacks still return.
func (p *Pass) expireAttempts(now int64) (orders []Order) {
	for number, a := range p.attempts {
		if a.deadline != 0 && a.deadline <= now {
			a.deadline = 0
			orders = append(orders, Order{Order: program.Order{Action: program.Expire,
				Attempt: number, Result: makeTimeout(a.step.Config.Timeout)}})
		}
	}
	slices.SortFunc(orders, func(a, b Order) int { return cmp.Compare(a.Attempt, b.Attempt) })
	return orders
}

func makeTimeout(ms int64) program.Result {
	return program.Result{Name: "WorkflowTimeoutError",
		Message: fmt.Sprintf("Execution timed out after %dms", ms)}
}

func (p *Pass) applyEnd(e program.End, now int64) {
	a := p.attempts[e.Attempt]
	if a == nil {
		return
	}
	delete(p.attempts, e.Attempt)
	if !a.isNested {
		p.outer--
	}
	s, r := a.step, p.run
	s.At, a.hasEnded = s.At+now-a.began, true
	e = r.checkSize(e, fmt.Sprintf("step %q", s.Label))
	ended := Ended{Attempt: e.Attempt, Step: s.Label}
	if e.Verdict != program.Returned {
		ended.Failure = describeFailure(e.Result)
		ended.Stack = e.Stack
		s.Stack = e.Stack
		s.Retry(now, ended.Failure, 0)
	}
	p.ended = append(p.ended, ended)
	// A stall lets the code's own timers fire, such as that of an AbortSignal.
	if e.Verdict == program.Threw && (e.IsTransient || a.hasStalled) && s.Spared < maxExcuses {
		p.excuse(a)
		return
	}

	if e.Verdict != program.Returned {
		s.Failed++
	}
	if e.Verdict == program.Threw && s.Spent() <= s.Config.Retries {
		s.Due = findDue(now, computeDelay(s, e.Delay))
		s.At += s.Due - now
		r.saveStep(s)
		return
	}
	// The step has had its effect. Another attempt would repeat that, and end the same way.
	if e.Verdict == program.Unfit {
		r.beginUndo(journal.Failed, e.Result)
	}
	r.giveResult(s, e.Result, now)
}

// excuse lets an attempt that has thrown use up no retry. As after a crash, its nested steps keep
// their results.
func (p *Pass) excuse(a *attempt) {
	s := a.step
	s.Excused++
	s.Spared++
	a.continues = true
	p.saveExcused(s)
}

// checkSize returns e in a form that the run can store.
func (r *Run) checkSize(e program.End, what string) program.End {
	size := len(e.Result.Value)
	switch {
	case size <= MaxValue && (r.Head.Bytes+size <= MaxBytes || r.Head.Undo != ""):
	case e.Verdict != program.Returned:
		e.Result.Value = nil // its name and message remain
	case size > MaxValue:
		e.Verdict, e.Result = program.Unfit, makeFatal("The output of %s is too large: it has %d "+
			"bytes. Maximum allowed size is 1MiB; store it in R2, and return its key", what, size)
	default:
		e.Verdict, e.Result = program.Unfit, makeFatal("The output of %s has no room: the "+
			"instance has exceeded the 1GiB storage limit; store large values in R2", what)
	}
	return e
}

// computeDelay returns the pause after a failed attempt. computed is from the delay function.
func computeDelay(s *Step, computed int64) int64 {
	delay := float64(s.Config.Delay)
	if delay < 0 {
		delay = float64(computed)
	}
	switch s.Config.Backoff {
	case "exponential":
		delay = math.Ldexp(delay, min(s.Spent()-1, 64))
	case "linear":
		delay *= float64(s.Spent())
	}
	return int64(min(delay, binding.LongestDuration))
}

// Break ends a pass whose code has passed a limit of its isolate. Its attempts fail with that. If
// there is none, no replay would get further, so the run is stuck.
func (p *Pass) Break(why string, now int64) (d Decision) {
	switch {
	case p.isOvertaken():
		return p.Decide(Conditions{Now: now})
	case len(p.attempts) == 0:
		return p.run.Stick("code outside of steps has failed: "+why, now)
	}
	for _, number := range slices.Sorted(maps.Keys(p.attempts)) {
		// The delay function is gone with the isolate.
		p.applyEnd(program.End{Attempt: number, Verdict: program.Threw, Delay: 10_000,
			Result: program.Result{Name: "Error", Message: why}}, now)
	}
	return Decision{Stops: true, Until: now, Ended: p.takeEnded()}
}

// Interrupt ends a pass whose code was dropped through no fault of its own. Until is 0 if
// another pass would not help.
func (p *Pass) Interrupt(cause string, now int64) Decision {
	d := Decision{Stops: true, Until: now}
	if p.isOvertaken() {
		return d
	}

	// Idle code has reported all that it has sent, so its attempts are as good as suspended.
	// Otherwise one run that breaks an isolate would leave all that wait in it stuck.
	wasWaiting := p.code.Idle && p.code.Obeyed == p.ordered && p.onlyWaits(true, now)

	for _, number := range slices.Sorted(maps.Keys(p.attempts)) {
		a := p.attempts[number]
		s := a.step
		s.Interrupt(now, cause)
		if wasWaiting && p.mayContinue(a) {
			p.run.saveStep(s)
		} else {
			p.saveExcused(s)
		}
		p.ended = append(p.ended, Ended{Attempt: number, Step: s.Label, Failure: s.Failing().Error})
	}
	clear(p.attempts)

	d.Ended = p.takeEnded()
	if p.run.Head.Pausing { // the next pass completes the pause
		return d
	}
	return p.stickIfBlocked(d)
}

// NoteStall takes program.Pass.Stalled before Apply and Decide, and extends the deadlines. Otherwise
// the memory of other runs could make an attempt time out.
func (p *Pass) NoteStall(stalled, now int64) {
	delay := stalled - p.stalled
	if delay == 0 {
		return
	}

	p.stalled = stalled
	p.extendDeadlines(delay, true, now)
}

// NoteQueued is NoteStall for the wait for a place. That explains a later exception only if a timer
// of the code could fire meanwhile. Otherwise a step's own failure would leave its run stuck.
func (p *Pass) NoteQueued(delay, now int64) {
	const noticeable = 100
	p.extendDeadlines(delay, !p.code.Idle && delay >= noticeable, now)
}

func (p *Pass) extendDeadlines(delay int64, isStall bool, now int64) {
	p.active = min(p.active+delay, now)
	for _, a := range p.attempts {
		if a.deadline != 0 {
			a.deadline += delay
		}
		a.hasStalled = a.hasStalled || isStall
	}
}

func (p *Pass) takeEnded() []Ended {
	ended := p.ended
	p.ended = nil
	return ended
}
