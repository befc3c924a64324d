package sim

import "time"

// With Profile.Progress, a run has one slowdown and no other fault. I16 asks only for some answer.
// I29 asks that all calls are quick again while the slowdown lasts, and that no shard moves in
// vain.

// slowdownKind names the slow part. Successive seeds take the kinds in turn.
type slowdownKind uint64

const (
	oneFar slowdownKind = iota
	// The delay grows so slowly that no follower misses a heartbeat.
	oneDrifting
	oneSlowDisk
	bulkOnNarrowLinks
	allFar
	allSlowDisks
	slowdownKinds
)

func (k slowdownKind) String() string {
	return [...]string{"one far node", "one node that drifts away", "one slow disk",
		"large writes on narrow links", "all nodes far apart", "all disks slow"}[k]
}

const (
	// lapsedWithin is the time in which an owner is replaced whose promises arrive too late.
	lapsedWithin = 5 * time.Second
	// sickWithin is the time in which a sick owner is replaced that still has its lease.
	sickWithin = 30 * time.Second
	// watchFor is how long a slowdown goes on after that. A node that took its idleness for a
	// recovery would get its shards back in this time.
	watchFor = 15 * time.Second
	// wellWithin is the time after a slowdown in which its node counts as well again.
	wellWithin = 15 * time.Second
	// slowdownRun is the minimum length of a run. A shorter one would skip checks.
	slowdownRun = settled + sickWithin + watchFor + calmFor + time.Second
	// quickCall is less than one round trip or fsync of a single slow node.
	quickCall = 350 * time.Millisecond
)

// slowdown is the time in which I29 holds.
type slowdown struct {
	kind     slowdownKind
	node     *node // the slow one; nil if all are alike
	from, to time.Duration
	planned  map[int]bool // groups that are being handed over
}

// planSlowness plans the slow links and nodes that the profile asks for.
func (w *world) planSlowness() {
	p := &w.cfg.Profile
	if p.Pairs {
		w.after(settled, w.beginPair)
		return
	}
	if p.Progress {
		w.after(settled, w.beginSlowdown)
		return
	}
	if p.Lanes {
		w.net.narrowLinks()
	}
	if p.Pulses {
		w.slowNodes()
	}
}

// beginSlowdown begins the slowdown of this seed, and plans its end.
func (w *world) beginSlowdown() {
	if w.quiet() {
		return
	}
	s := &slowdown{kind: slowdownKind(w.cfg.Seed) % slowdownKinds, planned: map[int]bool{}}
	if s.kind <= oneSlowDisk {
		s.node = w.nodes[w.aLeader(w.aNode())]
	}
	w.trial = &trial{began: w.now}
	w.callAllShards()
	s.from = w.now + w.slowDown(s.kind, s.node)
	s.to = s.from + watchFor
	w.slowdown = s
	w.after(s.to-w.now, func() {
		w.checkAllAnswered(s)
		w.checkSickness(s.node)
		w.endAllFaults()
		w.after(wellWithin, func() { w.checkSickness(nil) })
	})
}

// slowDown causes a slowdown, and returns how long the cluster may take to cope with it.
func (w *world) slowDown(kind slowdownKind, n *node) time.Duration {
	const ms = time.Millisecond
	w.trace("slowdown", uint64(kind), 0, 0)
	switch kind {
	case oneFar, oneDrifting:
		d, steps := w.mostlyShort(200*ms, 600*ms), time.Duration(1)
		if kind == oneDrifting {
			steps = 30
		}
		for i := range steps {
			w.after(i*100*ms, func() { w.net.far[n.id] = d * (i + 1) / steps })
		}
		if w.clock {
			return (steps-1)*100*ms + lapsedWithin
		}
		return sickWithin
	case oneSlowDisk:
		n.slowUntil, n.slowSync = w.calm, w.between(400*ms, 1500*ms)
		return sickWithin
	case bulkOnNarrowLinks:
		rate := 2_000_000 << w.pick(4)
		w.net.bulky = 1
		w.net.setLanes(func(l *lanes) { l.rate = rate })
	case allFar:
		for i := range w.nodes {
			w.net.far[i] = w.between(85*ms, 120*ms)
		}
	case allSlowDisks:
		for _, o := range w.nodes {
			o.slowUntil, o.slowSync = w.calm, w.between(140*ms, 200*ms)
		}
	}
	return timing.Election() // for a hand-over that is under way
}

// checkQuick checks a finished call. Unless it needs something slow, it must have been quick.
func (w *world) checkQuick(o *Op) {
	s, group := w.slowdown, 1+o.Object/objects
	if s == nil || o.Call < s.from || w.now > s.to || s.kind == allFar || s.kind == allSlowDisks ||
		group == w.net.bulky {
		return
	}
	w.stats.Quick++
	if took := w.now - o.Call; o.Outcome == Open || took > quickCall {
		w.fail("I29 progress", "with %v, op %d of group %d took %v, outcome %d; %s", s.kind, o.ID,
			group, took, o.Outcome, w.describe(group))
	}
}

// checkAllAnswered checks that every shard has acknowledged a write during the slowdown.
func (w *world) checkAllAnswered(s *slowdown) {
	wrote := make([]bool, w.groups)
	for _, o := range w.ops {
		if o.Write && o.Outcome == Ran && o.Call >= s.from {
			wrote[1+o.Object/objects] = true
		}
	}
	for g := 1; g < w.groups; g++ {
		if !wrote[g] && g != w.net.bulky {
			w.fail("I29 progress", "with %v, group %d has acknowledged no write; %s", s.kind, g,
				w.describe(g))
		}
	}
}

// notePlanned records that the ring has moved a shard, to balance the nodes.
func (s *slowdown) notePlanned(group int) {
	if s != nil {
		s.planned[group] = true
	}
}

// checkNeededMove checks a replica that opens a token. Only the ring may move a shard, and not to
// the slow node.
func (w *world) checkNeededMove(r *rep) {
	s := w.slowdown
	if s == nil {
		return
	}
	if w.now > s.from && w.now < s.to && (!s.planned[r.group] || r.n == s.node) {
		w.fail("I29 progress", "with %v, group %d moves to node %s in vain", s.kind, r.group,
			r.n.name)
	}
	delete(s.planned, r.group)
}

// checkSickness checks that no node but the given one, if any, counts as sick anywhere.
func (w *world) checkSickness(slow *node) {
	for _, n := range w.nodes {
		for _, o := range w.nodes {
			if o != slow && n.vitals.isSick(o.name) {
				w.fail("I29 progress", "after %v, node %s takes node %s for sick", w.slowdown.kind,
					n.name, o.name)
			}
		}
	}
}
