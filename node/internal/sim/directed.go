package sim

import "time"

// These faults come in sequences, each at the worst moment. Profiles direct them at one rule of the
// protocol.

// owner picks a served shard, and returns its owner and the two other voters in random order. It
// returns nil if its first pick does not fit.
func (w *world) owner() (l *rep, others []uint64) {
	shard := w.aGroup()
	for _, n := range w.nodes {
		r := n.reps[shard]
		if !n.up || n.paused || r == nil || !r.leads() || !r.owns() {
			continue
		}
		for _, v := range r.g.Voters() {
			if v != r.rid {
				others = append(others, v)
			}
		}
		w.rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		if len(others) >= 2 {
			return r, others
		}
	}
	return nil, nil
}

// unlessCut runs fn after d, unless another cut has come in between.
func (w *world) unlessCut(d time.Duration, fn func()) {
	w.cuts++
	mine := w.cuts
	w.after(d, func() {
		if w.cuts == mine && !w.quiet() {
			fn()
		}
	})
}

// restartPromiser leaves an owner with the promises of only one follower, restarts that follower,
// and cuts the owner off.
func (w *world) restartPromiser() {
	l, others := w.owner()
	if l == nil {
		return
	}
	first, second := w.nodeOf(others[0]), w.nodes[w.nodeOf(others[1])]
	w.net.heal()
	w.net.block(l.n.id, first)
	w.unlessCut(w.between(timing.Promise, 2*timing.Promise), func() {
		if !second.up || second.paused {
			return
		}
		w.count(quickRestart)
		w.trace("quick restart", l.rid, others[0], others[1])
		second.quick = true
		second.crash()
		for i := range w.nodes {
			if i != l.n.id {
				w.net.block(l.n.id, i)
			}
		}
		w.unlessCut(w.outage(), w.net.heal)
	})
}

// callLate forces an owner to transfer leadership while messages to it are late. The call to
// campaign is late too, and when it arrives, the owner is cut off.
func (w *world) callLate() {
	l, others := w.owner()
	if l == nil {
		return
	}
	w.net.heal()
	cut := w.pick(3)
	if cut == 0 {
		w.net.block(l.n.id, w.nodeOf(others[1]))
	}
	if w.chance(0.5) {
		w.net.slow[l.n.id] = true
	}
	w.unlessCut(w.between(0, timing.Promise), func() {
		if !l.n.up || l.n.paused || l.n.reps[l.group] != l || !l.leads() {
			return
		}
		w.count(lateCall)
		w.trace("late call", l.rid, others[0], others[1])
		w.net.call = true
		w.unlessCut(8*timing.Election(), w.net.heal)
		l.g.TransferLeader(replicaID(others[0]))
		l.n.drain(l)
		if cut == 1 {
			w.net.block(l.n.id, w.nodeOf(others[0])) // the new leader does not renew its promise
		}
	})
}

// called runs when the late call to campaign arrives.
func (w *world) called(from int) {
	if w.quiet() {
		return
	}
	w.net.call = false
	for i := range w.nodes {
		if i != from {
			w.net.block(from, i)
		}
	}
	w.unlessCut(w.outage(), w.net.heal)
}

// requestLate cuts an owner off, but lets it receive what was sent before. One follower gets a last
// request for a promise from this owner at the worst moment: it has just voted for a new leader,
// and has not promised anything to that one yet.
func (w *world) requestLate() {
	l, others := w.owner()
	if l == nil {
		return
	}
	w.net.heal()
	w.net.slow[l.n.id] = true
	w.unlessCut(w.between(timing.Promise/2, 2*timing.Promise), func() {
		w.net.heldRequest = heldRequest{from: l.rid, to: others[0]}
		for i := range w.nodes {
			if i != l.n.id {
				w.net.blocked[l.n.id][i] = true
			}
		}
		w.unlessCut(4*timing.Election(), w.net.heal)
	})
}

// crashedInChange runs when a voter has acknowledged the end of a joint change and crashed before
// it applied the beginning. All such voters are cut off together as soon as their answers have
// arrived. The others go on without them. The cut-off ones must not elect a leader of their own.
func (w *world) crashedInChange(n *node, r *rep) {
	w.count(crashInChange)
	w.trace("crash in a change", r.rid, 0, 0)
	if w.inChange != r.group {
		w.inChange, w.apart = r.group, [machines]bool{}
	}
	w.apart[n.id] = true
	n.quick = true
	n.crash()
	w.unlessCut(5*time.Millisecond, func() {
		w.net.heal()
		for a := range w.nodes {
			for b := range w.nodes {
				if w.apart[a] && !w.apart[b] {
					w.net.block(a, b)
				}
			}
		}
		w.unlessCut(6*timing.Election(), w.net.heal)
	})
}
