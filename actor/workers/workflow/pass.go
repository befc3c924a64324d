package workflow

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow/internal/scheduler"
)

const (
	// askAgain is the pause before a pass that could not go on for the sake of others.
	askAgain = time.Second
	// reviewEvery keeps each wait far below the time that the host gives it.
	reviewEvery = time.Minute
)

// Wake makes a pass. If anybody but the run's schedule calls it, it makes that due.
func (o *object) Wake(ctx context.Context) error {
	goesOn := func() bool { return o.run.Head.Active() && o.run.Head.State != journal.Paused }
	switch {
	case !goesOn():
		return nil
	case actor.Due(ctx).IsZero() || o.news != nil:
		o.notify(ctx)
		return nil
	}
	place := o.newPlace()
	defer place.release()
	isGranted, err := place.take(ctx)
	if err != nil || !goesOn() {
		return err
	}
	if !isGranted || o.givesWay(ctx, true) {
		return driver.WakeAt(ctx, o.state, now()+askAgain.Milliseconds())
	}
	declared, err := o.findWorkflow(ctx)
	if err != nil || !goesOn() {
		return err
	}
	o.news = make(chan struct{}, 1)
	defer func() {
		o.news = nil
		o.unload()
	}()
	driver.JoinTrace(ctx, o.host, &o.run.Head.Run)
	var d scheduler.Decision
	if declared.Program == nil {
		d = o.run.Stick("no Worker has its workflow; deploy it again, or delete the run", now())
	} else if d, err = o.makePass(ctx, declared, place); err != nil {
		// The host drops the writes of a method that fails. They may hold the result of a step,
		// which would then run again. If Sync fails too, nothing can be stored.
		o.save(ctx)
		_ = o.state.Storage().Sync(ctx)
		return err
	}
	return o.endPass(ctx, d)
}

// givesWay reports whether a stop, a hand-over, a rewind or a hold waits for the end of the pass.
// first says that it has begun no attempt yet.
func (o *object) givesWay(ctx context.Context, first bool) bool {
	select {
	case <-o.host.Stopping():
		return true
	default:
	}

	_, yes := o.host.GiveWay(ctx, first)
	return yes || o.host.Run().IsHeld()
}

// mustLeave is givesWay without the probation of the event, which can wait for an attempt. The host
// finds the event in the context.
func (o *object) mustLeave(first bool) bool { return o.givesWay(context.Background(), first) }

// endPass stores the run, and plans its next pass.
func (o *object) endPass(ctx context.Context, d scheduler.Decision) error {
	o.save(ctx)
	h := &o.run.Head
	isStuck := h.State == journal.Stuck
	if isStuck && h.Looks == 1 {
		o.state.Logger().Warn("a run is stuck", "step", h.Step, "error", h.Error)
	}
	if isStuck || h.Over() {
		var failure error
		if h.Error != "" {
			stack := ""
			if h.Error == h.Cause {
				stack = h.Stack
			}
			failure = o.logged.failure(h.Error, stack)
		}
		o.host.Label(ctx, h.State, failure)
	}
	o.logged = nil
	o.host.FlowFails(h.Step, d.Failing, isStuck)
	if d.Until == 0 {
		return nil
	}
	return driver.WakeAt(ctx, o.state, d.Until)
}

// pass does the I/O of a scheduler.Pass.
type pass struct {
	*object
	declared program.Declared
	plan     *scheduler.Pass
	code     *code
	place    *place
	changed  <-chan struct{} // object.news, for use outside of the turn

	hasNoPlace   bool // after a rest, so it must end soon
	hasAttempted bool
	lastRollback uint64                // when the pass last had the stable code and secrets
	spans        map[int]*tracing.Span // of the attempts that run
	failing      retry.Failure
}

// makePass returns the decision that has stopped the pass.
func (o *object) makePass(ctx context.Context, w program.Declared,
	place *place) (scheduler.Decision, error) {
	var params actor.Raw
	_, err := o.state.Storage().Get(ctx, journal.ArgumentKey, &params)
	if err = errors.Join(err, o.load(ctx)); err != nil {
		return scheduler.Decision{}, err
	}
	p := &pass{object: o, declared: w, place: place, changed: o.news,
		spans: map[int]*tracing.Span{}, plan: o.run.Begin(w.ReadWorkflowSettings().Steps, now()),
		code: newCode(w, o.state.ID().Key, &o.run.Head, params)}
	o.logged = new(passLog)
	p.code.event.Pass.Log = o.logged
	place.code = p.code.event.Pass
	own, cancel := trigger.Detach(ctx)
	defer cancel()
	defer func() {
		for _, span := range p.spans {
			span.Finish("canceled")
		}
	}()
	start := func() { p.code.start(own, o.runner.RunHandler) }
	for {
		d := p.decide(ctx)
		o.save(ctx)
		if d.Stops && len(d.Orders) == 0 {
			return d, nil
		}
		if d.Resumes {
			if err := p.resume(ctx); err != nil {
				return d, err
			}
			continue
		}
		orders, err := p.readOrders(ctx, d.Orders)
		if err != nil {
			return d, err
		}
		// The rule: the code gets an order only after the writes before it are durable, and under a
		// valid lease. Otherwise a crash would repeat a step whose result has had effects, or two
		// owners would attempt one step.
		var report *program.Report
		hasEnded := false
		if err := o.runner.AwaitHandlers(ctx, func(ctx context.Context) error {
			start()
			if len(orders) > 0 {
				p.code.orders <- orders
			}
			if !d.Stops {
				report, hasEnded = p.await(ctx, d.Until)
			}
			return ctx.Err()
		}); err != nil {
			return d, err
		}
		start = func() {}
		p.plan.NoteStall(p.code.event.Pass.Stalled.Load(), now())
		switch {
		case d.Stops && o.run.Head.Active(): // a restart has come meanwhile
			return scheduler.Decision{Stops: true, Until: now()}, nil
		case d.Stops:
			return d, nil
		case report != nil:
			p.plan.Apply(*report, now())
		case hasEnded:
			return p.handleBreak(ctx)
		}
	}
}

// resume ends a rest. The wait for a place does not count for the timeouts of the attempts.
func (p *pass) resume(ctx context.Context) error {
	began := now()
	isGranted, err := p.place.take(ctx)
	p.hasNoPlace = !isGranted
	p.plan.NoteQueued(now()-began, now())
	return err
}

func (p *pass) conditions(ctx context.Context) scheduler.Conditions {
	stable := p.process.Table.FindWorkflow(p.state.ID().Class).Program
	p.hasNoPlace = p.hasNoPlace || p.place.isInTheWay()
	return scheduler.Conditions{
		Now:      now(),
		Halts:    stable == nil,
		Suspends: p.isRolledBack() || p.hasNoPlace || p.mustLeave(!p.hasAttempted),
		Yields:   stable != p.declared.Program || p.givesWay(ctx, !p.hasAttempted),
		Hurries:  p.givesWay(ctx, false) || p.place.isOverdue(),
		Replays:  p.process.Replays,
		Rests:    p.place.isResting,
	}
}

// isRolledBack reports whether the Worker has had a rollback since the code or the secrets of the
// pass were replaced. That must end bad code or a leaked secret, so it cannot wait for a nested
// step as other deployments do.
func (p *pass) isRolledBack() bool {
	own := p.declared.Program
	last := p.process.Table.FindLastRollback(own.Worker) // first, or it could be newer than stable
	stable := p.process.Table.FindWorkflow(p.state.ID().Class).Program
	if stable != nil && stable.Version == own.Version && maps.Equal(stable.Secrets, own.Secrets) {
		p.lastRollback = last
	}
	return last > p.lastRollback
}

func (p *pass) decide(ctx context.Context) scheduler.Decision {
	d := p.plan.Decide(p.conditions(ctx))
	if d.Rests {
		p.place.rest()
	}

	p.noteEnded(ctx, d.Ended)
	if d.Failing != p.failing && (d.Failing.Tries > 0 || len(d.Ended) > 0) {
		p.failing = d.Failing
		p.host.FlowFails(p.run.Head.Step, d.Failing, false)
	}
	if d.Stops && d.Replayed {
		p.warnOfUnreached()
	}
	return d
}

func (p *pass) noteEnded(ctx context.Context, all []scheduler.Ended) {
	for _, e := range all {
		var failure error
		kind := ""
		if e.Failure != "" {
			failure = p.logged.failure(retry.Cut(e.Failure), e.Stack)
			kind = "application"
		}
		p.host.Label(ctx, e.Step, failure)
		if failure != nil {
			p.state.Logger().Warn("an attempt failed", "step", e.Step, "error", failure)
		}
		p.spans[e.Attempt].Finish(kind)
		delete(p.spans, e.Attempt)
	}
}

// warnOfUnreached does not stop the run, since such code runs on Cloudflare.
func (p *pass) warnOfUnreached() {
	names, count := p.plan.ListUnreached()
	if count > p.run.Head.Unreached {
		p.state.Logger().Warn("a run's code no longer reaches stored steps", "steps", names,
			"effect", "a step that was renamed runs again", "advice", "keep the names of steps, "+
				"and use runs check before a deployment")
	}
	p.run.Head.Unreached = count
}

// readOrders adds the values to orders, and begins the spans of their attempts.
func (p *pass) readOrders(ctx context.Context, all []scheduler.Order) ([]program.Order, error) {
	get := func(key string, into any) (bool, error) { return p.state.Storage().Get(ctx, key, into) }
	orders := make([]program.Order, len(all))
	for i, o := range all {
		var err error
		if orders[i], err = readOrder(o, get); err != nil {
			return nil, err
		}
		if o.Action != program.Attempt && o.Action != program.Rollback {
			continue
		}
		p.hasAttempted = true
		if i == len(all)-1 {
			p.host.Label(ctx, o.Step, nil)
		}
		traced, span := driver.BeginSpan(ctx, p.state.ID().Class, o.Step)
		orders[i].Trace = tracing.From(traced)
		if chain := p.run.Head.EmailChain; chain != nil {
			orders[i].Trace = orders[i].Trace.WithEmailChain(*chain)
		}
		if span != nil {
			p.spans[o.Attempt] = span
		}
	}
	return orders, nil
}

// await runs outside of the object's turn, until there may be something to decide.
func (p *pass) await(ctx context.Context, until int64) (_ *program.Report, hasEnded bool) {
	wait, moving, stopping := reviewEvery, p.host.Moving(), p.host.Stopping()
	if p.place.isResting {
		wait = restReview
	}
	select {
	case <-stopping:
		wait, moving, stopping = askAgain, nil, nil
	case <-moving:
		wait, moving = askAgain, nil
	default:
	}
	if until != 0 {
		wait = min(wait, time.Until(time.UnixMilli(until)))
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case report := <-p.code.reports:
		return &report, false
	case <-p.code.ended:
		return nil, true
	case <-p.changed:
	case <-timer.C:
	case <-moving:
	case <-stopping:
	case <-ctx.Done():
	}
	return nil, false
}

// handleBreak deals with code whose isolate has ended. If the run is not to blame, its attempts use
// up no retry, and the host repeats the pass unless the run is stuck.
func (p *pass) handleBreak(ctx context.Context) (scheduler.Decision, error) {
	out := p.code.outcome
	if out.IsCrowded {
		p.place.window.halve(p.place.all, p.place.halvings)
	}

	if out.Failure == nil || out.IsCrowded || out.IsTransient {
		cause := trigger.Summarize(cmp.Or(out.Failure, p.code.err))
		if ctx.Err() == nil {
			d := p.plan.Interrupt(cause, now())
			p.noteEnded(ctx, d.Ended)
			if d.Until == 0 {
				return d, nil
			}
		}
		return scheduler.Decision{}, errors.New(cause)
	}

	d := p.plan.Break(trigger.Summarize(out.Failure), now())
	p.noteEnded(ctx, d.Ended)
	return d, nil
}
