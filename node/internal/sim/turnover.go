package sim

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// With Profile.Turnover, a platform replaces machines, nodes stay away until they are given up, and
// an operator sends nodes away. All that goes on beside the faults that the seed has drawn.

// nextTurnover schedules such events until the calm at the end.
func (w *world) nextTurnover() {
	w.after(w.between(time.Second, 4*time.Second), func() {
		if w.now >= w.calm {
			return
		}
		w.nextTurnover()
		if w.quiet() || w.newest == nil {
			return
		}

		n := w.nodes[w.aNode()]
		switch {
		case len(w.living()) <= w.copies+1 && w.chance(0.5):
			w.joinNode() // nobody is given up without a spare member
		case w.chance(0.25):
			w.replaceMachine(n)
		case w.absent == nil && n.up:
			w.keepAway(n)
		}
	})
}

// replaceMachine deletes a machine with its disk and starts another, in either order. Without a
// free machine, the new node has the old address.
func (w *world) replaceMachine(old *node) {
	fresh := w.empty()
	if fresh == nil {
		w.wipe(old)
		return
	}

	name := old.name
	w.after(w.between(0, 2*time.Second), func() {
		if !w.quiet() && old.name == name && old.ring != nil && w.spares(old) {
			w.deleteMachine(old)
		}
	})

	fresh.becomeNew(false)
	fresh.startAfter(w.between(0, 2*time.Second))
}

func (w *world) deleteMachine(n *node) {
	w.stats.Turnover[machinesDeleted]++
	w.trace("deleted", uint64(n.name), 0, 0)
	for _, img := range n.disk.cur {
		if img != nil {
			w.lose(img.rid)
		}
	}
	n.leave()
}

// keepAway stops a node, pauses it or cuts it off, for longer than ReplaceAfter.
func (w *world) keepAway(n *node) {
	a := &absent{n, absenceKind(w.pick(int(diskHangs)))}
	w.absent = a
	w.trace("away", uint64(n.id), uint64(a.how), 0)
	switch a.how {
	case isDown:
		n.crash()
		n.inc++ // it does not come back by itself
	case isPaused:
		n.freeze()
	case isCutOff:
		w.cutAbsent()
	}

	name := n.name
	length := sequencerConfig.ReplaceAfter + w.between(0, 6*time.Second)
	switch w.pick(5) {
	case 0:
		w.after(w.between(0, length), func() { w.dismiss(name) })
	case 1, 2:
		length = 4 * sequencerConfig.ReplaceAfter
		w.dismissOnceDropped(a, name)
	}
	w.after(length, func() { w.bringBack(a) })
}

func (w *world) bringBack(a *absent) {
	if w.absent != a {
		return
	}

	w.absent, w.onDismissed = nil, nil
	for i := range w.nodes {
		w.net.blocked[i][a.n.id], w.net.blocked[a.n.id][i] = false, false
	}
	a.n.recover()
}

// dismissOnceDropped sends an absent node away after the ring has dropped it. The node comes back
// while a voter lacks that command, or while only the leader knows that it is committed.
func (w *world) dismissOnceDropped(a *absent, id ring.NodeID) {
	w.after(300*time.Millisecond, func() {
		if w.absent != a {
			return
		}
		if w.isMember(id) {
			w.dismissOnceDropped(a, id)
			return
		}

		cutsLeader := w.chance(0.5)
		if !cutsLeader {
			w.isolate(w.nodes[w.aVoter(0)], a.n)
		}
		w.onDismissed = func() {
			for _, n := range w.nodes {
				if cutsLeader && n.seq != nil {
					w.isolate(n, a.n)
				}
			}
			w.after(0, func() { w.bringBack(a) })
		}
		w.dismiss(id)
	})
}

// cutAbsent cuts off the node of keepAway, if that is its kind of absence.
func (w *world) cutAbsent() {
	if a := w.absent; a != nil && a.how == isCutOff && !w.quiet() {
		w.cutOff(a.n, a.n)
	}
}

// cutOff cuts all links of n but one.
func (w *world) cutOff(n, except *node) {
	for _, o := range w.nodes {
		if o != n && o != except {
			w.net.block(o.id, n.id)
		}
	}
}

// isolate cuts a node off for a moment, except from one that will ask it.
func (w *world) isolate(n, asker *node) {
	if w.quiet() {
		return
	}

	w.cutOff(n, asker)
	w.after(w.between(time.Second, 2*time.Second), w.net.heal)
}

// dismiss plays an operator's leave or remove, and what package control does with it.
func (w *world) dismiss(id ring.NodeID) {
	if w.quiet() {
		return
	}

	isLeave := w.chance(0.5)
	for _, n := range w.nodes {
		if n.seq != nil {
			n.seq.dismiss(id, isLeave)
		}
	}
}

func (s *sequencing) dismiss(id ring.NodeID, isLeave bool) {
	change := func(r *ring.Ring, f *ring.Facts) (*ring.Ring, error) {
		if s.r.n.w.cfg.Profile.Turnover && slices.Contains(s.q.Replaced(), id) {
			if !mutant.has(entryStays) {
				s.q.KeepOut(id)
			}
			return r.After(r.Epoch()), nil
		}

		next, err := s.r.n.w.letGo(r, id)
		if err != nil || isLeave {
			return next, err
		}
		return r.Lose(id, f)
	}
	s.enqueue(changeRequest{make: change, dismisses: id})
}
