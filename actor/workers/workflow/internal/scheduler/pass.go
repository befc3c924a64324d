package scheduler

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// maxRefusals ends code that catches the error of a limit and asks again, forever.
const maxRefusals = 100

// Pass follows one replay of a run's code.
type Pass struct {
	run        *Run
	generation int
	maxSteps   int

	counts   map[identity]int // of the names outside of steps; these keys have no count
	asked    map[*Step]*ask
	open     []*ask // in the order of asking; some may have finished since
	finished []*ask // whose promises are not settled, by Step.Done
	refused  []Order
	refusals map[refusal]int
	expected []*Step // the results that earlier passes have stored, by Step.Done; see holdResult

	attempts map[int]*attempt // that run, by their numbers
	begun    int              // the number of the last attempt
	outer    int              // the attempts that run and are not nested
	ended    []Ended
	blocked  []*Step // some may have been repaired since

	code     program.Report // the last one, without its lists
	ordered  int            // lists of orders
	outcome  *program.End
	firstNew int   // the first Step.Done of this pass
	active   int64 // when the code last asked, or got a result
	clock    int64 // the latest Step.At of those results
	undone   int   // no later step needs a rollback
	stalled  int64 // see NoteStall

	newest *Step       // of the steps at the beginning that are neither nested nor detours
	before journal.Run // the head at the beginning

	outage   string // see program.Report.Outage
	isMisled bool   // the code has asked for a new step while isAstray

	Skips Skips // only of Probe
}

// ask is a step that the code has asked for.
type ask struct {
	id          int
	step        *Step
	parent      *attempt // may be nil
	hasRollback bool
	isNew       bool // the ask has added the step
}

// refusal is what refusals are counted by.
type refusal struct {
	parent int
	isPast bool // a time of sleepUntil
}

type attempt struct {
	step     *Step
	isNested bool
	began    int64
	deadline int64 // 0 once it has expired
	hasEnded bool

	counts     map[identity]int // as in Pass, for its nested steps
	hasSent    bool             // see program.Report.Senders
	hasStalled bool             // see Pass.NoteStall
	continues  bool             // in the next attempt, with the same nested steps
}

// Ended is an attempt that has ended, for tails and traces.
type Ended struct {
	Attempt int
	Step    string
	Failure string // empty if it has succeeded
	Stack   string
}

// Begin begins a pass, which needs the steps. maxSteps may be 0.
func (r *Run) Begin(maxSteps int, now int64) *Pass {
	var expected []*Step
	var newest *Step
	for s := range r.eachStep {
		if s.Parent == 0 && !s.IsDetour {
			newest = s
		}
		if s.Parent == 0 && s.Finished() {
			expected = append(expected, s)
		}
	}
	slices.SortFunc(expected, func(a, b *Step) int { return cmp.Compare(a.Done, b.Done) })
	p := &Pass{run: r, generation: r.Head.Generation, firstNew: r.records.done + 1,
		maxSteps: cmp.Or(maxSteps, binding.DefaultWorkflowSteps), active: now,
		clock: r.Head.Started, undone: -1, counts: map[identity]int{}, asked: map[*Step]*ask{},
		attempts: map[int]*attempt{}, code: program.Report{Obeyed: -1}, expected: expected,
		refusals: map[refusal]int{}, newest: newest, before: r.Head.Run}

	for s := range r.eachStep {
		switch {
		case s.Trying:
			s.Recover(now)
			p.saveExcused(s)
		case s.isBlocked():
			p.blocked = append(p.blocked, s)
		}
	}
	return p
}

// isOvertaken reports whether the run has ended or restarted. Nothing of the pass counts then.
func (p *Pass) isOvertaken() bool {
	return p.run.Head.Generation != p.generation || !p.run.Head.Active()
}

// Apply takes note of what the code has done.
func (p *Pass) Apply(report program.Report, now int64) {
	if p.isOvertaken() {
		return
	}
	p.outage = report.Outage
	for _, number := range report.Senders {
		p.applySender(number)
	}
	for _, a := range report.Asks { // first, because their parents may be among the ends
		p.applyAsk(a, now)
	}
	for _, e := range report.Ends {
		p.applyEnd(e, now)
	}
	if len(report.Asks)+len(report.Ends) > 0 || report.Outcome != nil {
		p.active = now
	}
	p.outcome = cmp.Or(p.outcome, report.Outcome)
	p.code = program.Report{Obeyed: report.Obeyed, Idle: report.Idle, Hung: report.Hung,
		Dormant: report.Dormant}
}

// applySender notes that an attempt has sent something. Code outside of the running attempts may
// have done that for any of them, as a queue of requests does.
func (p *Pass) applySender(number int) {
	if a := p.attempts[number]; a != nil {
		a.hasSent = true
		return
	}

	for _, a := range p.attempts {
		a.hasSent = true
	}
}

func (p *Pass) applyAsk(a program.Ask, now int64) {
	counts := p.counts
	id, parent := identity{kind: a.Kind, label: a.Name}, p.attempts[a.Parent]
	if a.Parent != 0 && parent == nil {
		p.refuse(a, makeFatal("Step %q cannot begin: the attempt that it is nested in has ended",
			a.Name))
		return
	} else if parent != nil {
		id.parent, id.round = parent.step.Number, parent.step.Failed
		counts = parent.counts
	}
	counts[id]++
	id.count = counts[id]
	s := p.run.records.byIdentity[id]
	isNew := s == nil
	if isNew {
		if p.run.Head.Undo != "" && parent == nil {
			return // the code waits here, and the rollbacks run beside it
		}
		if parent == nil && p.isAstray() {
			p.isMisled = true
			return
		}
		if refusal := p.checkNewStep(a); refusal.Name != "" {
			p.refuse(a, refusal)
			return
		}
		s = makeStep(id, a, now)
		s.At = p.clock
		// Code that waits again has settled on its new path, and must be able to fail there.
		s.IsDetour = parent == nil && s.Kind == journal.Work && p.isBehind()
		p.run.addStep(s, now)
	}
	known := &ask{id: a.ID, step: s, parent: parent, hasRollback: a.Rollback != nil, isNew: isNew}
	p.asked[s] = known
	if s.Finished() {
		p.queueResult(known)
	} else {
		p.open = append(p.open, known)
	}
}

// checkNewStep returns the error with which the code's promise is rejected, if there is one.
func (p *Pass) checkNewStep(a program.Ask) program.Result {
	// Only new steps need a timeout: one that is computed from the clock may run out by a replay.
	const noTime = `%s config for "%s" is in a invalid format: timeout must be more than 0`
	switch all := p.run.records; {
	case a.Config != nil && a.Config.Timeout == 0:
		return makeFatal(noTime, "Step", a.Name)
	case a.Rollback != nil && a.Rollback.Timeout == 0:
		return makeFatal(noTime, "Rollback", a.Name)
	case a.Kind != journal.Sleep && all.counted >= p.maxSteps:
		return makeFatal("The limit of %d steps has been reached. This limit can be changed in "+
			"your worker configuration.", p.maxSteps)
	case a.Kind == journal.Sleep && all.sleeps >= MaxSleeps:
		return makeFatal("The limit of %d sleeps has been reached; continue in a new instance",
			MaxSleeps)
	// Cloudflare compares with the time of day. Then an outage would fail the runs that it delays.
	case a.IsTime && a.Duration < p.clock:
		return program.Result{Name: "Error",
			Message: "You can't sleep until a time in the past, time-traveler"}
	}
	return program.Result{}
}

func makeStep(id identity, a program.Ask, now int64) *Step {
	s := &Step{Step: journal.Step{Kind: id.kind}, Label: id.label, Count: id.count,
		Parent: id.parent, Round: id.round, Config: a.Config, Rollback: a.Rollback, Type: a.Type,
		IsTime: a.IsTime}
	switch {
	case a.IsTime:
		s.Due = a.Duration
	case a.Kind == journal.Sleep:
		s.Due = findDue(now, a.Duration)
	case a.Kind == journal.Wait:
		s.Due, s.Timeout = findDue(now, a.Duration), a.Duration
	}
	return s
}

// findDue adds the millisecond that now may lack, so that nothing is due early.
func findDue(now, duration int64) int64 { return now + duration + min(duration, 1) }

func makeFatal(format string, args ...any) program.Result {
	return program.Result{Name: "WorkflowFatalError", Message: fmt.Sprintf(format, args...)}
}

// refuse rejects the code's promise. Refusals precede all other orders, so a loop of them must end:
// run() then fails, and a callback gets no more answers, so that its timeout ends it.
func (p *Pass) refuse(a program.Ask, why program.Result) {
	kind, most := refusal{a.Parent, why.Name == "Error"}, maxRefusals
	if kind.isPast { // code may skip many such times
		most = MaxSleeps
	}
	switch p.refusals[kind]++; {
	case p.refusals[kind] <= most:
		p.refused = append(p.refused,
			Order{Order: program.Order{Action: program.Settle, Ask: a.ID, Result: why}})
	case a.Parent == 0:
		p.run.beginUndo(journal.Failed, why)
	}
}

func (p *Pass) queueResult(a *ask) {
	i, _ := slices.BinarySearchFunc(p.finished, a.step.Done,
		func(other *ask, done int) int { return cmp.Compare(other.step.Done, done) })
	p.finished = slices.Insert(p.finished, i, a)
}

// isWanted reports whether the run still works on an open step. Once it rolls back, only the
// attempts that run may finish, and they need their nested steps.
func (p *Pass) isWanted(a *ask) bool { return p.run.Head.Undo == "" || a.parent != nil }

// isSuperseded reports whether a later attempt of the parent has asked for the same step. The
// earlier ask then only gets the result, or one wait would take two events.
func (p *Pass) isSuperseded(a *ask) bool { return p.asked[a.step] != a }

// ListUnreached returns the stored steps that the code has not asked for, apart from nested ones.
func (p *Pass) ListUnreached() (names string, count int) {
	steps := p.findUnreached()
	return listSteps(steps), len(steps)
}

func (p *Pass) findUnreached() (steps []*Step) {
	for s := range p.run.eachStep {
		if s.Parent == 0 && p.asked[s] == nil {
			steps = append(steps, s)
		}
	}
	return steps
}
