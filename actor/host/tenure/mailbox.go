package tenure

import (
	"math"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
)

// mailbox holds an object's waiting events. It is allocated when an event is delivered, and freed
// once all events are answered and none is in progress.
type mailbox struct {
	queue      eventQueue
	messages   eventQueue     // see Event.Message
	inner      eventQueue     // events that an event in progress is waiting for
	unanswered int            // events delivered and not yet answered
	free       int            // unanswered events exempt from the limits
	bytes      int            // size of the unanswered events and their held replies
	heldBytes  int            // size of the held replies
	callers    map[string]int // by calling object, how many queued events it is waiting for
	at         list.Node[mailbox]
	o          *object

	posted, postedBytes int    // count and size of unanswered messages, except free ones
	delivered           uint32 // the last Event.place assigned
	meter               *meter // nil until an event has to wait
}

var noMailbox = new(mailbox)

// needMailbox allocates a mailbox for o if necessary.
func (t *Tenure) needMailbox(o *object) {
	if o.mailbox == noMailbox {
		o.mailbox = t.mailboxes.get()
		o.mailbox.o, o.mailbox.at.Value = o, o.mailbox
		t.busy.PushBack(&o.mailbox.at)
		if len(t.resting) > 0 {
			t.wakeMeter(o)
		}
	}
}

// freeMailbox returns o's mailbox to the free list if it is no longer needed.
func (t *Tenure) freeMailbox(o *object) {
	if d := o.mailbox; d != noMailbox && d.unanswered == 0 &&
		(o.act == nil || o.act.turns == noTurns) {
		if d.meter != nil {
			t.restMeter(o)
		}
		t.busy.Remove(&d.at)
		o.mailbox = noMailbox
		*d = mailbox{}
		t.mailboxes.put(d)
	}
}

// Deliver queues ev in its object's mailbox, and starts it if the object is free. It refuses ev if
// the mailbox is full. p must be the same for all events of a class.
func (t *Tenure) Deliver(out []Action, ev *Event, p *Policy) []Action {
	o := t.objects.find(ev.Object)
	if o != nil && o.crosses(ev) {
		if ev.Inner = o.policy.Reentrant; !ev.Inner {
			return append(out, Action{Kind: ActRefuse, Event: ev, Why: WhyCrossed,
				Outcome: actor.DidNotRun})
		}
	}
	if o != nil && ev.Message {
		out = t.makeRoom(out, o, ev)
	}
	if why := t.refusal(o, ev, p); why != 0 {
		if !t.lost && (t.draining || t.isBlocked(&o.queue)) { // the next owner may have room
			why = WhyDraining
		} else if !t.lost {
			t.noteFull(o, ev)
		}
		return append(out, Action{Kind: ActRefuse, Event: ev, Why: why, Outcome: actor.DidNotRun})
	}
	if o == nil {
		o = &object{id: ev.Object, policy: p, mailbox: noMailbox, overlay: noOverlay}
		t.objects.add(o)
	}
	t.needMailbox(o)
	o.unanswered++
	o.bytes += ev.Bytes
	if ev.Free {
		o.free++
	} else {
		o.arrive(t.tick)
		o.countPosted(ev, 1)
	}
	ev.since = t.tick
	if t.isInner(o, ev) {
		o.inner.push(ev)
		return t.start(out, o)
	}
	return t.admit(out, o, ev)
}

func (t *Tenure) refusal(o *object, ev *Event, p *Policy) Why {
	switch {
	case t.lost:
		return WhyMoved
	case o == nil || ev.Free || o.unanswered == o.free:
		return 0
	case ev.Message:
		if !o.takesMessage(ev) {
			return WhyBusy
		}
	case o.unanswered-o.free > p.Mailbox: // not >=, because one of them is running
		return WhyCount
	case o.bytes+ev.Bytes > p.MailboxBytes:
		return WhyBytes
	case p.MaxAge > 0 && o.queue.first != nil && t.tick-o.queue.first.since > p.MaxAge:
		return WhyAge
	case p.Window > 0 && uint32(t.tick)-o.window < windowTicks && int(o.arrivals) >= p.Window:
		return WhyRate
	}
	return 0
}

// windowTicks is the period over which Policy.Window counts arrivals.
const windowTicks = 10

func (o *object) arrive(tick uint64) {
	if o.policy.Window <= 0 {
		return
	}
	if now := uint32(tick); now-o.window >= windowTicks || o.arrivals == 0 {
		o.window, o.arrivals = now, 0
	}
	if o.arrivals < math.MaxUint32 {
		o.arrivals++
	}
}
