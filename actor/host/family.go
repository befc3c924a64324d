package host

import (
	"context"
	"runtime"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// One class may serve many names: see package family. The methods of instance in this file are what
// such a class must know beyond actor.State. Package actor/workers/js declares their interface.

// class returns the class that serves a name, or nil.
func (h *Host) class(name string) *class {
	cl := h.findGiven(name)
	if cl == nil && h.family != nil && h.family.Options().Family.Serves(name) &&
		!h.reserved(name) {
		return h.family
	}
	return cl
}

// findGiven is class without the family: see traits.Traits.Serves.
func (h *Host) findGiven(name string) *class {
	cl := h.classes[name]
	if cl == nil && h.wide != nil && h.wide.Options().Traits.Serves(name) {
		return h.wide
	}
	return cl
}

// classOf returns the class of an activation, also if the family no longer serves its name.
func (h *Host) classOf(b *instance) *class {
	if cl := h.findGiven(b.id().Class); cl != nil {
		return cl
	}
	return h.family
}

// Tenure returns the shard of the activation, and its token.
func (b *instance) Tenure() (shard int, token uint64) {
	return int(b.s.lease.Shard()), uint64(b.s.lease.Token())
}

// Inner reports whether an event of this object waits for the event of ctx.
func (b *instance) Inner(ctx context.Context) bool {
	r, _ := ctx.Value(runKey{}).(*run)
	return r != nil && r.Inner
}

// Caller returns the object that has made the call of ctx, or zero if no object has.
func (b *instance) Caller(ctx context.Context) (id actor.ID) {
	if r, _ := ctx.Value(runKey{}).(*run); r != nil && len(r.call.Chain) > 0 {
		id, _ = actor.ParseID(r.call.Chain[len(r.call.Chain)-1]) // a host has written it
	}
	return id
}

// ByUser reports whether the event of ctx is a call by a gateway's user, with no object in between.
func (b *instance) ByUser(ctx context.Context) bool {
	r, _ := ctx.Value(runKey{}).(*run)
	return r != nil && r.call != nil && r.call.byUser()
}

// Submit submits what the event has written and sent so far, so that no reset discards it. The
// event keeps the turn, and does not wait. Unless it is nil or Submit fails, passed is called once,
// when the output gate has opened under a valid lease, or never will. It must not block.
func (b *instance) Submit(ctx context.Context, passed func(error)) error {
	r, err := b.inside(ctx)
	if err != nil {
		return err
	}
	if passed != nil {
		return b.push(context.WithoutCancel(ctx), r, gateWaiter{b, passed}, true)
	}
	r.lockBatch()
	empty := r.pending.IsEmpty() && r.box.Load() == nil
	r.mu.Unlock()
	if empty {
		return nil
	}
	return b.push(context.WithoutCancel(ctx), r, make(chan tenure.Why, 1), false)
}

// BeginSync is Sync without the wait, which needs no event.
func (b *instance) BeginSync(ctx context.Context) (wait func() error, _ error) {
	_, done, err := b.pushAll(ctx)
	return func() error {
		if why := <-done; why != 0 {
			return b.unsent(why)
		}
		return nil
	}, err
}

// gateWaiter waits at the output gate in place of its event.
type gateWaiter struct {
	b      *instance
	passed func(error)
}

func (w gateWaiter) opened(why tenure.Why) {
	if why != 0 {
		w.passed(w.b.unsent(why))
	} else {
		w.passed(nil)
	}
}

// HasReceipt reports whether the last batch of the event records that it has run: it delivers a
// message, or has an idempotency key.
func (b *instance) HasReceipt(ctx context.Context) bool {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil {
		return false
	}
	_, isMessage := r.kind.(*messageEvent)
	return isMessage || r.call.Idempotent != ""
}

// Linger is WaitUntil for a task that only stands for other work during a hand-over: see
// tenure.Event.Lingers. origin is what Origin has returned when that work began.
func (b *instance) Linger(origin string, fn func(context.Context) error) {
	b.startTask(task{fn, origin}, lingeringTask)
}

// Continue is WaitUntil for a task that begins before any other event runs. Only the event that has
// the turn may call it, outside of critical sections.
func (b *instance) Continue(fn func(context.Context) error) { b.startTask(task{fn: fn}, nextTask) }

// Moving returns a channel that is closed once the shard is to be handed over. An event that may
// wait forever must end then, or it would keep the shard here.
func (b *instance) Moving() <-chan struct{} {
	s := b.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving.Load() != 0 {
		return alwaysClosed
	}
	if s.moving == nil {
		s.moving = make(chan struct{})
	}
	return s.moving
}

var alwaysClosed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Break is Abort for a cause outside of the object. The callers of all events in progress hear that
// these may have run.
func (b *instance) Break(text string, blameless bool) {
	f := &fatal{unsure: true, err: &actor.Error{Code: actor.CodeAborted, Remote: true, Reset: true,
		Object: b.id(), Message: text}}
	if blameless {
		f.err = f.err.WithCause(seam.Blameless{})
	}
	if b.broken.CompareAndSwap(nil, f) {
		b.interrupt(f)
	}
	runtime.Goexit()
}
