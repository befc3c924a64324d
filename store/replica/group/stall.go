package group

import (
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/ringfence/ringfence/ring"
)

// Stepping aside fails the calls under way, so it must help. Disks often pause together, and the
// followers say so only later. So a stalled leader first proposes an empty entry, which it cannot
// store itself. If that is committed, the others are a majority whose disks work.

// probe is that entry.
type probe struct {
	term, index uint64
	committed   int // the tick at which it was first seen committed; 0 before
}

// SetStalled tells the replica whether its node's disk is stalled. During a stall, the replica does
// not campaign, declines leadership, and hands it over if the others can commit without it.
func (g *Group) SetStalled(stalled bool) {
	g.stalled = stalled
	if !stalled {
		g.probe = probe{}
	}
}

// isDispensable reports whether the others have committed the probe a while ago. Without that
// while, a common pause that ends a moment later here would count as this node's own.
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

// stepAside transfers leadership to a voter that has the log. It does not release the token,
// because that needs an entry on this replica's own disk. If the chosen voter does not take over
// within an election timeout, the next attempt may choose another. Unlike Filled, it does not ask
// for prompt promises, which slow links never bring.
func (g *Group) stepAside() {
	if !g.isDispensable() {
		return
	}
	fit := slices.DeleteFunc(slices.Clone(g.conf.GetVoters()), func(v uint64) bool {
		r := ring.ReplicaID(v)
		return r == g.cfg.Holder.Replica || !g.caughtUp(v) || g.lead.declined[r]
	})
	if len(fit) == 0 {
		return
	}
	// Raft calls a successor only once it has the whole log, so no acquire may make that longer.
	g.Suspend("the disk of its node is stalled", g.cfg.Timing.ElectionTicks)
	if g.rn.BasicStatus().LeadTransferee == raft.None {
		g.TransferLeader(ring.ReplicaID(fit[g.ticks/g.cfg.Timing.ElectionTicks%len(fit)]))
	}
}
