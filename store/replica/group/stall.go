package group

import (
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/ringfence/ringfence/ring"
)

// Stepping aside fails the calls in progress, so a leader with a stalled disk does it only if it
// will help. Disks often pause together, and followers report their own stalls only later. The
// leader therefore first proposes an empty entry, which it cannot store itself. If that entry
// commits, the other replicas form a majority with working disks.

// probe tracks the empty entry proposed by a stalled leader.
type probe struct {
	term, index uint64
	committed   int // the tick at which it was first seen committed, or 0
}

// SetStalled tells the replica whether its node's disk is stalled. A stalled replica does not
// campaign, declines leadership and, if it leads, steps aside when the others can commit without
// it.
func (g *Group) SetStalled(stalled bool) {
	g.stalled = stalled
	if !stalled {
		g.probe = probe{}
	}
}

// isDispensable reports whether the other replicas committed the probe some time ago. Without the
// delay, a shared pause that ends slightly later on this node would be blamed on this node alone.
func (g *Group) isDispensable() bool {
	switch p := &g.probe; {
	case p.term != g.lead.term:
		if g.rn.Propose(nil) == nil {
			*p = probe{term: g.lead.term, index: g.last + 1}
		}
	case p.committed != 0:
		return g.ticks-p.committed >= g.cfg.Timing.ElectionTicks/2
	case g.commit >= p.index:
		p.committed = g.ticks
	}
	return false
}

// stepAside transfers leadership to a voter that has caught up. It does not release the token,
// because that would require writing to this replica's own disk. If the chosen voter does not take
// over within an election timeout, the next attempt may choose another. Unlike Filled, stepAside
// does not require prompt promises, which never arrive over slow links.
func (g *Group) stepAside() {
	if !g.isDispensable() {
		return
	}
	candidates := slices.DeleteFunc(slices.Clone(g.conf.GetVoters()), func(v uint64) bool {
		r := ring.ReplicaID(v)
		return r == g.cfg.Holder.Replica || !g.caughtUp(v) || g.lead.declined[r]
	})
	if len(candidates) == 0 {
		return
	}
	// Raft tells a successor to campaign only once it holds the whole log, so prevent acquires from
	// extending the log.
	g.Suspend("the disk of its node is stalled", g.cfg.Timing.ElectionTicks)
	if g.rn.BasicStatus().LeadTransferee == raft.None {
		to := candidates[g.ticks/g.cfg.Timing.ElectionTicks%len(candidates)]
		g.TransferLeader(ring.ReplicaID(to))
	}
}
