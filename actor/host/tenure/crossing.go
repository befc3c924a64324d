package tenure

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
)

// This file detects call cycles. When two objects call each other at the same time, each runs an
// event that waits for the other object, while the other object's call is queued behind that event.
// Left alone, both would wait until a deadline expires.
//
// An owner can detect this locally: it knows what its own event is waiting for, and an arriving
// call lists the objects waiting for it (Event.Callers). Exactly one of the two calls must be
// refused. If both owners can see the cycle, they choose by comparing the objects' names. Otherwise
// the owner that sees it refuses.
//
// A reentrant class runs the arriving call instead, since its suspended event is waiting for that
// call. An interleaved class never queues calls behind a suspended event. Cycles among three or
// more objects, each running its own event, go undetected because an owner knows only its
// neighbors.

// Outgoing describes a call that an event in progress is waiting for.
type Outgoing struct {
	To actor.ID
	// Certain is true if the callee's owner can tell from the call that the event is waiting for
	// it.
	Certain bool
	// LetsIn is true if the callee's class would run an incoming call while its own event waits for
	// that call.
	LetsIn bool
	next   *Outgoing
}

// crossed reports whether ev, an event for o, must not be queued because it would close a cycle
// with w. w is a call awaited by p, an event in progress on o.
func crossed(o *object, ev, p *Event, w *Outgoing) bool {
	i := slices.IndexFunc(ev.Callers, func(c string) bool { return names(c, w.To) })
	if i < 0 {
		return false
	}
	if o.policy.Reentrant {
		return true
	}
	if w.LetsIn {
		return false
	}
	// The owner of w.To also sees the cycle if it knows that p is waiting for w, and its own event
	// is waiting for o or for one of p's callers.
	last := i+1 == len(ev.Callers)
	other := w.Certain && (last || slices.Contains(p.Callers, ev.Callers[i+1]))
	return !other || compareIDs(o.id, w.To) < 0
}

// names reports whether text equals id.String(), without allocating.
func names(text string, id actor.ID) bool {
	n := len(id.Class)
	return len(text) == n+1+len(id.Key) && text[:n] == id.Class && text[n] == '/' &&
		text[n+1:] == id.Key
}

func compareIDs(a, b actor.ID) int {
	return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Key, b.Key))
}

// crosses reports whether ev would deadlock with an event in progress.
func (o *object) crosses(ev *Event) bool {
	if len(ev.Callers) == 0 || ev.Inner || o.policy.Interleaved || o.act == nil {
		return false
	}
	for n := o.act.progress.First; n != nil; n = n.Next {
		for w := n.Value.calls; w != nil; w = w.next {
			if crossed(o, ev, n.Value, w) {
				ev.waiter = w
				return true
			}
		}
	}
	return false
}

// Calls records that ev, an event in progress, is waiting for the call w. Any queued event that
// would now deadlock is refused or, if the class is reentrant, run inside ev.
func (t *Tenure) Calls(out []Action, ev *Event, w *Outgoing) []Action {
	w.next, ev.calls = ev.calls, w
	o := ev.a.o
	if t.lost || ev.a.gone || o.callers == nil || o.callers[w.To.String()] == 0 {
		return out
	}
	for {
		found := o.queue.dequeue(o.crosses)
		if found == nil {
			return out
		}
		o.uncountCallers(found)
		t.endTicket(o, found, false)
		if o.policy.Reentrant {
			found.Inner = true
			o.inner.push(found) // starts when ev yields the turn
			continue
		}
		o.answered(found)
		out = append(out, Action{Kind: ActRefuse, Event: found, Why: WhyCrossed,
			Outcome: actor.DidNotRun})
	}
}

// Met returns the call that ev would have deadlocked with. It is meaningful only after ev was
// refused with WhyCrossed.
func (ev *Event) Met() *Outgoing {
	w, _ := ev.waiter.(*Outgoing)
	return w
}

// Called records that ev is no longer waiting for the call w.
func (t *Tenure) Called(ev *Event, w *Outgoing) {
	for p := &ev.calls; *p != nil; p = &(*p).next {
		if *p == w {
			*p = w.next
			return
		}
	}
}

// countCallers adds a queued event's callers to d.callers. The counts let Calls rule out a cycle
// without searching a long mailbox.
func (d *mailbox) countCallers(ev *Event) {
	if d.callers == nil {
		d.callers = make(map[string]int)
	}
	for _, c := range ev.Callers {
		d.callers[c]++
	}
}

func (d *mailbox) uncountCallers(ev *Event) {
	for _, c := range ev.Callers {
		if d.callers[c]--; d.callers[c] <= 0 {
			delete(d.callers, c)
		}
	}
}
