package tenure

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
)

// An object is given a load meter the first time one of its events has to wait. From then on, each
// of its events carries a ticket. Objects without a meter cost no extra memory and no clock reads.

// A Clock supplies the times that a Tenure needs to enforce deadlines. Its methods must not call
// the Tenure.
type Clock interface {
	// Now returns the time elapsed since an arbitrary fixed point.
	Now() time.Duration
	// Describe returns an unanswered event's method and deadline. A zero deadline means none.
	Describe(*Event) (method string, deadline time.Duration)
	// SenderOf returns the object that sent an unanswered message.
	SenderOf(*Event) actor.ID
	// ReviewAt schedules a call to [Tenure.Review], replacing any earlier request.
	ReviewAt(time.Duration)
}

// UseClock makes t refuse calls that cannot finish in time, and share each object between calls and
// messages. Without a clock, events run in arrival order. Call UseClock before the first Deliver.
func (t *Tenure) UseClock(c Clock) { t.timing = timing{clock: c, review: load.Never} }

type timing struct {
	clock   Clock
	review  time.Duration       // the time last passed to Clock.ReviewAt
	resting map[actor.ID]*meter // meters kept for idle objects
	meters  freeList[meter]
	tickets freeList[load.Ticket]

	leaseWaits int // events between BeginLeaseWait and EndLeaseWait
}

// BeginLeaseWait records that an event in progress is waiting for the owner's lease.
func (t *Tenure) BeginLeaseWait() { t.leaseWaits++ }

// EndLeaseWait records that ev's wait for the lease is over. The wait must not count as work done
// by ev, or it would cause later calls to be refused.
func (t *Tenure) EndLeaseWait(ev *Event) {
	t.leaseWaits--
	if ev.ticket != nil {
		ev.ticket.IgnoreTimes()
	}
}

// isPaused reports whether o's calls are waiting for the shard rather than for the object.
func (t *Tenure) isPaused(o *object) bool {
	return t.draining || t.leaseWaits > 0 || t.isBlocked(&o.queue)
}

// maxResting bounds timing.resting.
const maxResting = 256

type meter struct {
	load.Meter
	review  time.Duration // when to reconsider the queued events
	timed   *held         // the one reply whose wait at the gate is being timed
	timedAt time.Duration
	vacancy bool // an event that worked late has ended, and none has started since

	postponed map[actor.ID]uint32 // by sender, the Event.place of a message awaiting redelivery
}

// needMeter allocates a meter for o if necessary, and issues a ticket to the event occupying o. It
// returns false if t has no Clock.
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

// restMeter sets aside the meter of an object that became idle, or frees it if it is not worth
// keeping.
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

// wakeMeter restores the meter that o used when it was last busy.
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

// endTicket releases ev's ticket, if any. ran is true if ev's code ran to completion.
func (t *Tenure) endTicket(o *object, ev *Event, ran bool) {
	if k := ev.ticket; k != nil {
		o.meter.Leave(k, ran, t.clock.Now())
		o.meter.vacancy = o.meter.vacancy || k.WorkedLate()
		*k, ev.ticket = load.Ticket{}, nil
		t.tickets.put(k)
	}
}

// noteEnter tells the meter that ev acquired the turn. Unless the class is interleaved, an event
// occupies its object from start to finish, and inner events count as part of it.
func (t *Tenure) noteEnter(o *object, ev *Event) {
	if o.meter != nil && (o.policy.Interleaved || ev.a.progress.First.Value == ev) {
		now := t.clock.Now()
		o.meter.Enter(t.needTicket(o, ev, now), now)
	}
}

// noteReturn tells the meter that the suspended event ev wants the turn back.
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

// A Crowd describes the load on an object whose events had to wait.
type Crowd struct {
	Object          actor.ID
	Method          string        // the method with the most work queued; may be empty
	Cost            time.Duration // how long one of Method's events occupies the object
	Calls, Messages int           // events waiting to start
	Delay           time.Duration // how long the oldest call has waited
	MessageDelay    time.Duration // how long the oldest message has waited
	Refused         int           // calls refused since the object was last calm
}

// EachCrowd calls fn, in no particular order, for each object whose events are waiting or waited
// recently.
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
