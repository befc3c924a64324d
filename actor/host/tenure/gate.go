package tenure

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
)

// held is a reply waiting at the output gate or, if ev is nil, a waiter registered by Await,
// AwaitGate, AwaitRead or Note.
//
// Tenure.held lists all entries in the order their events ended. Each entry is also linked into one
// of two places: first the batch that must be applied before it may leave, and then
// Tenure.unproved, if it still lacks proof that the token was current.
type held struct {
	ev     *Event
	o      *object
	pos    uint64 // the batch that must be applied first
	round  uint64 // proof is a confirmed round later than this one,
	after  uint64 // or an applied batch later than this one
	free   bool   // no further proof is needed
	bytes  int32  // size of reply
	reply  any
	waiter any

	seq  uint64 // position in the order in which events ended
	also *held  // next entry waiting for the same batch
	list.Node[held]
}

// hold places ev's reply at the output gate, or sends it immediately if it need not wait. If no
// proof of ownership is on its way, hold starts a confirming round; otherwise the reply could wait
// forever.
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

// enqueue makes h wait for its batch or, if the batch is already applied, for proof.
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

// proved reports whether the token is known to have been current at some time after h's event
// started.
func (t *Tenure) proved(h *held) bool {
	return h.free || t.confirmed > h.round || t.applied > h.after
}

// needsRound reports whether h needs proof that no pending round or batch will provide.
func (t *Tenure) needsRound(h *held) bool {
	return !h.free && t.round <= h.round && t.next <= h.after
}

// confirm starts a confirming round for h. If a round is already in flight, the new one starts
// after it is answered.
func (t *Tenure) confirm(out []Action, h *held) []Action {
	if t.round > t.confirmed {
		// Remember only the newest round and batch, since their proof covers all earlier ones.
		t.wanted.round, t.wanted.after = max(t.wanted.round, h.round), max(t.wanted.after, h.after)
		return out
	}
	t.round++
	return append(out, Action{Kind: ActConfirm, Round: t.round})
}

// respond sends h's reply or wakes its waiter. h must not be in Tenure.held.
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

// release sends the replies that are due or have just gained proof, in the order their events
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
		out = t.start(out, o) // Policy.HeldBytes may have been blocking the next event
		t.forget(o)
	}
	clear(t.due)
	t.due = t.due[:0]
	return out
}

// Applied records that all batches up to pos are applied, and releases the replies waiting for
// them.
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

// Confirmed records that confirming round n, and with it every earlier round, was answered.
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

// Lost ends the tenure. Replies held at the gate fail as "may have run", because the writes
// preceding them may or may not take effect. Queued events are refused as not run. Running events
// are refused when they end.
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
	for _, idle := range [...]*list.List[Activation]{&t.idle, &t.idleNested} {
		for idle.First != nil {
			a := idle.First.Value
			a.o.overlay = noOverlay
			out = t.drop(out, a)
		}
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
