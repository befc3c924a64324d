package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/store/shard"
)

// A Tenure holds an owner's state for one shard under one token: the objects' mailboxes, the
// unapplied writes, and the output gate, which holds replies until they are safe to send.
//
// A Tenure only makes decisions, and makes them deterministically. Each method appends to out the
// actions that the caller must perform, in order. ActSubmit and ActConfirm must be performed before
// the next method call. A Tenure is not safe for concurrent use.
//
// At most one event per object holds the turn, the right to run (see turn.go). The next event
// starts when that one ends, even if its writes are not applied yet, because the next event sees
// them in the overlay.
//
// A reply is sent once all three of these conditions hold:
//
//  1. Every batch that the object had submitted when the event ended is applied, ignoring batches
//     that contain only unconfirmed writes. Otherwise a caller could learn of a write that is later
//     lost.
//  2. There is proof that the token was current at some time after the event started. The proof may
//     be an answered confirming round that began after the event did, an applied batch submitted
//     after the event started, or the clock lease. Otherwise a reply could show state that another
//     owner has already changed. Policy.AllowStaleReplies waives this condition.
//  3. The token has not been lost.
type Tenure struct {
	newActivation func() *Activation

	token     shard.Token
	lost      bool
	draining  bool // only awaited events may start
	drainSoon bool // start draining when long reaches 0

	waits func(*Event) bool              // see PauseSome
	keeps func(*Activation, uint64) bool // see KeepIf

	next    uint64 // newest batch submitted
	applied uint64
	batches list.Queue[batch] // not yet applied
	notes   *object           // owns the batches created by Note; never receives events

	round     uint64 // newest confirming round started
	confirmed uint64
	// wanted holds the highest round and batch among the waiting replies, whose proof must be newer
	// than these.
	wanted held

	objects objects
	// busy lists the objects that have a mailbox, in allocation order. It is a list because the
	// output must not depend on map order.
	busy        list.List[mailbox]
	idle        list.List[Activation] // nothing in progress; longest idle first
	idleNested  list.List[Activation] // the same for nested activations, which are not evicted
	mailboxes   freeList[mailbox]
	turns       freeList[turns]
	held        list.List[held] // replies and waiters, in the order their events ended
	holding     int             // length of held
	seq         uint64          // seq of the newest entry in held
	unproved    heldHeap        // entries in held whose batch is applied, but which lack proof
	due         []*held         // entries in held that leave in the current step
	running     int             // events in progress
	detached    int             // events in progress on dropped activations
	long        int             // events that DrainSoon is waiting for
	tasks       int             // tasks waiting to start
	activations int
	tick        uint64
	// minIdleTicks is at most the IdleTicks of any activation in idle. Tick stops at the first one
	// that is younger, so it does not visit every object in memory.
	minIdleTicks uint64
	timing
}

// A Policy sets the limits and concurrency rules for a class. Each limit applies per object.
type Policy struct {
	Mailbox      int    // limit on events queued or held at the gate, besides the running one
	MailboxBytes int    // limit on those events' bytes; an empty mailbox accepts any size
	HeldBytes    int    // no event starts while the held replies exceed this size
	CacheBytes   int    // limit on applied values cached in memory
	StorageLimit int64  // limit on stored bytes, or 0 for none; read only by the driver
	IdleTicks    uint64 // ticks after which an idle activation is dropped
	// MaxAge makes a mailbox refuse new events while its first event has waited more than this many
	// ticks. Zero means no limit.
	MaxAge      uint64
	Window      int  // limit on events accepted per windowTicks ticks, or 0 for none
	Interleaved bool // other events may run while one is suspended
	// Reentrant allows a call to run while a suspended event on the same object is waiting for it.
	// Interleaved implies Reentrant.
	Reentrant bool
	// Gated treats a call that loops back to the object like any other, as Cloudflare's input gate
	// does: the call keeps its place in the queue and waits for critical sections. It is possible
	// that nobody is awaiting such a call, and running it early would then violate a critical
	// section or reorder a stub's calls. Gated requires Interleaved.
	Gated bool
	// AllowStaleReplies lets replies leave without proof that the token is current. Even after the
	// token is lost, a reply is sent if its event wrote nothing and was denied no storage access,
	// and all the object's earlier writes are applied.
	AllowStaleReplies bool
}

// An Activation is an object in memory. A reset replaces the activation, but submitted batches stay
// with the object.
//
// Idle activations must be small, because there may be millions. An activation's turns and an
// object's mailbox and overlay are therefore allocated on first use and freed when empty. Otherwise
// they point to the shared empty values noTurns, noMailbox and noOverlay. Never write to those,
// since every idle object would see the change; call needTurns, needMailbox or needOverlay first.
type Activation struct {
	Data any // for the driver's use

	o     *object
	since uint64 // tick at which it became idle
	*turns
	list.Node[Activation]
	gone   bool // dropped; its events in progress continue, but can neither write nor reply
	nested bool // see nested.go
}

// Object returns the object's ID.
func (a *Activation) Object() actor.ID { return a.o.id }

// Policy returns the policy for the object's class.
func (a *Activation) Policy() *Policy { return a.o.policy }

// IsGone reports whether the activation was dropped.
func (a *Activation) IsGone() bool { return a.gone }

// EachInProgress calls fn for each event that has started on a and not yet ended.
func (a *Activation) EachInProgress(fn func(*Event)) {
	for n := a.progress.First; n != nil; n = n.Next {
		fn(n.Value)
	}
}

// EachQueued calls fn for each event waiting in the object's mailbox.
func (a *Activation) EachQueued(fn func(*Event)) {
	if a.gone || a.o.mailbox == nil {
		return
	}
	for _, ev := range [...]*Event{a.o.queue.first, a.o.messages.first} {
		for ; ev != nil; ev = ev.next {
			fn(ev)
		}
	}
}

type object struct {
	id     actor.ID
	same   *object // next object with the same hash
	policy *Policy
	act    *Activation // nil before the first event, and between a reset and the next event

	window   uint32 // tick at which the current arrival window began, modulo 2³²
	arrivals uint32 // events accepted in that window
	pos      uint64 // newest batch submitted
	gate     uint64 // newest batch containing confirmed writes, which replies wait for
	*mailbox
	*overlay
}

type batch struct {
	pos     uint64
	o       *object
	waiting *held // first held entry waiting for this batch
}

// New starts a tenure under token. If newActivation is not nil, it is used to allocate activations,
// which lets a driver keep its own per-activation state in the same allocation.
func New(token shard.Token, newActivation func() *Activation) *Tenure {
	if newActivation == nil {
		newActivation = func() *Activation { return new(Activation) }
	}
	return &Tenure{token: token, newActivation: newActivation, objects: newObjects(),
		notes: &object{policy: new(Policy), mailbox: noMailbox, overlay: noOverlay}}
}

// Token returns the tenure's token.
func (t *Tenure) Token() shard.Token { return t.token }

// End describes how an event's code finished.
type End struct {
	Writes []shard.Write // written since the last Submit; the Tenure retains the slice
	// Unconfirmed is true if replies need not wait for Writes.
	Unconfirmed bool
	Reply       any  // returned in ActRespond
	Bytes       int  // size of Reply
	Touched     bool // ignored: even a reply from memory must wait for earlier writes
	Denied      bool // a storage access was refused because the token had ended
	Proved      bool // the clock lease was valid at some time after the event started
}

// Ended ends ev, whose code has returned.
func (t *Tenure) Ended(out []Action, ev *Event, e End) []Action {
	a, o := ev.a, ev.a.o
	t.endTicket(o, ev, true)
	out = t.stop(out, ev)
	switch {
	case ev.answered:
		return t.proceed(out, a)
	case t.lost:
		return t.endedLost(out, ev, &e)
	}
	if len(e.Writes) > 0 {
		out = t.submit(out, o, e.Writes, !e.Unconfirmed)
	}
	if !ev.task {
		out = t.hold(out, o, ev, &e)
	}
	return t.proceed(out, a)
}

// endedLost ends an event after the token was lost. Its reply is sent only if the class allows
// stale replies and the loss did not affect the event.
func (t *Tenure) endedLost(out []Action, ev *Event, e *End) []Action {
	a := ev.a
	if a.o.policy.AllowStaleReplies && !e.Denied && len(e.Writes) == 0 && a.o.gate <= t.applied {
		out = append(out, Action{Kind: ActRespond, Event: ev, Reply: e.Reply})
	} else {
		out = append(out, Action{Kind: ActRefuse, Event: ev, Why: WhyMoved,
			Outcome: actor.MayHaveRun})
	}
	if a.busy == 0 && !a.gone {
		return t.drop(out, a)
	}
	return t.proceed(out, a)
}

// Submit submits the writes made so far by the event running on a, without ending the event. An
// event must submit before waiting for its writes and before calling another object. Submit must
// not be called after the token is lost.
func (t *Tenure) Submit(out []Action, a *Activation, writes []shard.Write) []Action {
	return t.submit(out, a.o, writes, true)
}

// SubmitUnconfirmed is like Submit, but replies do not wait for the writes.
func (t *Tenure) SubmitUnconfirmed(out []Action, a *Activation, writes []shard.Write) []Action {
	return t.submit(out, a.o, writes, false)
}

func (t *Tenure) submit(out []Action, o *object, writes []shard.Write, gates bool) []Action {
	t.next++
	o.pos = t.next
	if gates {
		o.gate = t.next
	}
	t.batches.Push(batch{pos: t.next, o: o})
	if len(writes) > 0 {
		o.needOverlay()
	}
	for i := range writes {
		o.put(&writes[i], t.next)
	}
	return append(out, Action{Kind: ActSubmit, Activation: o.act, Writes: writes, Pos: t.next})
}

// Note assigns a number to one of the driver's own batches, which no object reads. If waiter is not
// nil, it is woken when the batch is applied or the token is lost. Note must not be called after
// the token is lost.
func (t *Tenure) Note(out []Action, waiter any) []Action {
	t.next++
	t.batches.Push(batch{pos: t.next, o: t.notes})
	if waiter == nil {
		return out
	}
	return t.await(out, t.notes, t.next, waiter)
}

// Pos returns the newest batch submitted by a's object.
func (t *Tenure) Pos(a *Activation) uint64 { return a.o.pos }

// Await wakes waiter once every batch submitted by a's object is applied, or the token is lost.
func (t *Tenure) Await(out []Action, a *Activation, waiter any) []Action {
	return t.await(out, a.o, a.o.pos, waiter)
}

// AwaitGate is like Await, but does not wait for unconfirmed writes. Use it before any output
// leaves the object.
func (t *Tenure) AwaitGate(out []Action, a *Activation, waiter any) []Action {
	return t.await(out, a.o, a.o.gate, waiter)
}

func (t *Tenure) await(out []Action, o *object, pos uint64, waiter any) []Action {
	switch {
	case t.lost:
		return append(out, Action{Kind: ActWake, Waiter: waiter, Why: WhyMoved})
	case t.applied >= pos:
		return append(out, Action{Kind: ActWake, Waiter: waiter})
	}
	t.enqueue(&held{o: o, pos: pos, free: true, waiter: waiter})
	return out
}

// Submitted returns the number of the newest batch.
func (t *Tenure) Submitted() uint64 { return t.next }

// Running returns the number of events in progress, whether they hold the turn, are suspended, or
// are waiting to regain the turn.
func (t *Tenure) Running() int { return t.running }

// Activations returns how many activations are in memory.
func (t *Tenure) Activations() int { return t.activations }

// Objects returns how many objects are in memory, including those without an activation.
func (t *Tenure) Objects() int { return t.objects.n }

// Busy returns how many objects have queued, running or unanswered events.
func (t *Tenure) Busy() (n int) {
	for d := t.busy.First; d != nil; d = d.Next {
		n++
	}
	return n
}

// Held returns how many replies are waiting at the output gate, counting Await's waiters as well.
func (t *Tenure) Held() int { return t.holding }

// runs reports whether an event that can still write or reply is in progress or about to start.
func (t *Tenure) runs() bool { return t.running > t.detached || t.tasks > 0 }

// Quiet reports whether nothing is running, no reply is held, and every submitted batch is applied.
func (t *Tenure) Quiet() bool {
	return !t.runs() && t.holding == 0 && (t.lost || t.applied == t.next)
}

// IsLost reports whether the token has ended.
func (t *Tenure) IsLost() bool { return t.lost }
