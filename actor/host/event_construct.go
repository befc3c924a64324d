package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// construct makes the activation's instance, in a critical section: no other event may begin before
// the instance is there. version is that of the stored state. The deadline of the first call does
// not apply to the constructor, because other calls wait for it too.
func (r *run) construct(version int) *actor.Error {
	h := r.s.h
	b := instanceOf(r.a)
	r.b = b
	r.deeds.Or(runsCode)
	r.s.mu.Lock()
	b.stage.Store(isBegun)
	r.s.t.Pin(&r.Event)
	r.s.mu.Unlock()
	hosting.InitState(&b.state, b, b)
	what, err := "the upgrade of the state of ", r.upgrade(version)
	var object hosting.Instance
	if err == nil {
		what = "the constructor of "
		object, err = r.class.New(construction{r}, &b.state)
	}
	if err == nil {
		err = r.commitPostponed()
	}
	if e := b.broken.Load(); err == nil && e != nil {
		err = e
	}
	if r.class == h.family && errors.Is(err, actor.ErrUnknownClass) {
		return h.noClass(r.call)
	}
	if err != nil {
		return constructorError(r.Object, what, err)
	}
	spacing{r}.noteConstructed()
	if r.class != h.family { // see NoteConstructor
		r.noteConstructor(nil)
	}
	var buf acts
	r.s.mu.Lock()
	b.object = object
	b.stage.Store(isConstructed)
	if !r.a.IsGone() {
		if h.live.Add(1) > int64(h.opts.MaxActivations) {
			select {
			case h.crowd <- struct{}{}:
			default:
			}
		}
	}
	out := r.s.t.Unpin(buf[:0], &r.Event)
	r.s.applyLocked(out)
	r.s.do(out)
	return nil
}

// constructorError returns the error for the events that wait for a constructor. A database that is
// ahead of the code is the same trouble as a newer state version, and has the same remedies.
func constructorError(id actor.ID, what string, err error) *actor.Error {
	e := &actor.Error{Code: actor.CodeConstructor, Outcome: actor.DidNotRun, Remote: true,
		Reset: true, Object: id, Message: fmt.Sprintf("%s%s failed: %v", what, id.Class, err)}
	if why, ok := errors.AsType[*actor.Error](err); ok && why.Code == actor.CodeNewerState &&
		why.Object == id {
		e.Code, e.Message = why.Code, why.Message
	}
	return e.WithCause(err)
}

// construction is the context of a constructor. It ends with the activation, so what the
// constructor starts with it cannot outlive the object, and run beside its next instance. It takes
// no memory until Done is called.
type construction struct{ r *run }

// lifetime is the part of a construction that can be waited for.
type lifetime struct {
	context.Context
	end context.CancelFunc
}

func (construction) Deadline() (time.Time, bool) { return time.Time{}, false }

func (c construction) Done() <-chan struct{} { return c.watch().Done() }

// AfterFunc saves the context package one goroutine per derived context.
func (c construction) AfterFunc(f func()) (stop func() bool) { return context.AfterFunc(c.watch(), f) }

func (c construction) Err() error {
	if c.hasEnded() {
		return context.Canceled
	}
	return nil
}

// hasEnded does not wait for the last event of a lost shard, which may be waiting for this context.
func (c construction) hasEnded() bool {
	return instanceOf(c.r.a).has(isDropped) || c.r.s.over.Load()
}

// Value forgets the event once the constructor has returned. Its goroutines then call as any client
// does: neither for the first caller, nor as the object, which could not call itself.
func (c construction) Value(key any) any {
	if b := instanceOf(c.r.a); b.constructed() || b.has(isDropped) {
		return nil
	}
	return c.r.Value(key)
}

func (c construction) watch() context.Context {
	b, s := instanceOf(c.r.a), c.r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.hasEnded() {
		return endedLifetime
	}

	l, ok := s.lifetimes[b]
	if !ok {
		l.Context, l.end = context.WithCancel(context.Background())
		if s.lifetimes == nil {
			s.lifetimes = map[*instance]lifetime{}
		}
		s.lifetimes[b] = l
	}
	return l.Context
}

var endedLifetime = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// endLifetime is called with the lock held. So the context has ended before the object's next
// activation on this node begins.
func (s *ownedShard) endLifetime(b *instance) {
	b.flags.Or(isDropped)
	if l, ok := s.lifetimes[b]; ok {
		delete(s.lifetimes, b)
		l.end()
	}
}

// doneInEvent is ctx.Done for the host's waits within an event. Those end with the activation in
// any case, so a constructor that only syncs or calls needs no lifetime.
func doneInEvent(ctx context.Context) <-chan struct{} {
	if _, ok := ctx.(construction); ok {
		return nil
	}
	return ctx.Done()
}
