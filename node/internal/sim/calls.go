package sim

// Objects call objects during an event, also in the same shard. Meanwhile the event releases its
// turn, but its object starts no other event.

// callAnother calls an object and then runs then, whatever the result. Calls lead only from lower
// to higher objects: two objects that call each other would wait forever.
func (u *running) callAnother(then func()) {
	w, group, object := u.s.r.n.w, u.q.group, u.q.object+1+u.s.r.n.w.pick(objects)
	if object >= objects {
		if group++; group == w.groups {
			then()
			return
		}
		group, object = group+w.pick(w.groups-group), w.pick(objects)
	}
	w.stats.Calls++
	kind := []opKind{opRead, opIncrement, opCall}[w.pick(3)]
	u.woken = func() { // all earlier writes of the object are applied
		w.checkGate(u.s.r, u.s.token, u.s.last[u.q.object], u.q.op)
		u.s.do(u.s.t.Yield(nil, u.ev))
		u.woken = then
		n := u.s.r.n
		c := &client{w: w, id: -1, guess: n.guess, op: -1, caller: u, inc: n.inc}
		began := w.ops[u.q.op-1].Call
		c.begin(
			request{op: uint64(len(w.ops)) + 1, kind: kind, group: group, object: object,
				awaited: true},
			max(0, began+w.cfg.Profile.Timeout-w.now),
		)
	}
	u.s.do(u.s.t.AwaitGate(nil, u.a, u))
}

// returned continues the event after its call: it acquires the turn again.
func (u *running) returned() {
	n := u.s.r.n
	n.do(n.inc, func() {
		if !u.over {
			u.s.do(u.s.t.Reacquire(nil, u.ev, u))
			n.drain(u.s.r)
		}
	})
}

// lives reports whether the caller still exists.
func (c *client) lives() bool {
	return c.caller == nil || c.caller.s.r.n.up && c.caller.s.r.n.inc == c.inc
}
