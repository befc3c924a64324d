package sim

import (
	"bytes"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// The checks read the rings and the operator's commands in the system shard's committed log. They
// never read the list of replaced nodes, which is under test.

// dismissedKey names the node of a leave or remove, in the batch of that command's ring. Only the
// simulation has it.
var dismissedKey = shard.SystemKey("dismissed")

// fate is what the log says of a node since its admission.
type fate struct {
	isGivenUp   bool // a ring has marked it as lost
	isDismissed bool // by an operator, before or after that
}

func (f fate) mayReturn() bool { return f.isGivenUp && !f.isDismissed }

// The indexes of Stats.Turnover.
const (
	machinesDeleted = iota
	nodesReturned
	nodesKeptOut
	lateDismissals
	undecidedPolls
	turnoverCounts
)

var turnoverNames = [turnoverCounts]string{"machines deleted", "nodes that returned as new",
	"nodes kept out", "nodes sent away after they were given up", "polls without a verdict"}

// systemCommitted handles a write that the system shard has committed. It returns what is wrong.
func (w *world) systemCommitted(write *shard.Write) string {
	if bytes.Equal(write.Key, ringKey) {
		return w.ringCommitted(write.Value)
	}

	if bytes.Equal(write.Key, dismissedKey) {
		f := w.fates[decodeIDs(string(write.Value))[0]]
		if f.mayReturn() {
			w.stats.Turnover[lateDismissals]++
		}
		f.isDismissed = true
		if w.onDismissed != nil {
			w.onDismissed()
		}
	}
	return ""
}

// recordFates follows a committed ring, before that becomes the newest. It returns what is wrong.
func (w *world) recordFates(r *ring.Ring) string {
	for _, m := range r.Members() {
		if w.fates[m.ID] == nil || !w.isMember(m.ID) {
			w.fates[m.ID] = &fate{}
		}

		f := w.fates[m.ID]
		f.isGivenUp = m.State == ring.Lost
		if f.isDismissed && m.State.Stays() {
			return "I34: node " + m.ID.String() + " was sent away, and stays"
		}
	}
	return ""
}

func (w *world) isMember(id ring.NodeID) bool {
	_, ok := w.newest.Member(id)
	return ok
}

// checkSetAside checks a node that sets its data aside, in the moment of its poll (I34).
func (w *world) checkSetAside(n *node) {
	w.stats.Turnover[nodesReturned]++
	if f := w.fates[n.name]; !f.mayReturn() || w.isMember(n.name) {
		w.fail("I34 only the replaced return", "node %s sets its data aside; by ring %d: %+v",
			n.name, w.newest.Epoch(), *f)
	}
}

// checkKeptOut checks a node that refuses for good (I35).
func (w *world) checkKeptOut(n *node) {
	w.stats.Turnover[nodesKeptOut]++
	if !w.fates[n.name].isDismissed {
		w.fail("I35 the replaced return", "node %s stays out, and nobody has sent it away", n.name)
	}
}

// checkReturned checks that in the end, each node that was not kept out is a member (I35).
func (w *world) checkReturned() {
	if !w.cfg.Profile.Turnover || w.cfg.HistoryOnly {
		return
	}

	for _, n := range w.nodes {
		if n.name != 0 && (!n.up || !w.isMember(n.name)) {
			w.fail("I35 the replaced return", "node %s (up: %v) is no running member of ring %d",
				n.name, n.up, w.newest.Epoch())
		}
	}
}
