package tenure

import "math"

// A shard is drained before it goes to another node. Running events end. Queued events stay in
// their mailboxes until the token is lost (Lost) or the hand-over is called off (Resume).
//
// While events run, events that another event waits for (Event.Awaited) still begin. Otherwise
// there would be a deadlock: an event that has called an object of the same shard, or of another
// shard that is being drained, would wait for the end of the drain, and the drain for the end of
// the event. Once nothing runs, nothing begins any more. The shard then waits only for its disk,
// and callers wait for the next owner.

// slowCalls is how many invocations of DrainSoon may find an event in progress before it is slow.
// A faster one can finish in the time that a stop leaves after the last lingering event.
const slowCalls = 10

// Drain begins to drain the shard at once.
func (t *Tenure) Drain() {
	t.drainSoon = false
	t.draining = !t.lost
}

// DrainSoon drains the shard as soon as no long event is in progress, even between two events of
// one mailbox. Until then the shard is served. An event is long if more than calls invocations of
// DrainSoon, including this one, have found it in progress. calls is at most 254. At the first call
// all events count as long. So call DrainSoon repeatedly, at equal intervals.
//
// An event that lingers is not long while another one is slow without being long. Otherwise one
// timer would keep a stopping shard served to the end, which cancels the calls that run then.
func (t *Tenure) DrainSoon(calls int) {
	if t.draining || t.lost {
		return
	}
	first := !t.drainSoon
	t.drainSoon, t.long = true, 0
	slow := false
	t.EachRunning(func(ev *Event) {
		ev.seen = min(ev.seen, math.MaxUint8-1) + 1
		slow = slow || !ev.Lingers && ev.seen > slowCalls && int(ev.seen) <= calls
	})
	t.EachRunning(func(ev *Event) {
		ev.long = first || int(ev.seen) > calls && !(slow && ev.Lingers)
		if ev.long {
			t.long++
		}
	})
	t.drainIfShort()
}

// Oldest returns the event in progress that DrainSoon has found most often, or nil if none runs.
// Among equals, it is the one that was delivered first.
func (t *Tenure) Oldest() (oldest *Event) {
	t.EachRunning(func(ev *Event) {
		if oldest == nil || ev.seen > oldest.seen ||
			ev.seen == oldest.seen && ev.since < oldest.since {
			oldest = ev
		}
	})
	return oldest
}

// shorten stops counting ev as a long event.
func (t *Tenure) shorten(ev *Event) {
	if ev.long && t.drainSoon {
		t.long--
		t.drainIfShort()
	}
	ev.long = false
}

func (t *Tenure) drainIfShort() {
	if t.long == 0 {
		t.Drain()
	}
}

// Draining reports whether the shard is being drained.
func (t *Tenure) Draining() bool { return t.draining }

// Resume ends a drain, or cancels DrainSoon. Queued events begin.
func (t *Tenure) Resume(out []Action) []Action {
	t.drainSoon, t.draining = false, false
	return t.startAll(out)
}

// PauseSome keeps the events for which waits is true in their mailboxes, like a drain. Later events
// of the same queue wait behind them, except awaited ones. Resume does not end that: nil does.
// Call it again when waits has become false for some event.
func (t *Tenure) PauseSome(out []Action, waits func(*Event) bool) []Action {
	t.waits = waits
	if t.lost {
		return out
	}
	return t.startAll(out)
}

// isBlocked reports whether PauseSome keeps the first event of q waiting.
func (t *Tenure) isBlocked(q *eventQueue) bool {
	return t.waits != nil && q.first != nil && !q.first.Awaited && t.waits(q.first)
}

// unblockedQueue returns next, or else the other queue of o, unless PauseSome blocks all events.
func (t *Tenure) unblockedQueue(o *object, next *eventQueue) (q *eventQueue, paused bool) {
	for _, q := range [...]*eventQueue{next, &o.queue, &o.messages} {
		if q.first != nil && !t.isBlocked(q) {
			return q, false
		}
	}
	return next, next.first != nil
}

// EachPaused calls fn for the calls that wait because of PauseSome.
func (t *Tenure) EachPaused(fn func(*Event)) {
	for n := t.busy.First; n != nil && t.waits != nil; n = n.Next {
		if q := &n.Value.queue; t.isBlocked(q) {
			for ev := q.first; ev != nil; ev = ev.next {
				fn(ev)
			}
		}
	}
}

// Seen returns how many calls of DrainSoon have found ev in progress, 255 at most.
func (ev *Event) Seen() int { return int(ev.seen) }

// Age returns the number of ticks since ev was delivered.
func (t *Tenure) Age(ev *Event) uint64 { return t.tick - ev.since }

// IsTask reports whether ev was queued by its own activation.
func (ev *Event) IsTask() bool { return ev.task }

func (t *Tenure) startAll(out []Action) []Action {
	for n := t.busy.First; n != nil; {
		o := n.Value.o
		n = n.Next
		out = t.start(out, o)
		t.forget(o) // all its events may have been refused
	}
	return out
}

// pickAwaited dequeues the next event that may begin during a drain. Calls that an object sends
// through one reference keep their order, because all of them are awaited.
func (t *Tenure) pickAwaited(o *object) *Event {
	if !t.runs() {
		return nil
	}
	return o.queue.dequeue(func(ev *Event) bool { return ev.Awaited })
}

// IsIdle reports whether no event runs. Writes and replies may still wait.
func (t *Tenure) IsIdle() bool { return !t.runs() }

// EachQueued calls fn for the events that wait to begin, except for messages.
func (t *Tenure) EachQueued(fn func(*Event)) {
	for n := t.busy.First; n != nil; n = n.Next {
		for ev := n.Value.queue.first; ev != nil; ev = ev.next {
			fn(ev)
		}
	}
}

// EachHeld calls fn for the events whose replies wait at the output gate.
func (t *Tenure) EachHeld(fn func(*Event)) {
	for n := t.held.First; n != nil; n = n.Next {
		if ev := n.Value.ev; ev != nil {
			fn(ev)
		}
	}
}
