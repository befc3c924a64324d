package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/store/shard"
)

// turns tracks which event may run on an activation. Only one event holds the turn at a time. An
// event waiting for something outside the object releases the turn (Yield) and is suspended until
// it regains the turn (Reacquire). Thus only one event at a time touches the object's memory;
// otherwise class code would contain data races. The rule also applies to a dropped activation,
// whose events in progress run to completion.
//
// While an event is suspended, another may start:
//
//   - in an interleaved class, unless some event is in a critical section (Pin);
//   - in an interleaved or reentrant class, if the suspended event is waiting for it, because its
//     call chain looped back to the object (Event.Inner). See Policy.Gated for an exception.
//
// In all other classes, the next event starts only when none is in progress.
type turns struct {
	turn     *Event // the running event; nil if all in progress are suspended
	progress list.List[Event]
	ready    eventQueue // suspended events waiting to regain the turn
	tasks    eventQueue // queued by the activation itself
	busy     int32      // length of progress
	pinned   int32      // events in progress that are in a critical section
	queued   int32      // length of tasks
	tasked   bool       // a task started last, so a waiting call goes next
	hurried  bool       // the first task gets the next turn; see NextTask
	retiring bool       // no event starts until those in progress end; see Retire
}

var noTurns = new(turns)

// Turn returns the event holding the turn, or nil.
func (a *Activation) Turn() *Event { return a.turn }

// needTurns allocates a.turns if necessary. Call it before adding an event or a task to a.
func (t *Tenure) needTurns(a *Activation) {
	if a.turns == noTurns {
		a.turns = t.turns.get()
	}
}

// freeTurns returns a.turns to the free list if nothing is in progress or waiting there. It then
// frees the object's mailbox if possible.
func (t *Tenure) freeTurns(a *Activation) {
	if x := a.turns; x != noTurns && x.busy == 0 && x.queued == 0 && x.turn == nil &&
		x.ready.first == nil {
		a.turns = noTurns
		*x = turns{}
		t.turns.put(x)
	}
	if !t.lost {
		t.freeMailbox(a.o)
	}
}

// maxTasks limits how many tasks an activation may queue.
const maxTasks = 1024

// isInner reports whether ev must start while other events are in progress, because they are
// waiting for it.
func (t *Tenure) isInner(o *object, ev *Event) bool {
	return ev.Inner && (o.policy.Reentrant || o.policy.Interleaved) && !o.policy.Gated &&
		o.act != nil && o.act.busy > 0
}

// start gives the turn on o's activation to the next event, if the turn is free. Resuming events go
// before new ones, except as described at pickReturning.
func (t *Tenure) start(out []Action, o *object) []Action {
	a := o.act
	if a != nil && a.turn != nil {
		return out
	}
	if a != nil && !a.hurried {
		if ev := t.pickReturning(a); ev != nil {
			return t.grant(out, ev)
		}
	}
	out, ev := t.pickInTime(out, o)
	if ev == nil {
		if a != nil {
			if ev = t.pickUrgent(a); ev != nil {
				return t.grant(out, ev)
			}
		}
		return out
	}
	if a = o.act; a == nil {
		a = t.newActivation()
		a.o, a.turns, a.Node.Value = o, noTurns, a
		a.nested = shard.IsNested(o.id.Key)
		o.act = a
		t.activations++
	}
	t.idleList(a).Remove(&a.Node)
	t.needTurns(a)
	ev.held.round, ev.held.after = t.round, t.next
	ev.a, a.turn = a, ev
	ev.progress.Value = ev
	a.progress.PushBack(&ev.progress)
	a.busy++
	t.running++
	t.noteEnter(o, ev)
	return append(out, Action{Kind: ActStart, Activation: a, Event: ev})
}

// pick dequeues the next event that may start. The turn on o's activation must be free.
func (t *Tenure) pick(o *object) *Event {
	if t.lost {
		return nil
	}
	a, q := o.act, o.nextQueue()
	if o.inner.first != nil {
		return o.inner.pop()
	}
	paused := t.draining
	if t.waits != nil && !paused {
		q, paused = t.unblockedQueue(o, q)
	}
	if a != nil {
		if a.hurried {
			a.hurried = false
			return t.popTask(a)
		}
		if a.busy > 0 && a.retiring && a.pinned == 0 && o.policy.Gated {
			return o.queue.dequeue(func(ev *Event) bool { return ev.Inner })
		}
		if a.busy > 0 && (a.pinned > 0 || !o.policy.Interleaved || a.retiring) {
			return nil
		}
		if a.retiring { // avoid writing to the shared noTurns
			a.retiring = false
		}
		if a.tasks.first != nil && !(a.tasked && q.first != nil && !paused) {
			return t.popTask(a)
		}
		if a.tasked { // avoid writing to the shared noTurns
			a.tasked = false
		}
	}
	if q.first == nil || o.heldBytes > o.policy.HeldBytes {
		return nil
	}
	var ev *Event
	if paused {
		ev = t.pickAwaited(o)
	} else {
		ev = q.pop()
	}
	if ev != nil && o.callers != nil {
		o.uncountCallers(ev)
	}
	return ev
}

func (t *Tenure) popTask(a *Activation) *Event {
	a.tasked = true
	a.queued--
	t.tasks--
	return a.tasks.pop()
}

// returning dequeues the next suspended event that may regain the turn. During a critical section,
// only the event inside it and the events it is waiting for are eligible.
func (a *Activation) returning() *Event {
	if a.ready.first == nil {
		return nil
	}
	return a.ready.dequeue(func(ev *Event) bool {
		return a.pinned == 0 || a.gone || ev.pins > 0 || ev.Inner && !a.o.policy.Gated
	})
}

func (t *Tenure) grant(out []Action, ev *Event) []Action {
	ev.a.turn = ev
	if o := ev.a.o; o.policy.Interleaved && t.Broken(ev) == 0 {
		t.noteEnter(o, ev)
	}
	w := ev.waiter
	ev.waiter = nil
	return append(out, Action{Kind: ActWake, Waiter: w, Why: t.Broken(ev)})
}

// Broken returns the reason why an event in progress can no longer write or reply, or 0 if it still
// can.
func (t *Tenure) Broken(ev *Event) Why {
	switch {
	case t.lost:
		return WhyMoved
	case ev.a.gone:
		return WhyReset
	}
	return 0
}

// Yield suspends ev, releasing its turn while it waits for something outside the object. ev must
// submit its writes first, because the next event must see them and can find them only in the
// overlay.
func (t *Tenure) Yield(out []Action, ev *Event) []Action {
	if ev.a.turn != ev {
		return out
	}
	ev.a.turn = nil
	// Inside a critical section, ev still occupies the object.
	if o := ev.a.o; ev.ticket != nil && o.policy.Interleaved && ev.pins == 0 {
		o.meter.GoOutside(ev.ticket, t.clock.Now())
	}
	return t.advance(out, ev.a)
}

// Reacquire wakes waiter when the suspended event ev regains the turn. The action's Why is nonzero
// if ev can no longer write or reply.
func (t *Tenure) Reacquire(out []Action, ev *Event, waiter any) []Action {
	ev.waiter = waiter
	if ev.a.turn == ev {
		return t.grant(out, ev)
	}
	t.needTurns(ev.a)
	t.noteReturn(ev)
	ev.a.ready.push(ev)
	return t.advance(out, ev.a)
}

// advance gives a's turn to the next event, if the turn is free.
func (t *Tenure) advance(out []Action, a *Activation) []Action {
	if !a.gone {
		return t.start(out, a.o)
	}
	if a.turn == nil {
		if ev := a.returning(); ev != nil {
			return t.grant(out, ev)
		}
	}
	return out
}

// Pin starts a critical section in ev. Until Unpin, other events may start or resume only if ev is
// waiting for them.
func (t *Tenure) Pin(ev *Event) {
	if ev.pins++; ev.pins == 1 {
		t.needTurns(ev.a)
		ev.a.pinned++
	}
}

// Unpin ends the critical section started by Pin.
func (t *Tenure) Unpin(out []Action, ev *Event) []Action {
	if ev.pins == 0 { // the event already ended, closing its critical sections
		return out
	}
	if ev.pins--; ev.pins == 0 {
		ev.a.pinned--
	}
	return t.advance(out, ev.a)
}

// Task queues an event created by the activation itself. Tasks alternate with queued calls, and
// start even during a drain. A task has no caller and therefore no reply, and is refused if the
// activation is dropped. ok is false if the activation is already gone or too many tasks are
// waiting.
func (t *Tenure) Task(out []Action, a *Activation, ev *Event) (_ []Action, ok bool) {
	if t.lost || a.gone || a.queued >= maxTasks {
		return out, false
	}
	ev.task = true
	t.needMailbox(a.o)
	t.needTurns(a)
	a.tasks.push(ev)
	a.queued++
	t.tasks++
	return t.start(out, a.o), true
}

// NextTask is like Task, but the task gets the very next turn, so that it continues the current
// event's work without a gap. It is for an event holding the turn in an interleaved class, outside
// any critical section.
func (t *Tenure) NextTask(out []Action, a *Activation, ev *Event) (_ []Action, ok bool) {
	if out, ok = t.Task(out, a, ev); ok && a.turn != ev {
		a.tasks.pushFront(a.tasks.dequeue(func(e *Event) bool { return e == ev }))
		a.hurried = true
	}
	return out, ok
}

// stop removes ev from the events in progress. The caller must then call proceed so that the next
// event can start.
func (t *Tenure) stop(out []Action, ev *Event) []Action {
	a := ev.a
	t.endTicket(a.o, ev, false)
	if a.turn == ev {
		a.turn = nil
	} else if a.ready.dequeue(func(e *Event) bool { return e == ev }) != nil {
		// ev's code has returned, but one of its goroutines is still waiting for the turn.
		out = append(out, Action{Kind: ActWake, Waiter: ev.waiter, Why: WhyReset})
	}
	if ev.pins > 0 {
		ev.pins = 0
		a.pinned--
	}
	a.progress.Remove(&ev.progress)
	a.busy--
	t.running--
	if a.gone {
		t.detached--
	}
	if ev.long {
		t.shorten(ev)
	}
	return out
}

// proceed starts the activation's next event or, if there is none, marks it idle.
func (t *Tenure) proceed(out []Action, a *Activation) []Action {
	out = t.advance(out, a)
	if a.busy == 0 && !a.gone && !t.lost {
		a.since = t.tick
		if ticks := a.o.policy.IdleTicks; t.idle.First == nil || ticks < t.minIdleTicks {
			t.minIdleTicks = ticks
		}
		t.idleList(a).PushBack(&a.Node)
	}
	t.freeTurns(a)
	return out
}

// drop detaches the activation from its object and refuses its tasks. Its events in progress
// continue, but can neither write nor reply.
func (t *Tenure) drop(out []Action, a *Activation) []Action {
	a.gone = true
	t.detached += int(a.busy)
	for n := a.progress.First; n != nil; n = n.Next {
		t.shorten(n.Value)
		t.endTicket(a.o, n.Value, false) // the event may outlive the meter
	}
	t.idleList(a).Remove(&a.Node)
	if a.o.act == a {
		a.o.act = nil
		t.activations--
	}
	out = t.dropTasks(out, a, WhyReset)
	t.freeTurns(a)
	return append(out, Action{Kind: ActDrop, Activation: a})
}

func (t *Tenure) dropTasks(out []Action, a *Activation, why Why) []Action {
	for a.tasks.first != nil {
		a.hurried = false
		t.tasks--
		a.queued--
		out = append(out, Action{Kind: ActRefuse, Event: a.tasks.pop(), Why: why,
			Outcome: actor.DidNotRun})
	}
	return out
}
