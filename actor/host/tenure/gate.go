package tenure

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
)

// held is a reply at the output gate. If waiter is set and ev is nil, it is a waiter of Await,
// AwaitGate, AwaitRead or Note.
//
// Tenure.held lists all of them in the order in which their events ended. Each one also waits in
// one of two places: at the batch that must be applied first, and after that in Tenure.unproved, if
// proof is missing that the token was current.
type held struct {
	ev     *Event
	o      *object
	pos    uint64 // this batch must be applied
	round  uint64 // a later round must be confirmed,
	after  uint64 // or a later batch applied,
	free   bool   // unless free is set
	bytes  int32  // of reply
	reply  any
	waiter any

	seq  uint64 // place in the order in which events ended
	also *held  // next one that waits for the same batch
	list.Node[held]
}

// hold puts the reply of ev at the gate. A reply that needs nothing more leaves at once. If no
// proof is on its way, hold begins a confirming round, because otherwise the reply could wait for
// ever.
func (t *Tenure) hold(out []Action, o *object, ev *Event, e *End) []Action {
	h := &ev.held
	*h = held{ev: ev, o: o, pos: o.gate, round: h.round, after: h.after, reply: e.Reply,
		bytes: int32(e.Bytes), free: o.policy.AllowStaleReplies || e.Proved}
	if t.applied >= h.pos && t.proved(h) {
		return t.respond(out, h)
	}
	if m := o.meter; m != nil && m.timed == nil {
		m.timed, m.timedAt = h, t.clock.Now()
	}
	o.heldBytes += int(h.bytes)
	o.bytes += int(h.bytes)
	t.enqueue(h)
	if t.needsRound(h) {
		return t.confirm(out, h)
	}
	return out
}

// enqueue puts h where it waits: at its batch, or among the unproved.
func (t *Tenure) enqueue(h *held) {
	t.seq++
	h.seq, h.Node.Value = t.seq, h
	t.held.PushBack(&h.Node)
	t.holding++
	if t.applied >= h.pos {
		t.unproved.push(h)
		return
	}
	b := t.batches.At(int(h.pos - t.applied - 1))
	h.also, b.waiting = b.waiting, h
}

// proved reports whether there is proof that the token was current after the event had begun.
func (t *Tenure) proved(h *held) bool {
	return h.free || t.confirmed > h.round || t.applied > h.after
}

// needsRound reports whether h needs proof and neither a round nor a batch on its way will give it.
func (t *Tenure) needsRound(h *held) bool {
	return !h.free && t.round <= h.round && t.next <= h.after
}

// confirm begins a round for h. If one is on its way, the next begins when that is answered.
func (t *Tenure) confirm(out []Action, h *held) []Action {
	if t.round > t.confirmed {
		// Keep only the newest round and batch. Proof for these also covers all earlier ones.
		t.wanted.round, t.wanted.after = max(t.wanted.round, h.round), max(t.wanted.after, h.after)
		return out
	}
	t.round++
	return append(out, Action{Kind: ActConfirm, Round: t.round})
}

// respond lets h leave. h must not be in Tenure.held any more.
func (t *Tenure) respond(out []Action, h *held) []Action {
	if h.ev == nil {
		return append(out, Action{Kind: ActWake, Waiter: h.waiter})
	}
	if m := h.o.meter; m != nil && m.timed == h {
		m.timed = nil
		m.NoteGate(t.clock.Now() - m.timedAt)
	}
	h.o.answered(h.ev)
	return append(out, Action{Kind: ActRespond, Event: h.ev, Reply: h.reply})
}

func (o *object) answered(ev *Event) {
	o.unanswered--
	if ev.Free {
		o.free--
	} else {
		o.countPosted(ev, -1)
	}
	o.bytes -= ev.Bytes
}

// release lets the replies leave that are due or now have proof, in the order in which their events
// ended.
func (t *Tenure) release(out []Action) []Action {
	for len(t.unproved) > 0 && t.proved(t.unproved[0]) {
		t.due = append(t.due, t.unproved.pop())
	}
	if len(t.due) > 1 {
		slices.SortFunc(t.due, func(a, b *held) int { return cmp.Compare(a.seq, b.seq) })
	}
	for _, h := range t.due {
		o := h.o
		t.held.Remove(&h.Node)
		t.holding--
		if h.ev != nil {
			o.heldBytes -= int(h.bytes)
			o.bytes -= int(h.bytes)
		}
		out = t.respond(out, h)
		out = t.start(out, o) // the held bytes may have kept the next event waiting
		t.forget(o)
	}
	clear(t.due)
	t.due = t.due[:0]
	return out
}

// Applied notes that the owner has applied all batches up to pos.
func (t *Tenure) Applied(out []Action, pos uint64) []Action {
	if t.lost || pos <= t.applied || pos > t.next {
		return out
	}
	t.applied = pos
	for t.batches.Len() > 0 && t.batches.Front().pos <= pos {
		b := t.batches.Pop()
		b.o.applied(b.pos, b.o.policy.CacheBytes)
		if b.o.count == 0 && b.o.listing == nil {
			b.o.overlay = noOverlay
		}
		for h := b.waiting; h != nil; {
			next := h.also
			h.also = nil
			if t.proved(h) {
				t.due = append(t.due, h)
			} else {
				t.unproved.push(h)
			}
			h = next
		}
		t.forget(b.o)
	}
	return t.release(out)
}

// Confirmed notes that confirming round n and all earlier ones are answered.
func (t *Tenure) Confirmed(out []Action, n uint64) []Action {
	if t.lost || n <= t.confirmed || n > t.round {
		return out
	}
	t.confirmed = n
	out = t.release(out)
	if w := &t.wanted; w.round > 0 && t.confirmed == t.round && t.needsRound(w) {
		out = t.confirm(out, w)
	}
	return out
}

// Lost ends the tenure. It refuses replies at the gate, because the writes before them may or may
// not take effect. Queued events are refused as not run, and running events when they end.
func (t *Tenure) Lost(out []Action) []Action {
	if t.lost {
		return out
	}
	t.lost = true
	for n := t.held.First; n != nil; n = n.Next {
		if h := n.Value; h.ev == nil {
			out = append(out, Action{Kind: ActWake, Waiter: h.waiter, Why: WhyMoved})
		} else {
			out = append(out, Action{Kind: ActRefuse, Event: h.ev, Why: WhyMoved,
				Outcome: actor.MayHaveRun})
		}
	}
	t.held = list.List[held]{}
	t.holding = 0
	t.unproved = nil
	t.batches = list.Queue[batch]{}
	t.objects = objects{}
	for n := t.busy.First; n != nil; n = n.Next {
		o := n.Value.o
		out = o.refuseQueued(out)
		o.overlay = noOverlay
		if a := o.act; a != nil {
			out = t.dropTasks(out, a, WhyMoved)
			if a.busy == 0 {
				out = t.drop(out, a)
			}
		}
	}
	for t.idle.First != nil {
		a := t.idle.First.Value
		a.o.overlay = noOverlay
		out = t.drop(out, a)
	}
	t.busy = list.List[mailbox]{}
	return out
}

func (o *object) refuseQueued(out []Action) []Action {
	if o.callers != nil {
		o.callers = nil
	}
	for _, q := range []*eventQueue{&o.inner, &o.queue, &o.messages} {
		for q.first != nil {
			ev := q.pop()
			o.answered(ev)
			out = append(out, Action{Kind: ActRefuse, Event: ev, Why: WhyMoved,
				Outcome: actor.DidNotRun})
		}
	}
	return out
}
