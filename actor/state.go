package actor

import (
	"context"
	"log/slog"
	"time"
)

// State connects an activation with its host: it has the object's ID and storage, and makes
// references to other objects. Each activation has its own.
type State struct {
	storage Storage
	runtimeSlot
}

// ID returns the object's ID.
func (s *State) ID() ID { return s.runtime().ID() }

// Storage returns the object's durable storage.
func (s *State) Storage() *Storage { return &s.storage }

// Logger returns a logger that adds the object's ID to each line.
func (s *State) Logger() *slog.Logger { return s.runtime().Logger() }

// Restored returns when the object was last put back to an earlier state, by a restore of the
// cluster or by a rewind. It returns the zero time if that has never happened. The time is in UTC,
// in whole microseconds, by the clock of the machine that did it.
//
// An object that was put back gives out numbers again that it has given out before. If others
// remember them, as with fencing tokens and invoice numbers, derive the next one from this time.
// Like storage, Restored needs the context of a running event.
func (s *State) Restored(ctx context.Context) (time.Time, error) {
	return s.storage.backend().Restored(ctx)
}

// Object returns a reference to another object, or to this one, for calls that this object makes.
//
// Calls need the context of a running event of this activation, or they fail with [ErrNotInEvent].
// Before a call, the host submits what the event has written. The call leaves when that and
// everything before it is durable, and the lease is valid. So no other object can observe a write
// that is lost later, and a former owner calls nobody.
//
// While the event waits for the reply, in Call or Pending.Wait, it is outside: in an [Interleaved]
// class other events run. A call continues after the event that started it has ended. If the
// activation is reset before the call could leave, the call fails without being sent. At most 1,024
// calls of one Ref may wait to leave; the next one fails with [ErrOverloaded].
func (s *State) Object(class, key string) Ref { return s.runtime().Object(class, key) }

// Await runs fn outside of the object's turn. Use it for work that takes time and needs no storage,
// such as a request to another system. As before a call, the event's writes are made durable and
// the lease is checked first, and in an [Interleaved] class other events run meanwhile.
//
// With the context of fn, storage and calls to objects fail with [ErrNotInEvent]. fn must not touch
// the class's memory: return results in variables of the method. Await returns the error of fn, or
// one that says that the activation was reset or the object moved. fn runs on the calling
// goroutine, and its context ends with the event.
func (s *State) Await(ctx context.Context, fn func(context.Context) error) error {
	if fn == nil {
		return inEvent(CodeBadArgument, "Await: the function is nil")
	}
	return failure(s.runtime().Await(ctx, fn))
}

// WaitUntil runs fn later as a separate event that has no caller. fn has storage and a batch of its
// own, under the rules of a method. In a class that is not [Interleaved], other events wait for it.
// The activation stays in memory until fn has ended, and a hand-over waits for it as for any event.
//
// An error from fn is logged. fn is lost when the activation is reset or its node dies; set an
// alarm for work that must happen. At most 1,024 functions may wait. WaitUntil panics if there is
// one more, or if fn is nil.
func (s *State) WaitUntil(fn func(context.Context) error) {
	if fn == nil {
		panic("WaitUntil: the function is nil")
	}
	s.runtime().WaitUntil(func(ctx context.Context) error { return failure(fn(ctx)) })
}

// BlockConcurrency runs fn in a critical section. Until fn returns, no other event begins or
// resumes, even while fn is outside. The exceptions are calls that come back to this object because
// of a call by fn. Sections may be nested 64 deep.
//
// If fn fails, or takes longer than 30 s, the activation is reset. Events that wait for it fail
// with that error, and BlockConcurrency does not return. Use it in constructors, and for steps that
// must not be interleaved with anything. [Storage.Transaction] does the same and can also roll back
// writes.
func (s *State) BlockConcurrency(ctx context.Context, fn func(context.Context) error) error {
	if fn == nil {
		return inEvent(CodeBadArgument, "BlockConcurrency: the function is nil")
	}
	return s.runtime().BlockConcurrency(ctx, func(ctx context.Context) error {
		return failure(fn(ctx))
	})
}

// Abort resets the activation. What the running event has written since its last Sync, Await or
// call is dropped, and memory is gone. The event's caller gets [ErrAborted] with the reason, and so
// do the callers of other events in progress. The next event finds a new activation. Abort does not
// return; deferred functions run.
func (s *State) Abort(reason error) { s.runtime().Abort(reason) }
