package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/store/shard"
)

// A Tenure holds an owner's state for one shard under one token: the mailboxes of the shard's
// objects, the writes that are not yet applied, and the output gate, which holds replies until they
// are safe.
//
// A Tenure only makes decisions. Each method appends to out the actions that its caller must
// perform, in order. ActSubmit and ActConfirm must be done before the next call of a method. The
// same calls give the same actions. A Tenure is not safe for concurrent use.
//
// At most one event of an object has the turn, that is, runs (turn.go). The next event begins when
// it has ended, even if its writes are not yet applied: the next event sees them in the overlay.
//
// A reply leaves when three things are true:
//
//  1. All batches that the object had submitted when the event ended are applied. Batches of
//     unconfirmed writes alone do not count. Otherwise a caller could learn of a write that is lost
//     later.
//  2. There is proof that the token was current at some time after the event had begun. Proof is
//     a confirming round that began later and is answered, a batch that was submitted later and
//     is applied, or the lease by its clock. Otherwise a reply could show a state that another
//     owner has already changed. Policy.AllowStaleReplies gives this up.
//  3. The token is not lost.
type Tenure struct {
	newActivation func() *Activation

	token     shard.Token
	lost      bool
	draining  bool // an event begins only if a running event waits for it
	drainSoon bool // start draining when long is 0

	waits func(*Event) bool // see PauseSome

	next    uint64 // newest batch submitted
	applied uint64
	batches list.Queue[batch] // not yet applied
	notes   *object           // owns the batches of Note; it never has an event

	round     uint64 // newest confirming round begun
	confirmed uint64
	// wanted holds the highest round and batch among waiting replies. Their proof must be newer.
	wanted held

	objects objects
	// busy has the objects with a mailbox, in the order in which they got it. It is a list because
	// output must not depend on the order of a map.
	busy        list.List[mailbox]
	idle        list.List[Activation] // nothing is in progress on these; idle longest first
	mailboxes   freeList[mailbox]
	turns       freeList[turns]
	held        list.List[held] // replies and waiters, in the order in which their events ended
	holding     int             // length of held
	seq         uint64          // number of the newest entry of held
	unproved    heldHeap        // entries of held whose batch is applied, but which lack proof
	due         []*held         // entries of held that leave in the current step
	running     int             // events in progress
	detached    int             // events in progress on dropped activations, without effect
	long        int             // events that DrainSoon waits for
	tasks       int             // tasks that wait to begin
	activations int
	tick        uint64
	timing
}

// Policy says what a class allows its objects. All figures are for one object.
type Policy struct {
	Mailbox      int    // events besides the running one: queued, or with a held reply
	MailboxBytes int    // bytes of these events; an object without any accepts an event of any size
	HeldBytes    int    // no event starts while the held replies have more bytes than this
	CacheBytes   int    // bytes of applied values that are kept in memory
	StorageLimit int64  // bytes that an object may store; 0: no limit. Only the driver reads it
	IdleTicks    uint64 // ticks after which an idle activation is dropped
	// If the first event of a mailbox has waited for more ticks than MaxAge, no more events are
	// accepted. 0: no limit.
	MaxAge      uint64
	Window      int  // events accepted per object in windowTicks ticks; 0: no limit
	Interleaved bool // other events run while one waits for something outside
	// Reentrant: while an event waits for something outside, calls that it waits for may run.
	// Interleaved implies it.
	Reentrant bool
	// Gated: a call that comes back keeps its place in the queue, and waits for critical sections
	// like any other, as behind Cloudflare's input gate. Nobody may be waiting for it, and it would
	// then break a section or the order of a stub's calls. It needs Interleaved.
	Gated bool
	// AllowStaleReplies: replies need no proof that the token is current. When the token is lost, a
	// reply still leaves if its event wrote nothing and was refused no access to storage, and all
	// earlier writes of the object are applied.
	AllowStaleReplies bool
}

// Activation is an object in memory. After a reset, the object gets a new one. Batches that were
// submitted stay with the object.
//
// Idle activations must be small, because there may be millions. So an activation's turns, and an
// object's mailbox and overlay, are allocated on first use and released when they are empty. Until
// then the pointers lead to the shared, empty noTurns, noMailbox and noOverlay. Never write to
// these: every idle object would see it. Call needTurns, needMailbox or needOverlay first.
type Activation struct {
	Data any // belongs to the driver

	o     *object
	since uint64 // tick at which it became idle
	*turns
	list.Node[Activation]
	gone bool // dropped; its events in progress run on, but can neither write nor reply
}

// Object is the object's ID.
func (a *Activation) Object() actor.ID { return a.o.id }

// Policy is the policy of the object's class.
func (a *Activation) Policy() *Policy { return a.o.policy }

// IsGone reports whether the activation was dropped.
func (a *Activation) IsGone() bool { return a.gone }

// EachInProgress calls fn for each event that has begun on the activation and has not ended.
func (a *Activation) EachInProgress(fn func(*Event)) {
	for n := a.progress.First; n != nil; n = n.Next {
		fn(n.Value)
	}
}

// EachQueued calls fn for the events that wait in the mailbox of the activation's object.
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
	act    *Activation // nil until the first event, and after a reset until the next

	window   uint32 // tick at which the current window of arrivals began, modulo 2³²
	arrivals uint32 // in that window
	pos      uint64 // newest batch submitted
	gate     uint64 // newest batch with confirmed writes; replies wait for it
	*mailbox
	*overlay
}

type batch struct {
	pos     uint64
	o       *object
	waiting *held // first entry of held that waits for this batch
}

// New begins the tenure of token. If newActivation is not nil, it allocates the activations, so
// that a driver can keep its own part of an activation in the same allocation.
func New(token shard.Token, newActivation func() *Activation) *Tenure {
	if newActivation == nil {
		newActivation = func() *Activation { return new(Activation) }
	}
	return &Tenure{token: token, newActivation: newActivation, objects: newObjects(),
		notes: &object{policy: new(Policy), mailbox: noMailbox, overlay: noOverlay}}
}

// Token returns the token of the tenure.
func (t *Tenure) Token() shard.Token { return t.token }

// End says how the code of an event ended.
type End struct {
	Writes []shard.Write // what the event wrote since its last Submit; the Tenure keeps the slice
	// Unconfirmed: no reply has to wait for Writes.
	Unconfirmed bool
	Reply       any  // comes back with ActRespond
	Bytes       int  // size of Reply
	Touched     bool // ignored: a reply from memory must also wait for earlier writes
	Denied      bool // an access to storage was refused because the token is over
	Proved      bool // by its clock, the lease was valid at some time after the event had started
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

// endedLost ends an event of a lost tenure. Its reply leaves only if the class allows stale replies
// and the loss made no difference to the event.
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

// Submit submits what the event that runs on a has written so far. The event continues. It must
// submit before it waits for its writes and before it calls another object. Do not call Submit when
// the token is lost.
func (t *Tenure) Submit(out []Action, a *Activation, writes []shard.Write) []Action {
	return t.submit(out, a.o, writes, true)
}

// SubmitUnconfirmed is Submit for writes that no reply has to wait for.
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

// Note numbers a batch of the driver's own, which no object reads. If waiter is not nil, ActWake
// wakes it when the batch is applied or the token is lost. Do not call Note when the token is lost.
func (t *Tenure) Note(out []Action, waiter any) []Action {
	t.next++
	t.batches.Push(batch{pos: t.next, o: t.notes})
	if waiter == nil {
		return out
	}
	return t.await(out, t.notes, t.next, waiter)
}

// Pos returns the newest batch that the object of a has submitted.
func (t *Tenure) Pos(a *Activation) uint64 { return a.o.pos }

// Await wakes waiter when all batches that the object of a has submitted are applied, or the token
// is lost.
func (t *Tenure) Await(out []Action, a *Activation, waiter any) []Action {
	return t.await(out, a.o, a.o.pos, waiter)
}

// AwaitGate is Await without the wait for unconfirmed writes. Use it before something leaves the
// object.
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

// Running returns how many events are in progress: those that have the turn, and those that wait
// for something outside or for the turn.
func (t *Tenure) Running() int { return t.running }

// Activations returns how many activations are in memory.
func (t *Tenure) Activations() int { return t.activations }

// Objects returns how many objects are in memory, including those without an activation.
func (t *Tenure) Objects() int { return t.objects.n }

// Busy returns how many objects have events that wait, run or are not yet answered.
func (t *Tenure) Busy() (n int) {
	for d := t.busy.First; d != nil; d = d.Next {
		n++
	}
	return n
}

// Held returns how many replies wait at the output gate, including waiters of Await.
func (t *Tenure) Held() int { return t.holding }

// runs reports whether an event that could write or reply is in progress or about to begin.
func (t *Tenure) runs() bool { return t.running > t.detached || t.tasks > 0 }

// Quiet reports whether nothing runs, no reply waits, and everything that was submitted is applied.
func (t *Tenure) Quiet() bool {
	return !t.runs() && t.holding == 0 && (t.lost || t.applied == t.next)
}

// IsLost reports whether the token is over.
func (t *Tenure) IsLost() bool { return t.lost }
