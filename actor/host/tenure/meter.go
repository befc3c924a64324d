package tenure

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
)

// An object gets a meter when one of its events has to wait. From then on, each of its events has a
// ticket. Other objects cost neither memory nor a look at the clock.

// Clock gives a Tenure the times that it needs to heed deadlines. Its methods must not call the
// Tenure.
type Clock interface {
	// Now returns the time since some fixed moment.
	Now() time.Duration
	// Describe returns the method and the deadline of an unanswered event. 0 means no deadline.
	Describe(*Event) (method string, deadline time.Duration)
	// SenderOf returns the object that has sent an unanswered message.
	SenderOf(*Event) actor.ID
	// ReviewAt asks for a call of Tenure.Review. It replaces the request before.
	ReviewAt(time.Duration)
}

// UseClock makes t refuse calls that cannot finish in time, and lets calls and messages take turns.
// Without it, events run in the order of their arrival. Call it before the first Deliver.
func (t *Tenure) UseClock(c Clock) { t.timing = timing{clock: c, review: load.Never} }

type timing struct {
	clock   Clock
	review  time.Duration       // the last request of Clock.ReviewAt
	resting map[actor.ID]*meter // of idle objects
	meters  freeList[meter]
	tickets freeList[load.Ticket]

	leaseWaits int // events between BeginLeaseWait and EndLeaseWait
}

// BeginLeaseWait notes that an event in progress waits for the owner's lease.
func (t *Tenure) BeginLeaseWait() { t.leaseWaits++ }

// EndLeaseWait ends that wait. If it counted as work of ev, later calls would be refused for it.
func (t *Tenure) EndLeaseWait(ev *Event) {
	t.leaseWaits--
	if ev.ticket != nil {
		ev.ticket.IgnoreTimes()
	}
}

// isPaused reports whether the calls of o wait for the shard rather than for their object.
func (t *Tenure) isPaused(o *object) bool {
	return t.draining || t.leaseWaits > 0 || t.isBlocked(&o.queue)
}

// maxResting bounds timing.resting.
const maxResting = 256

type meter struct {
	load.Meter
	review  time.Duration // when the queued events must be judged again
	timed   *held         // the one reply whose time at the gate is measured
	timedAt time.Duration
	vacancy bool // an event that worked late has ended, and none has begun since

	postponed map[actor.ID]uint32 // by sender: the Event.place of a message that must come again
}

// needMeter gives o a meter, and a ticket to the event that occupies it. It fails without a Clock.
func (t *Tenure) needMeter(o *object) bool {
	if o.meter != nil || t.clock == nil {
		return o.meter != nil
	}
	m := t.meters.get()
	m.Reset(t.clock.Now())
	m.review, m.vacancy, o.meter = load.Never, false, m
	switch a := o.act; {
	case a == nil || a.busy == 0:
	case !o.policy.Interleaved:
		t.noteEnter(o, a.progress.First.Value)
	case a.turn != nil:
		t.noteEnter(o, a.turn)
	}
	return true
}

// restMeter takes the meter of an object that has become idle.
func (t *Tenure) restMeter(o *object) {
	o.meter.postponed = nil
	if len(t.resting) >= maxResting || !o.meter.IsWorthKeeping(t.clock.Now()) {
		t.meters.put(o.meter)
		return
	}
	if t.resting == nil {
		t.resting = map[actor.ID]*meter{}
	}
	o.meter.review, t.resting[o.id] = load.Never, o.meter
}

// wakeMeter gives o the meter back that it had when it was last busy.
func (t *Tenure) wakeMeter(o *object) {
	if m := t.resting[o.id]; m != nil {
		delete(t.resting, o.id)
		if m.IsWorthKeeping(t.clock.Now()) {
			o.meter = m
		}
	}
}

func (t *Tenure) dropRestingMeters() {
	for id, m := range t.resting {
		if !m.IsWorthKeeping(t.clock.Now()) {
			delete(t.resting, id)
		}
	}
}

func (t *Tenure) needTicket(o *object, ev *Event, now time.Duration) *load.Ticket {
	if ev.ticket == nil {
		method, deadline := t.clock.Describe(ev)
		ev.ticket = t.tickets.get()
		o.meter.Arrive(ev.ticket, method, ev.Message, deadline, now)
	}
	return ev.ticket
}

// endTicket ends the ticket of ev, if it has one. ran says that its code ran to its end.
func (t *Tenure) endTicket(o *object, ev *Event, ran bool) {
	if k := ev.ticket; k != nil {
		o.meter.Leave(k, ran, t.clock.Now())
		o.meter.vacancy = o.meter.vacancy || k.WorkedLate()
		*k, ev.ticket = load.Ticket{}, nil
		t.tickets.put(k)
	}
}

// noteEnter notes that ev has got the turn. Unless the class is interleaved, an event occupies its
// object from its start to its end, and inner events are a part of it.
func (t *Tenure) noteEnter(o *object, ev *Event) {
	if o.meter != nil && (o.policy.Interleaved || ev.a.progress.First.Value == ev) {
		now := t.clock.Now()
		o.meter.Enter(t.needTicket(o, ev, now), now)
	}
}

// noteReturn notes that ev, which is outside, wants the turn again.
func (t *Tenure) noteReturn(ev *Event) {
	a, o := ev.a, ev.a.o
	if !o.policy.Interleaved || t.Broken(ev) != 0 || ev.pins > 0 ||
		o.meter == nil && a.turn == nil && a.pinned == 0 || !t.needMeter(o) {
		return
	}
	now := t.clock.Now()
	if ev.ticket == nil {
		o.meter.GoOutside(t.needTicket(o, ev, now), now)
	}
	o.meter.ComeBack(ev.ticket, now)
}

// Crowd describes an object whose events have had to wait.
type Crowd struct {
	Object          actor.ID
	Method          string        // has the most work waiting; may be empty
	Cost            time.Duration // for which one of its events occupies the object
	Calls, Messages int           // that wait to begin
	Delay           time.Duration // for which the oldest call has waited
	MessageDelay    time.Duration // the same for messages
	Refused         int           // calls, since the object was last calm
}

// EachCrowd calls fn for the objects whose events wait, or did so a moment ago, in no fixed order.
func (t *Tenure) EachCrowd(fn func(Crowd)) {
	report := func(id actor.ID, m *meter, d *mailbox) {
		c := Crowd{Object: id, Refused: m.Refused(), Delay: t.waitOfFirst(&d.queue),
			MessageDelay: t.waitOfFirst(&d.messages)}
		c.Method, c.Cost = m.Heaviest()
		c.Calls, c.Messages = m.Queued()
		fn(c)
	}
	for n := t.busy.First; n != nil; n = n.Next {
		if d := n.Value; d.meter != nil {
			report(d.o.id, d.meter, d)
		}
	}
	t.dropRestingMeters()
	for id, m := range t.resting {
		report(id, m, noMailbox)
	}
}

func (t *Tenure) waitOfFirst(q *eventQueue) time.Duration {
	if q.first == nil || q.first.ticket == nil {
		return 0
	}
	return t.clock.Now() - q.first.ticket.Arrived()
}
