package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ringfence/ringfence/actor/flow/internal/journal"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
)

// beginAttempts begins the attempts that are due. Nested ones begin even if the pass halts, because
// it waits for their parents.
func (p *Pass) beginAttempts(halts bool, now int64) (orders []Order) {
	for _, a := range p.open {
		s := a.step
		if s.Kind != journal.Work || s.Trying || s.Finished() || s.Due > now || !p.isWanted(a) ||
			a.parent == nil && (halts || p.outer >= MaxAttempts) {
			continue
		}
		if number := p.beginAttempt(s, a.parent != nil, now); number != 0 {
			orders = append(orders, Order{Step: s.Label, Order: program.Order{
				Action: program.Attempt, Ask: a.id, Attempt: number, Count: s.Count, Try: s.Tries,
				Given: s.Config.Given}})
		}
	}
	return orders
}

// beginAttempt returns the number of the attempt. If the last one was interrupted and no retry is
// left, it fails the step and returns 0.
func (p *Pass) beginAttempt(s *Step, isNested bool, now int64) int {
	if s.Tries > s.Config.Retries {
		p.run.giveResult(s, program.Result{Name: "WorkflowInternalError", Message: fmt.Sprintf(
			"Step %q has no result after attempt %d: %s", s.Label, s.Tries, s.Failing().Error)}, now)
		return 0
	}
	s.Begin()
	p.run.saveStep(s)
	p.run.proceed(s)
	p.run.Head.Waiting = false
	p.begun++
	if !isNested {
		p.outer++
	}
	p.attempts[p.begun] = &attempt{step: s, isNested: isNested, began: now,
		deadline: findDue(now, s.Config.Timeout)}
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
	if a.hasLost = e.Verdict != program.Returned; a.hasLost {
		ended.Failure = describeFailure(e.Result)
		s.Failed++
		s.Retry(now, ended.Failure, 0)
	}
	p.ended = append(p.ended, ended)
	if e.Verdict == program.Threw && s.Tries <= s.Config.Retries {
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
		delay = math.Ldexp(delay, min(s.Tries-1, 64))
	case "linear":
		delay *= float64(s.Tries)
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

func (p *Pass) takeEnded() []Ended {
	ended := p.ended
	p.ended = nil
	return ended
}
