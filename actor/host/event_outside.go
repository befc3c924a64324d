package host

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/blame"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// maxSections is how deep critical sections may be nested.
const maxSections = 64

// inside is findEvent for an operation that needs all of the event's writes in its batch.
func (b *instance) inside(ctx context.Context) (*run, error) {
	r, err := b.findEvent(ctx)
	if err != nil {
		return nil, err
	}
	return r, r.commitPostponed()
}

// findEvent finds the running event of ctx. If the event is outside, it first waits for its turn:
// only the event that has the turn uses storage.
func (b *instance) findEvent(ctx context.Context) (*run, error) {
	var r *run
	if ctx != nil {
		r, _ = ctx.Value(runKey{}).(*run)
	}
	if r == nil || r.b != b {
		return nil, &actor.Error{Code: actor.CodeNotInEvent, Outcome: actor.Ran, Remote: true,
			Object: b.id()}
	}
	if r.isOutside() {
		if err := b.comeBack(r); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// push submits what r has written, as soon as the lease has room for it. waiter wakes when
// everything that the object has submitted is applied. outward says that r goes outside, where it
// may have effects. Then waiter does not wait for unconfirmed writes.
func (b *instance) push(ctx context.Context, r *run, waiter any, outward bool) error {
	if r.class == b.s.h.family && r.inTransaction() {
		return b.pushEarlier(ctx, r, waiter, outward)
	}
	if err := (spacing{r}).admitPending(); err != nil {
		return err
	}
	r.mu.Lock()
	bytes := measureBatch(r.pending.Writes)
	ranges := slices.Clone(findRanges(r.pending.Writes))
	r.mu.Unlock()
	r.paceBatch(bytes, doneInEvent(ctx))
	small := b.listSmallRanges(ranges)
	for {
		err := b.submitWhenFree(doneInEvent(ctx), r, nil, small, waiter, outward)
		if err != errOverflow {
			return err
		}
		if err := r.pushLarge(outward); err != nil {
			return err
		}
	}
}

// submitWhenFree calls submit until the lease has room. done may be nil.
func (b *instance) submitWhenFree(done <-chan struct{}, r *run, staged *staging, small *smallRanges,
	waiter any, outward bool) error {
	var full spaceWait
	for {
		space, err := b.submit(r, staged, small, waiter, outward)
		if space == nil {
			return err
		}
		r.waits()
		if err := full.wait(done, b.s.h.opts.CommitTimeout, space); err != nil {
			err.Reset, err.Object, err.Remote = false, b.id(), true
			return err
		}
	}
}

// submit submits what r has written as one batch. waiter wakes when it is applied. If the lease is
// too busy, submit returns a channel that is closed when there may be room. staged is nil unless
// the batch commits parts.
func (b *instance) submit(r *run, staged *staging, small *smallRanges, waiter any,
	outward bool) (space chan struct{}, _ error) {
	var buf acts
	s := b.s
	if staged == nil {
		r.lockBatch()
	} else {
		r.mu.Lock()
	}
	if r.over {
		r.mu.Unlock()
		return nil, b.ended()
	}
	if err := r.within(textDurableInTx); err != nil {
		r.mu.Unlock()
		return nil, err
	}
	if r.pending.Overflow != nil || r.large != nil && r.large.spoiled != nil {
		r.mu.Unlock()
		return nil, errOverflow
	}
	if outward || len(r.pending.Writes) > 0 || r.box.Load() != nil {
		r.markBegun()
	}
	r.keepVersion()
	s.mu.Lock()
	out := buf[:0]
	if ws := r.pending.Writes; len(ws) > 0 && s.t.Broken(&r.Event) == 0 {
		var err error
		if out, err = r.commit(out, ws, small); err != nil {
			space = s.awaitSpace()
			s.mu.Unlock()
			r.mu.Unlock()
			if errors.Is(err, shard.ErrTooLarge) {
				return nil, tooLarge(b.id())
			}
			return space, nil
		}
		if r.attempt != nil {
			r.attempt.Noted = true
		}
		r.wrote(ws)
		switch gates := r.pending.Gates || r.attempt != nil; {
		case s.t.IsLost():
		case gates:
			out = s.t.Submit(out, &b.act, r.pending.Drain())
		default:
			out = s.t.SubmitUnconfirmed(out, &b.act, r.pending.Drain())
		}
	}
	why := s.t.Broken(&r.Event)
	if r.box.Load() != nil && why == 0 {
		out = s.t.AwaitGate(out, &b.act, s.seal(r))
		r.box.Store(nil)
	}
	switch {
	case why != 0:
		out = append(out, tenure.Action{Kind: tenure.ActWake, Waiter: waiter, Why: why})
	case outward:
		out = s.t.AwaitGate(out, &b.act, waiter)
	default:
		out = s.t.Await(out, &b.act, waiter)
	}
	s.applyLocked(out)
	r.mu.Unlock()
	s.do(out)
	return nil, nil
}

// publish submits what r has written, if another event may run while r is outside. That event must
// see the writes.
func (b *instance) publish(ctx context.Context, r *run) error {
	if err := r.commitPostponed(); err != nil {
		return err
	}
	r.lockBatch()
	needless := r.pending.IsEmpty() && r.pending.Top == nil || r.isOutside() ||
		!r.class.policy.Interleaved && !r.class.policy.Reentrant
	r.mu.Unlock()
	if needless {
		return nil
	}
	return b.push(ctx, r, make(chan tenure.Why, 1), false)
}

// settled waits until what was pushed is applied.
func (b *instance) settled(ctx context.Context, r *run, wait chan tenure.Why) error {
	r.waits()
	select {
	case why := <-wait:
		r.regainCPU()
		return b.refused(r, why)
	case <-doneInEvent(ctx):
		e := waited(b.id(), context.Cause(ctx), actor.Ran, "waiting for writes to be durable")
		e.Remote = true
		return e
	}
}

// refused returns the error for an event that cannot continue for the reason why. It returns nil if
// why is 0.
func (b *instance) refused(r *run, why tenure.Why) error {
	switch why {
	case 0:
		return nil
	case tenure.WhyReset:
		return b.resetError()
	}
	return b.deny(r, nil)
}

func (b *instance) resetError() error {
	if f := b.broken.Load(); f != nil {
		return f.of(actor.Ran)
	}
	return &actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran, Remote: true, Reset: true,
		Object: b.id(), Message: "the activation was reset"}
}

// leave releases the turn, unless another goroutine of the event has done so.
func (b *instance) leave(r *run) {
	r.waits()
	r.cancelResultRoom()
	var buf acts
	r.lockBatch()
	if r.isOutside() || r.over {
		r.mu.Unlock()
		return
	}
	b.s.mu.Lock()
	r.deeds.Or(wentOutside)
	out := b.s.t.Yield(buf[:0], &r.Event)
	b.s.applyLocked(out)
	r.mu.Unlock()
	b.s.do(out)
	r.notePhase(blame.Outside)
	if r.onProbation {
		r.movesOnProbation(true)
	}
}

// comeBack waits until r has the turn again. Nothing ends this wait early: without the turn, the
// event's code may not even return an error. All goroutines of the event share one request, and the
// turn.
func (b *instance) comeBack(r *run) error { return b.comeBackSince(r, 0) }

// comeBackSince is comeBack for an event that got a CPU at that time of the host's clock, or 0.
func (b *instance) comeBackSince(r *run, admitted time.Duration) error {
	r.mu.Lock()
	if r.over {
		r.mu.Unlock()
		return b.ended()
	}
	if !r.isOutside() {
		r.mu.Unlock()
		return b.standing(r)
	}
	if r.back != nil {
		back := r.back
		r.mu.Unlock()
		r.waits()
		<-back
		return b.standing(r)
	}
	r.back = make(chan struct{})
	var buf acts
	wait := make(chan tenure.Why, 1)
	b.s.mu.Lock()
	out := b.s.t.Reacquire(buf[:0], &r.Event, wait)
	b.s.applyLocked(out)
	r.mu.Unlock()
	b.s.do(out)
	why := <-wait
	if why == 0 {
		_ = r.awaitResultRoom(true) // which refuses nothing
	}
	if admitted == 0 || b.s.h.clock()-admitted > briefAbsence {
		r.regainCPU()
	}
	r.notePhase(blame.Inside)
	if r.onProbation {
		r.movesOnProbation(false)
	}
	r.mu.Lock()
	r.deeds.And(^wentOutside)
	close(r.back)
	r.back = nil
	r.mu.Unlock()
	return b.refused(r, why)
}

// standing returns an error if r, which has the turn, can no longer write or reply.
func (b *instance) standing(r *run) error {
	b.s.mu.Lock()
	why := b.s.t.Broken(&r.Event)
	b.s.mu.Unlock()
	return b.refused(r, why)
}

// Await implements hosting.Runtime.
func (b *instance) Await(ctx context.Context, fn func(context.Context) error) error {
	r, err := b.inside(ctx)
	if err != nil {
		return err
	}
	wait := make(chan tenure.Why, 1)
	if err := b.push(ctx, r, wait, true); err != nil {
		return err
	}
	b.leave(r)
	err = b.settled(ctx, r, wait)
	if err == nil {
		err = b.awaitLeaseOutside(ctx, r)
	}
	back := false
	defer func() {
		// fn panicked or ended the goroutine. The method's deferred functions must not run while
		// another event has the turn.
		if !back {
			_ = b.comeBack(r)
		}
	}()
	var admitted time.Duration
	if err == nil {
		admitted = b.s.h.clock()
		r.noteAwait()
		err = fn(away{ctx})
	}
	back = true
	if e := b.comeBackSince(r, admitted); e != nil {
		return errors.Join(e, err)
	}
	return err
}

// away is the context of a function passed to Await. It hides the event, so storage refuses it.
type away struct{ context.Context }

func (a away) Value(key any) any {
	if key == (runKey{}) {
		return nil
	}
	return a.Context.Value(key)
}

// WaitUntil implements hosting.Runtime.
func (b *instance) WaitUntil(fn func(context.Context) error) {
	b.startTask(task{fn, b.Origin()}, ordinaryTask)
}

type taskKind int

const (
	ordinaryTask  taskKind = iota
	lingeringTask          // see Linger
	nextTask               // see Continue
)

func (b *instance) startTask(t task, kind taskKind) {
	r := &run{kind: t, s: b.s, class: b.s.h.classOf(b),
		call: &Call{Object: b.id(), Method: "WaitUntil"}}
	r.Event = tenure.Event{Object: b.id(), Data: r, Lingers: kind == lingeringTask}
	r.watch()
	// A script's task runs the callbacks of many events, each in its own trace. The event that is
	// in progress now may have nothing to do with them.
	if r.class != b.s.h.family {
		r.call.Trace = b.findCurrentContext()
		r.beginSpan()
	}
	if l := b.book.Load(); l != nil {
		l.TaskStarted()
	}
	var buf acts
	b.s.mu.Lock()
	gone := b.s.t.IsLost() || b.act.IsGone()
	var out []tenure.Action
	var ok bool
	if kind == nextTask {
		out, ok = b.s.t.NextTask(buf[:0], &b.act, &r.Event)
	} else {
		out, ok = b.s.t.Task(buf[:0], &b.act, &r.Event)
	}
	b.s.applyLocked(out)
	b.s.do(out)
	switch {
	case gone:
		r.kind.refuse(r, tenure.WhyReset, actor.DidNotRun, nil)
	case !ok:
		panic(&actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran, Overloaded: true,
			Object:  b.id(),
			Message: "WaitUntil: more than 1,024 tasks of the object are queued"})
	}
}

// BlockConcurrency implements hosting.Runtime.
func (b *instance) BlockConcurrency(ctx context.Context, fn func(context.Context) error) error {
	r, err := b.inside(ctx)
	if err != nil {
		return err
	}
	constructs := ctx.Value(seam.ConstructorKey{}) != nil
	err = b.section(r, constructs, func() error { return fn(ctx) })
	if e := (*deep)(nil); errors.As(err, &e) {
		return e.error
	}
	if err != nil {
		e := hosting.Returned(err)
		e.Reset, e.Retryable, e.Object = true, false, b.id()
		b.abandon(&fatal{err: e, all: true})
	}
	return nil
}

// deep is the error of a section that did not begin, because sections are nested too deep.
type deep struct{ error }

// section runs fn while no other event can run. If that takes too long, it resets the activation.
// The error is that of fn. constructs says that fn runs a script's constructor.
func (b *instance) section(r *run, constructs bool, fn func() error) error {
	r.mu.Lock()
	if r.over {
		r.mu.Unlock()
		return &deep{b.ended()}
	}
	if r.depth >= maxSections {
		r.mu.Unlock()
		return &deep{&actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true,
			Object: b.id(), Message: textNested}}
	}
	r.depth++
	r.mu.Unlock()
	if constructs {
		b.flags.And(^hadSection)
	} else {
		b.flags.Or(hadSection)
	}
	b.s.mu.Lock()
	b.s.t.Pin(&r.Event)
	b.s.mu.Unlock()
	timer := &sectionTimer{r: r, constructs: constructs}
	timer.start()
	defer func() {
		timer.stop()
		r.mu.Lock()
		r.depth--
		r.mu.Unlock()
		var buf acts
		b.s.mu.Lock()
		out := b.s.t.Unpin(buf[:0], &r.Event)
		b.s.applyLocked(out)
		b.s.do(out)
	}()
	return fn()
}

// Abort implements hosting.Runtime.
func (b *instance) Abort(reason error) {
	text := textAbort
	if reason != nil {
		text = reason.Error()
	}
	e := &actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran, Remote: true, Reset: true,
		Message: text, Object: b.id()}
	b.abandon(&fatal{err: e.WithCause(reason)})
}

// abandon ends the calling goroutine, and with it the event whose code it runs. The activation is
// reset when the goroutine's deferred functions have run, so that they do not run concurrently with
// the next activation. If an event has started the goroutine, only the goroutine ends, and the
// reset comes with the event's end.
func (b *instance) abandon(f *fatal) {
	b.broken.CompareAndSwap(nil, f)
	var buf acts
	b.s.mu.Lock()
	// If no event is in progress, the caller is a goroutine that outlived its event.
	out, _ := b.s.t.Discard(buf[:0], &b.act)
	b.s.applyLocked(out)
	b.s.do(out)
	runtime.Goexit()
}

// timeUp resets the activation although one of its events does not end. The callers of all events
// in progress get err. If all is set, so do the callers of queued events.
func (b *instance) timeUp(err *actor.Error, all bool) {
	f := &fatal{err: err, all: all}
	if b.broken.CompareAndSwap(nil, f) {
		b.interrupt(f)
	}
}

// interrupt drops a broken activation without waiting for its events.
func (b *instance) interrupt(f *fatal) {
	var buf acts
	var runs []*run
	s := b.s
	s.mu.Lock()
	if !b.act.IsGone() {
		b.act.EachInProgress(func(ev *tenure.Event) { runs = append(runs, ev.Data.(*run)) })
		s.h.counts.resets.Add(1)
	}
	running := f.of(actor.Ran)
	if len(runs) > 1 { // the culprit is unknown, and the other events are interrupted
		running = f.of(actor.MayHaveRun)
	}
	out := s.alarmReset(buf[:0], &b.act, running)
	var queued any
	if f.all {
		queued = &Result{Err: f.of(actor.DidNotRun)}
	}
	noteResets(&b.act, f.all)
	out = s.t.Break(out, &b.act, &Result{Err: running}, queued)
	s.applyLocked(out)
	s.do(out)
	for _, r := range runs {
		r.cancel()
	}
}

// sectionTimer resets the activation if a critical section takes too long.
type sectionTimer struct {
	r       *run
	untimed uint8 // r.untimed when the timer was started
	timer   atomic.Pointer[time.Timer]
	stopped atomic.Bool

	constructs bool // see seam.ConstructorKey
}

func (t *sectionTimer) start() {
	t.untimed = t.r.addUntimed(0)
	t.timer.Store(time.AfterFunc(t.r.s.h.opts.SectionTimeout, t.fire))
}

func (t *sectionTimer) stop() {
	t.stopped.Store(true)
	t.timer.Load().Stop()
}

func (t *sectionTimer) fire() {
	switch now := t.r.addUntimed(0); {
	case t.stopped.Load():
	case now != t.untimed || now%2 == 1: // untimed work has run, or still runs
		t.start()
	case t.r.inOvertime(), t.constructs && t.r.takeSection():
		t.start()
	default:
		b := t.r.b
		b.timeUp(&actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran, Remote: true,
			Overloaded: true, Reset: true, Object: b.id(), Message: t.text()}, true)
	}
}

// takeSection reports whether a script's constructor has begun a section since the last call, or is
// in one. Each section has its own time, so a chain of them may take longer than one.
func (r *run) takeSection() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.depth > 1 || r.b.flags.And(^hadSection)&hadSection != 0
}

// text returns the message of the timeout.
func (t *sectionTimer) text() string {
	if t.constructs {
		return textConstructor
	}
	return textSection
}
