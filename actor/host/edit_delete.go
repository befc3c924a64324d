package host

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/actor/host/tenure"
)

// A deletion needs its object out of memory, and a busy object never leaves by itself. So the
// deletion goes back to the front of the mailbox, where it holds up new events until the activation
// is dropped. It does so only if that wait has an end: no other event is in progress, or the
// deletion will reset the object. Otherwise one that has timed out would still hold up the callers.

const (
	// patientLife is the life of a ticket from which a deletion resets a class of the application.
	// A sender asks for longer tickets the longer it has waited, so short events end undisturbed.
	patientLife = 3 * time.Second
	maxGrace    = 5 * time.Second // of the events in progress, before the reset
)

// errRetire is returned by the plan of a chore that must begin again on a new activation.
var errRetire = errors.New("the chore needs a new activation")

// planReset resets the object after half of the life that the ticket has left, unless stop is
// called before. Objects of internal classes, such as queues, are reset even under a short ticket.
func (e *edit) planReset(s *ownedShard, id actor.ID, left time.Duration) (stop func()) {
	cl := s.h.class(id.Class)
	if e.resets = e.Delete && cl != nil && (left >= patientLife || cl.Internal("")); !e.resets {
		return func() {}
	}
	timer := time.AfterFunc(min(left/2, maxGrace), func() {
		s.mu.Lock()
		a := s.t.Find(id)
		// After the deletion, an activation belongs to a new object.
		isDone := e.book.Judge(id, e.Ticket, s.h.clock()) == ticket.Used
		s.mu.Unlock()
		if a == nil || isDone || instanceOf(a).stage.Load() == isNew {
			return
		}
		e.hasReset.Store(true)
		instanceOf(a).reset(&actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran, Remote: true,
			Reset: true, Object: id, Message: "the object was reset for its deletion"})
	})
	return func() { timer.Stop() }
}

// mayRetire reports whether the deletion r may hold up the mailbox of its active object.
func (e *edit) mayRetire(r *run) bool {
	r.s.h.dismissRun(r.Object)
	isAlone := true
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.a.EachInProgress(func(ev *tenure.Event) { isAlone = isAlone && ev == &r.Event })
	return isAlone || e.resets && !e.hasReset.Load()
}

// reset drops the activation without waiting for its events, even if it is broken already.
func (b *instance) reset(err *actor.Error) {
	f := &fatal{err: err}
	b.broken.CompareAndSwap(nil, f)
	b.interrupt(f)
}
