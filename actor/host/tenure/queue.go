package tenure

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
)

// This file applies package load's decisions about queued events. Calls never overtake each other:
// some are refused, and the rest run in arrival order.

func (d *mailbox) queueOf(ev *Event) *eventQueue {
	if ev.Message {
		return &d.messages
	}
	return &d.queue
}

// takesMessage reports whether the mailbox has room for the message ev. One message always fits;
// otherwise calls could starve messages.
func (o *object) takesMessage(ev *Event) bool {
	p := o.policy
	return o.posted == 0 || o.posted <= p.Mailbox/2 && o.unanswered-o.free <= p.Mailbox &&
		o.postedBytes+ev.Bytes <= p.MailboxBytes/2 && o.bytes+ev.Bytes <= p.MailboxBytes
}

func (d *mailbox) countPosted(ev *Event, n int) {
	if ev.Message {
		d.posted, d.postedBytes = d.posted+n, d.postedBytes+n*ev.Bytes
	}
}

// admit queues ev, then starts or refuses it as appropriate.
func (t *Tenure) admit(out []Action, o *object, ev *Event) []Action {
	if o.meter != nil {
		now := t.clock.Now()
		k := t.needTicket(o, ev, now)
		if o.queue.first != nil && !t.isPaused(o) {
			if v := o.meter.JudgeArrival(k, now); v != load.Keep {
				return t.refuseAccepted(out, o, ev, v)
			}
		}
	}
	t.takePlace(o, ev)
	out = t.start(out, o)
	switch {
	case ev.next != nil || o.queueOf(ev).last == ev:
		t.noteWaiting(o, ev)
	case o.unanswered == 0: // ev was refused
		t.forget(o)
	}
	return out
}

// noteWaiting records that ev could not start and remains queued.
func (t *Tenure) noteWaiting(o *object, ev *Event) {
	if len(ev.Callers) > 0 && !o.policy.Interleaved {
		o.countCallers(ev)
	}
	if !t.needMeter(o) {
		return
	}
	if ev.ticket == nil {
		t.needTicket(o, ev, t.clock.Now())
	}
	t.askForReview(o, ev.ticket.ReviewTime())
}

func (t *Tenure) askForReview(o *object, at time.Duration) {
	o.meter.review = min(o.meter.review, at)
	if at < t.review {
		t.review = at
		t.clock.ReviewAt(at)
	}
}

// refuseAccepted refuses ev, which was already accepted but is not currently in a queue.
func (t *Tenure) refuseAccepted(out []Action, o *object, ev *Event, v load.Verdict) []Action {
	t.endTicket(o, ev, false)
	o.answered(ev)
	why, waited := WhyLate, t.waitOfFirst(&o.queue)
	if v == load.Stuck {
		why = WhyStuck
	} else if ev.Message { // retry soon: all may be refused at once, leaving the object idle
		why, waited = WhyBusy, 0
		t.keepPlace(o, ev)
	}
	ev.setRetryAfter(waited)
	return append(out, Action{Kind: ActRefuse, Event: ev, Why: why, Outcome: actor.DidNotRun})
}

// noteFull records that ev is being refused because o's mailbox reached a limit.
func (t *Tenure) noteFull(o *object, ev *Event) {
	ev.setRetryAfter(t.waitOfFirst(o.queueOf(ev)))
	switch {
	case o.meter == nil:
	case ev.Message:
		ev.place = t.findPlace(o, ev)
		t.keepPlace(o, ev)
	default:
		o.meter.NoteRefusal()
	}
}

func (ev *Event) setRetryAfter(waited time.Duration) {
	ev.retryMillis = uint16(load.RetryAfter(waited).Milliseconds())
}

// RetryAfter returns how long to wait before retrying ev, after it was refused because of load.
func (ev *Event) RetryAfter() time.Duration {
	return time.Duration(ev.retryMillis) * time.Millisecond
}

// nextQueue returns the queue to serve next, which is empty only if both queues are.
func (d *mailbox) nextQueue() *eventQueue {
	switch call, message := d.queue.first, d.messages.first; {
	case message == nil, call != nil && d.meter != nil && d.meter.OwesCalls():
	case call == nil, d.meter != nil && d.meter.OwesMessages(), message.isBefore(call):
		return &d.messages
	}
	return &d.queue
}

// pickInTime is like pick, but refuses calls that can no longer finish in time.
func (t *Tenure) pickInTime(out []Action, o *object) ([]Action, *Event) {
	for {
		ev := t.pick(o)
		if ev == nil || ev.ticket == nil {
			return out, ev
		}
		var eldest *load.Ticket
		if a := o.act; a != nil && a.busy > 0 {
			eldest = a.progress.First.Value.ticket
		}
		switch v := o.meter.JudgeStart(ev.ticket, eldest, t.clock.Now()); {
		case v == load.Later && !ev.Inner && !t.draining:
			o.queue.pushFront(ev)
			t.askForReview(o, o.meter.PauseEnd())
			return out, nil
		case v == load.Keep, v == load.Later:
			o.meter.vacancy = false
			return out, ev
		default:
			out = t.refuseAccepted(out, o, ev, v)
		}
	}
}

// pickReturning dequeues a suspended event that should regain the turn before any new event starts,
// or returns nil. In a crowded interleaved object, a new event may go first.
func (t *Tenure) pickReturning(a *Activation) *Event {
	switch m := a.o.meter; {
	case m == nil || a.ready.first == nil || a.pinned > 0 || !a.o.policy.Interleaved:
	case m.OwesCalls(): // or a thousand messages resuming together would starve calls
		return a.ready.dequeue(func(ev *Event) bool { return !ev.Message })
	case m.vacancy && m.IsOverloaded():
		// Start a new call first. Otherwise calls would start in waves, leaving the object idle
		// while a whole wave is suspended.
		return nil
	}
	return t.pickUrgent(a)
}

// pickUrgent is like Activation.returning, but under overload resumes calls in deadline order. Each
// call was started on the assumption that later ones would not delay it.
func (t *Tenure) pickUrgent(a *Activation) *Event {
	best := a.ready.first
	if m := a.o.meter; best == nil || m == nil || a.pinned > 0 || !m.IsOverloaded() {
		return a.returning()
	}
	for ev, now := best.next, t.clock.Now(); ev != nil; ev = ev.next {
		if ev.ticket.IsMoreUrgent(best.ticket, now) {
			best = ev
		}
	}
	return a.ready.dequeue(func(ev *Event) bool { return ev == best })
}

// reviewPause is the minimum time between reviews, since each one walks entire queues.
const reviewPause = 2 * time.Millisecond

// Review refuses the queued events that have run out of time. See [Clock.ReviewAt].
func (t *Tenure) Review(out []Action) []Action {
	now, next := t.clock.Now(), load.Never
	for n := t.busy.First; n != nil; {
		o, m := n.Value.o, n.Value.meter
		n = n.Next
		if m == nil {
			continue
		}
		if m.review <= now {
			m.review = load.Never
			out = t.reviewQueue(out, o, &o.queue, now)
			out = t.reviewQueue(out, o, &o.messages, now)
			out = t.start(out, o) // a pause may have ended
		}
		next = min(next, m.review)
		t.forget(o)
	}
	t.review = max(next, now+reviewPause)
	if next != load.Never {
		t.clock.ReviewAt(t.review)
	}
	return out
}

func (t *Tenure) reviewQueue(out []Action, o *object, q *eventQueue, now time.Duration) []Action {
	m, rest, paused := o.meter, *q, t.isPaused(o)
	for *q = (eventQueue{}); rest.first != nil; {
		ev := rest.pop()
		var v load.Verdict
		if paused && !ev.Message {
			v = ev.ticket.JudgePaused(now)
		} else {
			v = m.JudgeQueued(ev.ticket, now)
		}
		if v != load.Keep {
			if o.callers != nil {
				o.uncountCallers(ev)
			}
			out = t.refuseAccepted(out, o, ev, v)
			continue
		}
		q.push(ev)
		m.review = min(m.review, ev.ticket.ReviewTime())
	}
	return out
}
