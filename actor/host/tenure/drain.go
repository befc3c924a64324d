package tenure

import "math"

// A shard is drained before moving to another node. Running events finish, while queued events stay
// in their mailboxes until the token is lost (Lost) or the handover is canceled (Resume).
//
// As long as any event is running, awaited events (Event.Awaited) may still start. Otherwise an
// event calling an object in this or another draining shard would deadlock: the call would wait for
// the drain, and the drain for the event. Once nothing is running, nothing more starts. The shard
// then waits only for its disk, and callers wait for the next owner.

// slowCalls is how many DrainSoon calls may see an event in progress before it counts as slow. A
// faster event can finish in the time that a stopping node has left after its last lingering event.
const slowCalls = 10

// Drain starts draining the shard immediately.
func (t *Tenure) Drain() {
	t.drainSoon = false
	t.draining = !t.lost
}

// DrainSoon starts draining the shard as soon as no long event is in progress, even if that happens
// between two events in the same mailbox. Until then, the shard keeps serving.
//
// The driver must call DrainSoon repeatedly, at regular intervals. An event is long once it has
// been seen in progress more than calls times, counting this time; calls must be at most 254. On
// the first call, every event in progress counts as long.
//
// A lingering event does not count as long while another event is slow but not yet long. Otherwise
// a single timer would keep a stopping shard serving until the last moment, and the calls running
// then would be canceled.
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

// Oldest returns the event in progress that DrainSoon has seen most often, or nil if none is
// running. Ties go to the event delivered first.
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

// Resume cancels a drain or a pending DrainSoon, and starts the queued events.
func (t *Tenure) Resume(out []Action) []Action {
	t.drainSoon, t.draining = false, false
	return t.startAll(out)
}

// PauseSome keeps events in their mailboxes, as a drain does, but only those for which waits
// returns true. Later events in the same queue wait behind them unless they are awaited. Call
// PauseSome again whenever waits becomes false for some event, and pass nil to end the pause;
// Resume does not end it.
func (t *Tenure) PauseSome(out []Action, waits func(*Event) bool) []Action {
	t.waits = waits
	if t.lost {
		return out
	}
	return t.startAll(out)
}

// isBlocked reports whether PauseSome is holding back the first event in q.
func (t *Tenure) isBlocked(q *eventQueue) bool {
	return t.waits != nil && q.first != nil && !q.first.Awaited && t.waits(q.first)
}

// unblockedQueue returns a queue in o whose first event may start, preferring next. paused is true
// if PauseSome is blocking all queued events.
func (t *Tenure) unblockedQueue(o *object, next *eventQueue) (q *eventQueue, paused bool) {
	for _, q := range [...]*eventQueue{next, &o.queue, &o.messages} {
		if q.first != nil && !t.isBlocked(q) {
			return q, false
		}
	}
	return next, next.first != nil
}

// EachPaused calls fn for each call held back by PauseSome.
func (t *Tenure) EachPaused(fn func(*Event)) {
	for n := t.busy.First; n != nil && t.waits != nil; n = n.Next {
		if q := &n.Value.queue; t.isBlocked(q) {
			for ev := q.first; ev != nil; ev = ev.next {
				fn(ev)
			}
		}
	}
}

// Seen returns how many times DrainSoon has seen ev in progress, up to 255.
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

// pickAwaited dequeues the next event that may start during a drain. This does not reorder the
// calls that an object sends through one reference, because they are all awaited.
func (t *Tenure) pickAwaited(o *object) *Event {
	if !t.runs() {
		return nil
	}
	return o.queue.dequeue(func(ev *Event) bool { return ev.Awaited })
}

// IsIdle reports whether no event is running. Writes and replies may still be pending.
func (t *Tenure) IsIdle() bool { return !t.runs() }

// EachQueued calls fn for each event waiting to start, except messages.
func (t *Tenure) EachQueued(fn func(*Event)) {
	for n := t.busy.First; n != nil; n = n.Next {
		for ev := n.Value.queue.first; ev != nil; ev = ev.next {
			fn(ev)
		}
	}
}

// EachHeld calls fn for each event whose reply is held at the output gate.
func (t *Tenure) EachHeld(fn func(*Event)) {
	for n := t.held.First; n != nil; n = n.Next {
		if ev := n.Value.ev; ev != nil {
			fn(ev)
		}
	}
}
