package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// faulty reports whether a class of faults is active now.
func (w *world) faulty(c Class) bool { return w.on.Has(c) && !w.quiet() }

func (w *world) count(c Class) { w.stats.Faults[c]++ }

// nextFault schedules discrete faults until the calm at the end.
func (w *world) nextFault() {
	w.after(time.Duration(w.rng.ExpFloat64()*float64(w.cfg.Profile.FaultEvery)), func() {
		if w.now >= w.calm {
			return
		}
		var can [classes]Class
		n := 0
		for c := range classes {
			if (w.on & discrete).Has(c) {
				can[n] = c
				n++
			}
		}
		if n == 0 {
			return
		}
		if !w.quiet() {
			w.strike(can[w.pick(n)])
		}
		w.nextFault()
	})
}

// strike causes one discrete fault.
func (w *world) strike(c Class) {
	election := timing.Election()
	n := w.nodes[w.aLeader(w.aNode())]
	switch c {
	case cutOne, cutHalves, cutOneWay, cutBridge, cutRing, cutLink:
		w.net.heal()
		w.net.cut(c)
		w.count(c)
		w.cuts++
		mine := w.cuts
		w.trace("cut", uint64(c), 0, 0)
		w.after(w.outage(), func() {
			if w.cuts == mine {
				w.trace("healed", 0, 0, 0)
				w.net.heal()
			}
		})
	case cutEcho:
		w.count(c)
		slow := election
		if w.clock {
			slow = 4 * election
		}
		w.net.slowTo(n.id, w.between(election/4, slow), w.outage())
	case pause:
		n.pause(w.mostlyShort(election/2, 10*election))
	case quickRestart:
		w.restartPromiser()
	case lateCall:
		w.callLate()
	case lateRequest:
		w.requestLate()
	case joinNode:
		w.joinNode()
	case leaveNode:
		w.leaveNode()
	case lostTail:
		if w.cfg.Profile.Damage && w.chance(0.7) {
			w.damage(n)
		} else {
			w.loseTail(n)
		}
	case cloneDisk:
		w.cloneDisk(n)
	case drainNode:
		w.drainNode(n)
	case crash:
		if n.up {
			n.crashIn = 1 + w.pick(40) // the crash comes between two effects
			n.crashFor = crash
		}
	case powerLoss:
		w.count(powerLoss)
		w.powerLoss()
	case powerAfterReply:
		w.powerNext = true
	case wipe:
		w.wipe(n)
	case syncError:
		n.failSync = true
	case slowDisk:
		n.slowFor(w.between(election, 6*election))
	case hungDisk:
		n.hang(w.between(election, 12*election))
	case slowLinks:
		w.net.slowLinks(w.between(2*election, 20*election))
	case absence:
		w.sendAway()
	case plannedMoves:
		w.moveAlone()
	case rawTransfer, handOver:
		w.moveShard(c)
	}
}

// outage draws how long a process is down or the network cut. It is mostly a few election timeouts,
// and sometimes so long that the others truncate their logs.
func (w *world) outage() time.Duration {
	election := timing.Election()
	if w.chance(0.15) {
		return w.between(8*election, 50*election)
	}
	return w.between(election/8, 8*election)
}

// powerLoss crashes all nodes at the same time.
func (w *world) powerLoss() {
	for _, n := range w.nodes {
		if n.up {
			n.crash()
		}
	}
	w.checkDurable()
}

// aNode draws a machine that runs a node.
func (w *world) aNode() int {
	at := w.living()
	return at[w.pick(len(at))]
}

func (w *world) living() (at []int) {
	for i, n := range w.nodes {
		if n.name != 0 {
			at = append(at, i)
		}
	}
	return at
}

// aGroup draws a group: mostly a shard with many calls, sometimes the system group.
func (w *world) aGroup() int {
	if w.chance(0.1) {
		return 0
	}
	return w.aShard()
}

// empty returns a machine without a node, or nil.
func (w *world) empty() *node {
	for _, n := range w.nodes {
		if n.name == 0 && !n.up {
			return n
		}
	}
	return nil
}

// joinNode starts a new node, which asks to become a member.
func (w *world) joinNode() {
	n := w.empty()
	if n == nil || w.newest == nil || len(w.newest.Members()) >= w.members {
		return
	}
	w.count(joinNode)
	n.becomeNew(false)
	w.trace("joins", uint64(n.name), uint64(n.id), 0)
	n.start()
}

// leaveNode asks for a member to leave, if enough members stay.
func (w *world) leaveNode() {
	if w.newest == nil {
		return
	}
	ids := w.staying()
	if len(ids) <= w.least { // counts living members only
		return
	}
	id := ids[w.pick(len(ids))]
	for _, n := range w.nodes {
		if n.up && n.seq != nil {
			w.count(leaveNode)
			w.trace("leaves", uint64(id), 0, 0)
			n.seq.dismiss(id, true)
			return
		}
	}
}

// letGo returns the ring in which a member leaves, if enough others stay. It checks that when the
// request is served and not when it is made, because another member may leave or lose its disk in
// between. With too few copies left and one of them dead, neither could go on: the leaving member
// would have to stay, because the cluster would keep too few copies, and the dead one could not be
// given up, because no member could replace it. Only an operator could solve that.
func (w *world) letGo(r *ring.Ring, id ring.NodeID) (*ring.Ring, error) {
	left := 0
	for _, o := range w.staying() {
		if m, ok := r.Member(o); o != id && ok && m.State.Stays() {
			left++
		}
	}
	if left < w.least {
		return nil, fmt.Errorf("%d would stay", left)
	}
	w.going[id] = true
	return r.Leave(id)
}

// drainTimeout is how long a stopping node lets events run. After that it cancels them.
const drainTimeout = 2 * time.Second

// drainNode stops a process cleanly: it declines leadership, hands over everything that it owns,
// and ends.
func (w *world) drainNode(n *node) {
	if !n.up || n.paused || n.ring == nil {
		return
	}
	w.count(drainNode)
	w.trace("drains", uint64(n.name), 0, 0)
	for _, r := range n.reps {
		if r == nil || r.gone {
			continue
		}
		r.g.Decline()
	}
	n.stops = true
	// a replica that has answered by then may take over
	w.endDrained(n, n.inc, w.now+drainTimeout, w.between(0, 4*timing.Tick))
}

// endDrained hands over what a process owns. It ends the process when it owns nothing or its time
// is over. A shard that no replica can take yet has to wait.
func (w *world) endDrained(n *node, inc int, limit, wait time.Duration) {
	w.after(wait, func() {
		n.do(inc, func() {
			owns := false
			for _, r := range n.reps {
				if r == nil || r.gone || !r.owns() {
					continue
				}
				owns = true
				if able := r.g.Filled(); len(able) > 0 {
					r.handOver(uint64(able[w.pick(len(able))]), limit)
					n.drain(r)
				}
			}
			if owns && w.now < limit+drainTimeout {
				w.endDrained(n, inc, limit, w.between(100*time.Millisecond, 200*time.Millisecond))
				return
			}
			n.quick = n.quick || w.quiet()
			n.crash()
		})
	})
}

// cloneDisk starts a second process on a copy of a node's directory, on another machine. The copy
// first checks whether the original runs at its known address, and ends if so. If the original is
// down, the copy replaces it, and the old machine becomes empty.
func (w *world) cloneDisk(n *node) {
	o := w.empty()
	if o == nil || n.ring == nil {
		return
	}
	w.count(cloneDisk)
	w.trace("copied", uint64(n.name), uint64(n.id), uint64(o.id))
	if n.up && !mutant.has(cloneRuns) {
		return
	}
	o.becomeNew(false)
	o.name = n.name
	o.founder = n.founder
	o.ring = n.ring
	o.tombs = slices.Clone(n.tombs)
	o.disk = n.disk.copied()
	o.seen, o.synced = slices.Clone(n.seen), slices.Clone(n.synced)
	if n.up {
		w.ghosts[n.id] = o.id
	} else {
		w.slots[o.name] = o.id
		for id := range w.homes {
			if w.homes[id].node == o.name {
				w.homes[id].slot = o.id
			}
		}
		n.inc++ // it does not restart by itself
		n.name = 0
		n.ring = nil
		n.founder = false
		n.disk = newDisk(w.groups)
		n.forget()
	}
	o.start()
}

// wipe erases a node's disk if no other disk is missing: two lost disks could cost a group its
// majority. The next process there is a new node.
func (w *world) wipe(n *node) {
	if !n.up || n.ring == nil || !w.spares(n) {
		return
	}
	w.count(wipe)
	w.trace("wipe", uint64(n.id), 0, 0)
	n.crash()
	n.wipe()
}

// moveShard makes an owner give a shard to another replica, either by a hand-over or by force.
func (w *world) moveShard(c Class) {
	first := w.pick(len(w.nodes))
	for i := range w.nodes {
		n, shard := w.nodes[(first+i)%len(w.nodes)], w.aGroup()
		r := n.reps[shard]
		if !n.up || n.paused || r == nil || !r.leads() || !r.owns() {
			continue
		}
		to := r.anotherVoter(w.rng)
		if to == r.rid {
			continue
		}
		w.count(c)
		w.trace("move", uint64(c), r.rid, to)
		if c == handOver {
			r.handOver(to, 0)
		} else {
			r.g.TransferLeader(replicaID(to))
		}
		n.drain(r)
		return
	}
}

// aLeader returns, three times in four, a node that leads some shard, because faults there are the
// worst.
func (w *world) aLeader(otherwise int) int {
	if !w.chance(0.75) {
		return otherwise
	}
	shard := w.aGroup()
	for _, n := range w.nodes {
		if r := n.reps[shard]; n.up && r != nil && r.leads() {
			return n.id
		}
	}
	return otherwise
}

// endAllFaults ends all faults: the network heals, and all nodes run.
func (w *world) endAllFaults() {
	w.trace("calm", 0, 0, 0)
	w.endFaults()
	for _, n := range w.nodes {
		n.recover()
	}
}

// endFaults ends the faults outside of the nodes.
func (w *world) endFaults() {
	w.cuts++ // cancels what was to follow a cut
	w.net.heal()
	w.net.quickLinks()
	w.net.setLanes(func(*lanes) {})
	clear(w.net.far[:])
	w.powerNext, w.changeAt = false, 0
}

// recover ends the faults of a node.
func (n *node) recover() {
	n.crashIn, n.failSync, n.slowUntil = 0, false, 0
	n.endHang()
	if n.paused {
		n.resume()
	}
	if !n.up && n.name != 0 {
		n.start()
	}
}
