package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
	"github.com/ringfence/ringfence/actor/host/list"
)

// Event is one thing delivered to an activation, such as a call. The driver sets the exported
// fields, and must not change them until an action answers the event.
type Event struct {
	Object actor.ID
	Bytes  int  // what the event adds to the bytes of its mailbox
	Free   bool // counts against no limit of the mailbox
	Inner  bool // an event of the same object waits for this one, which is in its chain of calls
	// Awaited: an event of some object waits for this one, so it begins even during a drain.
	Awaited bool
	// Message: no caller waits for the event, and it comes again if it is refused. Such events have
	// a queue of their own, and may take only half of the mailbox.
	Message bool
	// Lingers: the event only waits for a stream or a timer, up to a deadline. See DrainSoon.
	Lingers bool

	// The small fields are grouped to avoid padding, so that the host's event fits in 640 bytes.
	answered bool  // a reset has already given it a reply, while its code still runs
	task     bool  // it has no caller
	seen     uint8 // how many calls of DrainSoon have found it in progress, 255 at most
	long     bool  // Tenure.long counts it; see DrainSoon
	pins     uint8 // critical sections that the event is in

	retryMillis uint16 // see RetryAfter
	place       uint32 // in the order of delivery to its mailbox, modulo 2³²

	Data any // belongs to the driver
	// Callers are the objects that wait until this event is answered, outermost first. They are the
	// end of the chain of calls.
	Callers []string

	next  *Event // next event in the same queue
	since uint64 // tick of its delivery
	a     *Activation
	// held is its reply at the output gate. From the event's start, it has the round and the batch
	// that were newest then.
	held   held
	ticket *load.Ticket // nil unless its object has a meter

	// waiter is woken when the event has the turn again. Before the event begins, it is the
	// *Outgoing that Met returns.
	waiter   any
	calls    *Outgoing // calls that the event waits for
	progress list.Node[Event]
}

// eventQueue is a FIFO of events. An event can be in one queue at a time.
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
