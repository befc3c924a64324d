package sim

import (
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/move"
)

// Even a healthy cluster moves shards all the time: nodes restart, join and leave, and shards go
// where the ring wants them. These moves must not make a call fail or take long.

const (
	// settled is the time in which a cluster finishes everything that began before its faults
	// ended.
	settled = 4 * time.Second
	// movesFor is how long shards are moved after that.
	movesFor = 4 * time.Second
	// movedWithin is the maximum time of a call while shards are moved.
	movedWithin = time.Second
)

// moveAlone ends all faults. Then it moves shards and restarts nodes cleanly.
func (w *world) moveAlone() {
	if w.quiet() || w.now+settled+movesFor > w.calm {
		return
	}
	w.count(plannedMoves)
	t := &trial{began: w.now}
	w.trial = t
	w.endFaults()
	for _, n := range w.nodes {
		n.recover()
	}
	w.callAllShards()
	w.after(settled, func() {
		if w.trial != t {
			return
		}
		t.moves = w.now
		w.nextMove(t)
	})
}

func (w *world) nextMove(t *trial) {
	w.after(w.between(0, 400*time.Millisecond), func() {
		switch {
		case w.trial != t:
			return
		case w.now > t.moves+movesFor:
			w.endTrial()
			return
		}
		if n := w.nodes[w.aNode()]; w.chance(0.2) && w.mayRestart(n) {
			w.drainNode(n)
		} else {
			w.moveShard(handOver)
		}
		w.nextMove(t)
	})
}

// mayRestart reports whether an operator would restart n now. Operators restart one node at a time,
// and not the one that has just started. That one gives no promises yet. If it restarted again and
// again, a group of two voters would never get a lease.
func (w *world) mayRestart(n *node) bool {
	for _, o := range w.nodes {
		if o.name != 0 && (!o.up || o.stops) {
			return false
		}
	}
	return w.now > n.started+movedWithin
}

// checkPause checks a shard whose pause ended without a hand-over. While only planned moves happen,
// no event takes long. So an event must be waiting for a call that the pause keeps out.
func (w *world) checkPause(s *serving) {
	if t := w.trial; t != nil && t.moves != 0 && w.now > t.moves+movedWithin {
		w.fail(
			"I16 liveness",
			"group %d was paused for %v and is not quiet, while shards were moved and nothing else went on",
			s.r.group, move.Pause,
		)
	}
}

// checkMoved checks a finished call: while only planned moves happen, it must have been answered,
// and soon.
func (w *world) checkMoved(o *Op) {
	if t := w.trial; t == nil || t.moves == 0 || o.Call < t.moves {
		return
	}
	if took := w.now - o.Call; o.Outcome == Open || took > movedWithin {
		w.fail(
			"I16 liveness",
			"op %d on object %d of group %d took %v, outcome %d, while shards were moved and nothing else went on",
			o.ID, o.Object%objects, 1+o.Object/objects, took, o.Outcome,
		)
	}
}
