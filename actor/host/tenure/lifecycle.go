package tenure

import (
	"math"

	"github.com/ringfence/ringfence/actor"
)

// Reset ends ev, which panicked or aborted, and drops its activation. Whatever ev wrote since its
// last Submit is discarded. Earlier batches are kept, because they belong to earlier events or to a
// Sync that already reported success to ev.
//
// Earlier events' replies stay at the gate, since ev cannot have influenced them. ev's own reply is
// an error, but is held like any other because it may depend on an unapplied write.
//
// The other events in progress are answered with others, and the queued events with queued. If
// queued is nil, they instead run on a new activation, which sees the object's overlay.
func (t *Tenure) Reset(out []Action, ev *Event, e End, others, queued any) []Action {
	a, o := ev.a, ev.a.o
	t.endTicket(o, ev, true)
	out = t.stop(out, ev)
	e.Writes = nil
	switch {
	case ev.answered:
		return t.proceed(out, a)
	case t.lost:
		e.Denied = true
		return t.endedLost(out, ev, &e)
	}
	out = t.drop(out, a)
	if !ev.task {
		out = t.hold(out, o, ev, &e)
	}
	out = t.answerAll(out, a, others)
	if queued != nil {
		out = t.failQueued(out, o, &End{Reply: queued, Proved: e.Proved}, ev.held.round,
			ev.held.after)
	}
	return t.renew(out, a)
}

// Failed ends ev, the first event on an activation whose constructor failed. ev and all queued
// events are answered with e.Reply. That reply is held like any other, because the constructor may
// have read an unapplied write. The next event tries again on a new activation.
func (t *Tenure) Failed(out []Action, ev *Event, e End) []Action {
	a, o := ev.a, ev.a.o
	out = t.stop(out, ev)
	e.Writes = nil
	switch {
	case ev.answered:
		return t.proceed(out, a)
	case t.lost:
		e.Denied = true
		return t.endedLost(out, ev, &e)
	}
	out = t.drop(out, a)
	round, after := ev.held.round, ev.held.after
	if !ev.task {
		out = t.hold(out, o, ev, &e)
	}
	out = t.answerAll(out, a, e.Reply)
	out = t.failQueued(out, o, &e, round, after)
	return t.renew(out, a)
}

// Break drops a without ending any of its events. Events in progress are answered with running, and
// continue without effect. Queued events are answered with queued or, if that is nil, run on a new
// activation.
func (t *Tenure) Break(out []Action, a *Activation, running, queued any) []Action {
	if a.gone || t.lost {
		return out
	}
	round, after := t.round, t.next
	out = t.drop(out, a)
	out = t.answerAll(out, a, running)
	if queued != nil {
		out = t.failQueued(out, a.o, &End{Reply: queued}, round, after)
	}
	return t.renew(out, a)
}

// answerAll answers every unanswered event in progress on a with reply.
func (t *Tenure) answerAll(out []Action, a *Activation, reply any) []Action {
	for n := a.progress.First; n != nil; n = n.Next {
		ev := n.Value
		if ev.answered {
			continue
		}
		ev.answered = true
		if !ev.task {
			out = t.hold(out, a.o, ev, &End{Reply: reply})
		}
	}
	return out
}

func (t *Tenure) failQueued(out []Action, o *object, e *End, round, after uint64) []Action {
	if o.callers != nil {
		o.callers = nil
	}
	for _, q := range []*eventQueue{&o.inner, &o.queue, &o.messages} {
		for q.first != nil {
			ev := q.pop()
			t.endTicket(o, ev, false)
			ev.held.round, ev.held.after = round, after
			out = t.hold(out, o, ev, e)
		}
	}
	return out
}

// renew resumes work after a was dropped. Its events in progress regain the turn, and the object's
// queued events start on a new activation.
func (t *Tenure) renew(out []Action, a *Activation) []Action {
	out = t.advance(out, a)
	if !a.nested {
		out = t.start(out, a.o)
	}
	t.forget(a.o)
	return out
}

// Skip ends ev, whose code the driver did not run after ActStart. The reply is sent immediately,
// since it cannot depend on any write.
func (t *Tenure) Skip(out []Action, ev *Event, reply any) []Action {
	a := ev.a
	out = t.stop(out, ev)
	if !ev.task && !ev.answered {
		a.o.answered(ev)
		out = append(out, Action{Kind: ActRespond, Event: ev, Reply: reply})
	}
	if t.lost && a.busy == 0 && !a.gone {
		return t.drop(out, a)
	}
	return t.proceed(out, a)
}

// Retire returns ev to the front of its mailbox because it must not run on this activation. ev's
// code must not have run, and ev must be neither a task nor an inner event. If no other event is in
// progress, the activation is dropped and ev starts on a new one. Otherwise ev restarts once the
// others have ended.
func (t *Tenure) Retire(out []Action, ev *Event) []Action {
	a, o := ev.a, ev.a.o
	if ev.answered || t.lost { // ev can no longer restart
		return t.endedUnrun(t.stop(out, ev), ev)
	}
	out = t.stop(out, ev)
	ev.a, ev.seen = nil, 0
	o.queueOf(ev).pushFront(ev)
	t.noteWaiting(o, ev)
	if a.busy > 0 {
		a.retiring = true
		return t.advance(out, a)
	}
	return t.renew(t.drop(out, a), a)
}

// endedUnrun ends ev, which never ran, after a reset answered it or the token was lost.
func (t *Tenure) endedUnrun(out []Action, ev *Event) []Action {
	a := ev.a
	if !ev.answered {
		out = append(out, Action{Kind: ActRefuse, Event: ev, Why: WhyMoved,
			Outcome: actor.DidNotRun})
	}
	if t.lost && a.busy == 0 && !a.gone {
		return t.drop(out, a)
	}
	return t.proceed(out, a)
}

// Discard drops a if none of its events is in progress. Otherwise it does nothing and returns
// false.
func (t *Tenure) Discard(out []Action, a *Activation) ([]Action, bool) {
	if a.busy > 0 {
		return out, false
	}
	if a.gone {
		return out, true
	}
	return t.renew(t.drop(out, a), a), true
}

// forget frees o's mailbox if it is no longer needed, and removes o if it has no state left.
func (t *Tenure) forget(o *object) {
	if t.lost { // Lost has already removed all objects
		return
	}
	t.freeMailbox(o)
	if o.act == nil && o.unanswered == 0 && o.dirty.First == nil {
		t.objects.remove(o)
	}
}

// evictable reports whether a may be dropped once it has been idle for so many ticks.
func (t *Tenure) evictable(a *Activation, ticks uint64) bool {
	return a.o.unanswered == 0 && a.o.dirty.First == nil && !a.nested &&
		(t.keeps == nil || !t.keeps(a, ticks))
}

// reviewTicks is how often Tick raises minIdleTicks, after short-lived activations have gone.
const reviewTicks = 64

// Tick advances the clock by one tick. It drops activations that have been idle for longer than
// their policy's IdleTicks.
func (t *Tenure) Tick(out []Action) []Action {
	t.tick++
	t.dropRestingMeters()
	if t.tick%reviewTicks == 0 {
		t.minIdleTicks = math.MaxUint64
		for n := t.idle.First; n != nil; n = n.Next {
			t.minIdleTicks = min(t.minIdleTicks, n.Value.o.policy.IdleTicks)
		}
	}

	for n := t.idle.First; n != nil && t.tick-n.Value.since > t.minIdleTicks; {
		a := n.Value
		n = n.Next
		if ticks := a.o.policy.IdleTicks; t.tick-a.since > ticks && t.evictable(a, ticks) {
			out, _ = t.Discard(out, a)
		}
	}
	return out
}

// Evict drops the longest-idle activation that has neither unapplied writes nor held replies. ok is
// false if there is none.
func (t *Tenure) Evict(out []Action) (_ []Action, ok bool) {
	for n := t.idle.First; n != nil; n = n.Next {
		if t.evictable(n.Value, 0) {
			return t.Discard(out, n.Value)
		}
	}
	return out, false
}

// EvictObject is like Evict, but considers only the given object.
func (t *Tenure) EvictObject(out []Action, id actor.ID) (_ []Action, ok bool) {
	o := t.objects.find(id)
	if o == nil || o.act == nil || !t.evictable(o.act, 0) {
		return out, false
	}
	return t.Discard(out, o.act)
}

// Active reports whether an object has an activation.
func (t *Tenure) Active(id actor.ID) bool {
	o := t.objects.find(id)
	return o != nil && o.act != nil
}

// EachRunning calls fn for each event in progress, except on dropped activations.
func (t *Tenure) EachRunning(fn func(*Event)) {
	for n := t.busy.First; n != nil; n = n.Next {
		if a := n.Value.o.act; a != nil {
			for p := a.progress.First; p != nil; p = p.Next {
				fn(p.Value)
			}
		}
	}
}
