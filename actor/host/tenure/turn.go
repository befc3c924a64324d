package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
)

// turns tracks which event may run on an activation. One event at a time has the turn. It releases
// the turn (Yield) while it waits for something outside, and acquires it again afterwards
// (Reacquire). So only one event at a time touches the class's memory. If two did, class code would
// have data races. The rule also holds on a dropped activation, where events in progress run to
// their end.
//
// While an event waits outside, another one may begin
//
//   - in an interleaved class, unless some event is in a critical section (Pin);
//   - in an interleaved or reentrant class, if the event outside waits for it: its call has come
//     back to the object (Event.Inner). But see Policy.Gated.
//
// In all other classes the next event begins when none is in progress.
type turns struct {
	turn     *Event // the event that runs; nil if all in progress are outside
	progress list.List[Event]
	ready    eventQueue // back from outside, and waiting for the turn
	tasks    eventQueue // queued by the activation itself
	busy     int32      // length of progress
	pinned   int32      // events in progress that are in a critical section
	queued   int32      // length of tasks
	tasked   bool       // the last event to begin was a task, so the next is a call if one waits
	hurried  bool       // the first task has the next turn: see NextTask
	retiring bool       // no event begins until those in progress have ended: see Retire
}

var noTurns = new(turns)

// Turn returns the event that has the turn, or nil.
func (a *Activation) Turn() *Event { return a.turn }

// needTurns gives a its own turns. Call it before an event or a task of a is added.
func (t *Tenure) needTurns(a *Activation) {
	if a.turns == noTurns {
		a.turns = t.turns.get()
	}
}

// freeTurns puts the turns of a on the free list if nothing is in progress and nothing waits there,
// and then the mailbox of its object if that is not needed.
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

// maxTasks is how many tasks of an activation may wait to begin.
const maxTasks = 1024

// isInner reports whether ev must begin while others are in progress, because they wait for it.
func (t *Tenure) isInner(o *object, ev *Event) bool {
	return ev.Inner && (o.policy.Reentrant || o.policy.Interleaved) && !o.policy.Gated &&
		o.act != nil && o.act.busy > 0
}

// start gives the turn of the object's activation to the next event, if the turn is free. Events
// that are back from outside go before new ones, but see pickReturning.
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
		o.act = a
		t.activations++
	}
	t.idle.Remove(&a.Node)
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

// pick dequeues the next event that may begin. The turn of o's activation must be free.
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
		if a.retiring { // never set in noTurns, which must not be written
			a.retiring = false
		}
		if a.tasks.first != nil && !(a.tasked && q.first != nil && !paused) {
			return t.popTask(a)
		}
		if a.tasked { // never set in noTurns, which must not be written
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

// returning dequeues the next event that may have the turn back. During a critical section, only
// the event in the section may, or an event that it waits for.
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

// Broken says why an event in progress can no longer write or reply, and is 0 if it can.
func (t *Tenure) Broken(ev *Event) Why {
	switch {
	case t.lost:
		return WhyMoved
	case ev.a.gone:
		return WhyReset
	}
	return 0
}

// Yield releases the turn of ev while ev waits for something outside. ev must have submitted its
// writes before: the next event must see them, and reads them only from the overlay.
func (t *Tenure) Yield(out []Action, ev *Event) []Action {
	if ev.a.turn != ev {
		return out
	}
	ev.a.turn = nil
	// In a critical section, ev still occupies the object.
	if o := ev.a.o; ev.ticket != nil && o.policy.Interleaved && ev.pins == 0 {
		o.meter.GoOutside(ev.ticket, t.clock.Now())
	}
	return t.advance(out, ev.a)
}

// Reacquire wakes waiter when ev, which has yielded, has the turn again. The action's Why is not 0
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

// advance gives the turn of a to the next event, if the turn is free.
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

// Pin begins a critical section of ev. Until Unpin, only events that ev waits for begin or come
// back from outside.
func (t *Tenure) Pin(ev *Event) {
	if ev.pins++; ev.pins == 1 {
		t.needTurns(ev.a)
		ev.a.pinned++
	}
}

// Unpin ends the critical section.
func (t *Tenure) Unpin(out []Action, ev *Event) []Action {
	if ev.pins == 0 { // the event has ended, and with it its critical sections
		return out
	}
	if ev.pins--; ev.pins == 0 {
		ev.a.pinned--
	}
	return t.advance(out, ev.a)
}

// Task queues an event that the activation itself has created. Tasks alternate with queued calls,
// and begin even during a drain. A task has no caller, so there is no reply. It is refused when the
// activation is dropped. ok is false if the activation is gone or too many tasks wait.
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

// NextTask is Task for the event that has the turn of an interleaved class, outside of critical
// sections. The task gets the next turn, so it continues that event's work without a gap.
func (t *Tenure) NextTask(out []Action, a *Activation, ev *Event) (_ []Action, ok bool) {
	if out, ok = t.Task(out, a, ev); ok && a.turn != ev {
		a.tasks.pushFront(a.tasks.dequeue(func(e *Event) bool { return e == ev }))
		a.hurried = true
	}
	return out, ok
}

// stop removes ev from the events in progress. The caller must call proceed afterwards, so that the
// next event can begin.
func (t *Tenure) stop(out []Action, ev *Event) []Action {
	a := ev.a
	t.endTicket(a.o, ev, false)
	if a.turn == ev {
		a.turn = nil
	} else if a.ready.dequeue(func(e *Event) bool { return e == ev }) != nil {
		// The code of ev has ended, but one of its goroutines still waits for the turn.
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

// proceed starts the next event of the activation. If there is none, the activation becomes idle.
func (t *Tenure) proceed(out []Action, a *Activation) []Action {
	out = t.advance(out, a)
	if a.busy == 0 && !a.gone && !t.lost {
		a.since = t.tick
		t.idle.PushBack(&a.Node)
	}
	t.freeTurns(a)
	return out
}

// drop removes the activation from its object and refuses its tasks. Its events in progress run on,
// but can neither write nor reply.
func (t *Tenure) drop(out []Action, a *Activation) []Action {
	a.gone = true
	t.detached += int(a.busy)
	for n := a.progress.First; n != nil; n = n.Next {
		t.shorten(n.Value)
		t.endTicket(a.o, n.Value, false) // the meter may not last as long as the event
	}
	t.idle.Remove(&a.Node)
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
