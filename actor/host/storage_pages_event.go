package host

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// A database does long work, and has state of its own during an event. These methods tell it what
// it needs to know of events. Package actor/sqlite declares their interface; the host knows no SQL.

// Event returns a number for the event of ctx, and its caller's deadline. The number is 0 if ctx is
// of no event of this activation.
func (b *instance) Event(ctx context.Context) (number uint32, deadline time.Time) {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || r.b != b {
		return 0, deadline
	}
	for r.number.Load() == 0 {
		r.number.CompareAndSwap(0, b.s.events.Add(1))
	}
	return r.number.Load(), r.call.Deadline
}

// Running reports whether the event with a number is in progress.
func (b *instance) Running(number uint32) (yes bool) {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	if !b.act.IsGone() {
		b.act.EachInProgress(func(ev *tenure.Event) {
			yes = yes || ev.Data.(*run).number.Load() == number
		})
	}
	return yes
}

func (r *run) hasWrites() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.pending.IsEmpty()
}

// AbortIfWritten resets the activation if the event of ctx has writes that are not submitted. They
// are dropped, as after a panic. It returns the error of the reset, or nil.
func (b *instance) AbortIfWritten(ctx context.Context, why error) error {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || !r.hasWrites() {
		return nil
	}
	b.timeUp(r.splitByDeadline(why), false)
	return b.resetError()
}

func (r *run) splitByDeadline(why error) *actor.Error {
	e := &actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran, Remote: true, Reset: true,
		Object: r.Object, Message: fmt.Sprintf("the caller's deadline ended the event in the "+
			"middle, "+
			"so its open batch is dropped and the object is reset: %v", why)}
	return e.WithCause(why)
}

// GuardDeadline says that the object uses a library which refuses work once the context has ended.
// From then on, an event that fails after its caller's deadline drops its open batch. Otherwise the
// deadline would decide which half of its writes stays.
func (b *instance) GuardDeadline() { b.flags.Or(guardDeadline) }

// guardDeadline applies GuardDeadline to an event that has ended with e.
func (r *run) guardDeadline(e ending) ending {
	if e != returned || r.res.Err == nil || r.res.Err.Outcome == actor.DidNotRun || r.b == nil ||
		!r.b.has(guardDeadline) || !r.expired() || !r.hasWrites() {
		return e
	}
	return r.fail(resetting, r.splitByDeadline(r.res.Err))
}

// Untimed begins work that the time limit of the event's critical sections does not count. The
// caller must call end, and must not begin such work again before that.
func (b *instance) Untimed(ctx context.Context) (end func()) {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil {
		return func() {}
	}
	r.waits()
	r.addUntimed(1) // it is odd meanwhile
	return func() { r.addUntimed(1) }
}

func (r *run) addUntimed(n uint8) uint8 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.untimed += n
	return r.untimed
}

// Begin opens a transaction that is not bound to a function. It needs no critical section, because
// an event cannot go outside while one is open. If it is open when the event ends, it is rolled
// back.
func (b *instance) Begin(ctx context.Context) (private.Savepoint, error) {
	r, err := b.enter(ctx)
	if err != nil {
		return nil, err
	}
	if err := (limiting{r}).admitTransaction(); err != nil {
		return nil, err
	}
	r.lockBatch()
	defer r.mu.Unlock()
	if r.over {
		return nil, b.ended()
	}
	return &savepoint{r, r.pending.Mark()}, nil
}

// MaySync reports whether a Sync now would split neither the event's writes nor a transaction.
func (b *instance) MaySync(ctx context.Context) bool {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending.Top == nil && r.pending.IsEmpty() && r.attempt == nil
}
