package tenure

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
)

// This file carries out what package load decides about queued events. Calls never pass each
// other: some are refused, and the rest run in the order of their arrival.

func (d *mailbox) queueOf(ev *Event) *eventQueue {
	if ev.Message {
		return &d.messages
	}
	return &d.queue
}

// takesMessage reports whether the mailbox has room for the message ev. One always fits, or callers
// could lock messages out.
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

// admit queues ev, and starts or refuses it if that is due.
func (t *Tenure) admit(out []Action, o *object, ev *Event) []Action {
	if o.meter != nil {
		now := t.clock.Now()
		k := t.needTicket(o, ev, now)
		if o.queue.first != nil && !t.isPaused(o) {
			if v := o.meter.JudgeArrival(k, now); v != load.Keep {
				return t.turnAway(out, o, ev, v)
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

// noteWaiting notes that ev stays in its queue for now.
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

// turnAway refuses ev, which was accepted and is in no queue now.
func (t *Tenure) turnAway(out []Action, o *object, ev *Event, v load.Verdict) []Action {
	t.endTicket(o, ev, false)
	o.answered(ev)
	why, waited := WhyLate, t.waitOfFirst(&o.queue)
	if v == load.Stuck {
		why = WhyStuck
	} else if ev.Message { // all may leave at once, and the object must not idle then
		why, waited = WhyBusy, 0
		t.keepPlace(o, ev)
	}
	ev.setRetryAfter(waited)
	return append(out, Action{Kind: ActRefuse, Event: ev, Why: why, Outcome: actor.DidNotRun})
}

// noteFull notes that a limit of o's mailbox refuses ev.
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

// RetryAfter returns when ev should come again, after a refusal for load.
func (ev *Event) RetryAfter() time.Duration {
	return time.Duration(ev.retryMillis) * time.Millisecond
}

// nextQueue returns the queue whose turn it is. That is empty only if both are.
func (d *mailbox) nextQueue() *eventQueue {
	switch call, message := d.queue.first, d.messages.first; {
	case message == nil, call != nil && d.meter != nil && d.meter.OwesCalls():
	case call == nil, d.meter != nil && d.meter.OwesMessages(), message.isBefore(call):
		return &d.messages
	}
	return &d.queue
}

// pickInTime is pick, but refuses the calls that could not finish any more.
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
			out = t.turnAway(out, o, ev, v)
		}
	}
}

// pickReturning dequeues the event that gets the turn back before a new one may begin, or returns
// nil. In a crowded interleaved object, a new event may go first.
func (t *Tenure) pickReturning(a *Activation) *Event {
	switch m := a.o.meter; {
	case m == nil || a.ready.first == nil || a.pinned > 0 || !a.o.policy.Interleaved:
	case m.OwesCalls(): // or a thousand messages that come back together would lock callers out
		return a.ready.dequeue(func(ev *Event) bool { return !ev.Message })
	case m.vacancy && m.IsOverloaded():
		// Otherwise calls would begin in waves, and the object would idle while a wave is outside.
		return nil
	}
	return t.pickUrgent(a)
}

// pickUrgent is Activation.returning, but under overload calls go on in the order of their
// deadlines. Each began on the forecast that later ones would not hold it up.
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

// reviewPause is the least time between two reviews, each of which walks whole queues.
const reviewPause = 2 * time.Millisecond

// Review refuses the queued events whose time is up. See Clock.ReviewAt.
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
			out = t.turnAway(out, o, ev, v)
			continue
		}
		q.push(ev)
		m.review = min(m.review, ev.ticket.ReviewTime())
	}
	return out
}
