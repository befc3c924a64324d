package tenure

// AwaitRead is the output gate for data that the driver reads from the shard's state outside any
// event, as the host's Find does. Call it after the read. It wakes waiter once both of these
// conditions hold:
//
//  1. Every batch submitted so far is applied. A batch can be visible in the state before Applied
//     reports it, for example while the backup is taking a restore point. The reader could
//     otherwise act on a write missing from that restore point.
//  2. There is proof that the token was current after the read was requested. Otherwise the read
//     could miss a write acknowledged by another owner. proved is true if the clock lease already
//     provided this proof.
//
// If the waiter is woken with a nonzero Why, the data must not be sent. This also happens during a
// drain once nothing is running, because reads could otherwise keep the shard from ever becoming
// quiet.
func (t *Tenure) AwaitRead(out []Action, proved bool, waiter any) []Action {
	switch {
	case t.lost:
		return append(out, Action{Kind: ActWake, Waiter: waiter, Why: WhyMoved})
	case t.draining && !t.runs():
		return append(out, Action{Kind: ActWake, Waiter: waiter, Why: WhyDraining})
	}
	h := &held{o: t.notes, pos: t.next, round: t.round, after: t.next, waiter: waiter, free: proved}
	if t.applied >= h.pos && t.proved(h) {
		return t.respond(out, h)
	}
	t.enqueue(h)
	if t.needsRound(h) {
		return t.confirm(out, h)
	}
	return out
}
