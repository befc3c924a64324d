package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
	"github.com/ringfence/ringfence/actor/host/list"
)

// An Event is anything delivered to an activation, such as a call. The driver sets the exported
// fields, and must not change them until an action answers the event.
type Event struct {
	Object actor.ID
	Bytes  int  // size counted against Policy.MailboxBytes
	Free   bool // exempt from all mailbox limits
	Inner  bool // an event on the same object, earlier in the call chain, is waiting for this one
	// Awaited is true if some object's event is waiting for this one, which may then start even
	// during a drain.
	Awaited bool
	// Message is true if no caller is waiting for the event, and it will be redelivered if refused.
	// Messages use a separate queue and may fill only half the mailbox.
	Message bool
	// Lingers is true if the event is merely waiting for a stream or a timer, up to a deadline. See
	// [Tenure.DrainSoon].
	Lingers bool

	// The small fields are grouped to avoid padding, so that the host's event fits in 640 bytes.
	answered bool  // already answered by a reset, though its code is still running
	task     bool  // queued by its activation, so there is no caller
	seen     uint8 // times DrainSoon has seen it in progress, up to 255
	long     bool  // counted in Tenure.long; see DrainSoon
	pins     uint8 // depth of nested critical sections

	retryMillis uint16 // see RetryAfter
	place       uint32 // position in the mailbox's delivery order, modulo 2³²

	Data any // for the driver's use
	// Callers lists the objects waiting for this event's answer, outermost first. They form the
	// tail of the call chain.
	Callers []string

	next  *Event // next event in the same queue
	since uint64 // tick at which it was delivered
	a     *Activation
	// held is the event's reply at the output gate. When the event starts, held records the newest
	// round and batch at that time.
	held   held
	ticket *load.Ticket // nil unless its object has a meter

	// waiter is woken when the event regains the turn. Before the event starts, the field instead
	// holds the *Outgoing returned by Met.
	waiter   any
	calls    *Outgoing // calls that the event is waiting for
	progress list.Node[Event]
}

// eventQueue is a FIFO queue of events. An event can be in only one queue at a time.
type eventQueue struct{ first, last *Event }

func (q *eventQueue) push(ev *Event) {
	if q.last == nil {
		q.first = ev
	} else {
		q.last.next = ev
	}
	q.last, ev.next = ev, nil
}

func (q *eventQueue) pushFront(ev *Event) {
	q.first, ev.next = ev, q.first
	if q.last == nil {
		q.last = ev
	}
}

func (q *eventQueue) pop() *Event {
	ev := q.first
	if q.first = ev.next; q.first == nil {
		q.last = nil
	}
	ev.next = nil
	return ev
}

// dequeue removes and returns the first event for which ok returns true, or nil.
func (q *eventQueue) dequeue(ok func(*Event) bool) *Event {
	var before *Event
	for ev := q.first; ev != nil; before, ev = ev, ev.next {
		if !ok(ev) {
			continue
		}
		if before == nil {
			return q.pop()
		}
		before.next = ev.next
		if q.last == ev {
			q.last = before
		}
		ev.next = nil
		return ev
	}
	return nil
}
