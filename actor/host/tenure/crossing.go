package tenure

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
)

// Call cycles. Two objects may call each other at the same time. Each then runs an event that waits
// for the other object, and the other object's call is queued behind that event. Without help both
// wait until a deadline ends it.
//
// Each owner can see this alone: it knows what its own event waits for, and the call that arrives
// names the objects that wait for it (Event.Callers). Exactly one of the two calls must be refused.
// If both owners see the cycle, they decide by the order of the objects' names. Otherwise the one
// that sees it refuses.
//
// A reentrant class runs the call instead, because its event outside waits for it. In an
// interleaved class no call is queued behind an event outside. A cycle of three or more objects,
// each with an event of its own, is not found: an owner knows only its neighbours.

// Outgoing is a call that an event in progress waits for.
type Outgoing struct {
	To actor.ID
	// Certain: the callee's owner can tell from the call that the event waits for it.
	Certain bool
	// LetsIn: the callee's class would run a call back while its own event waits.
	LetsIn bool
	next   *Outgoing
}

// crossed reports whether ev must not queue, because it would close a cycle. ev is an event for o.
// w is a call that p waits for, and p is in progress on o.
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
	// The owner of w.To sees the cycle too if it knows that p waits for w, and if its own event
	// waits for o or for one of the callers of p.
	last := i+1 == len(ev.Callers)
	other := w.Certain && (last || slices.Contains(p.Callers, ev.Callers[i+1]))
	return !other || compareIDs(o.id, w.To) < 0
}

// names reports whether text is id.String(), without allocating that string.
func names(text string, id actor.ID) bool {
	n := len(id.Class)
	return len(text) == n+1+len(id.Key) && text[:n] == id.Class && text[n] == '/' &&
		text[n+1:] == id.Key
}

func compareIDs(a, b actor.ID) int {
	return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Key, b.Key))
}

// crosses reports whether ev and an event in progress would wait for each other.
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

// Calls notes that ev, which is in progress, waits for the call w. A queued event that would now
// wait for ever is refused, or runs inside ev if the class is reentrant.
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
			o.inner.push(found) // begins when ev yields the turn
			continue
		}
		o.answered(found)
		out = append(out, Action{Kind: ActRefuse, Event: found, Why: WhyCrossed,
			Outcome: actor.DidNotRun})
	}
}

// Met returns the call that ev would have formed a cycle with, after a refusal with WhyCrossed.
func (ev *Event) Met() *Outgoing {
	w, _ := ev.waiter.(*Outgoing)
	return w
}

// Called notes that ev no longer waits for the call w.
func (t *Tenure) Called(ev *Event, w *Outgoing) {
	for p := &ev.calls; *p != nil; p = &(*p).next {
		if *p == w {
			*p = w.next
			return
		}
	}
}

// countCallers counts the callers of a queued event. So Calls can see at once that no queued event
// has a certain caller, and need not search a long mailbox.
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
