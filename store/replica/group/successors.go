package group

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringfence/ringfence/ring"
)

// inFlightSlack is how many committed entries a replica may lack and still count as filled, since
// they may be in flight.
const inFlightSlack = 100

// Filled returns the other voters that could lead now, in ascending order. Such a voter holds all
// but the last few log entries, was heard from within an election timeout, and is bound by no
// promise that a waiver would not cancel. Filled returns nil if this replica does not lead. For a
// sick leader, see Group.replacements.
func (g *Group) Filled() []ring.ReplicaID {
	l := g.lead
	if l == nil {
		return nil
	}
	if candidates := g.replacements(); len(candidates) > 0 {
		return slices.DeleteFunc(candidates, func(r ring.ReplicaID) bool {
			return l.acked[r] <= l.fresh
		})
	}
	commit := g.rn.BasicStatus().HardState.GetCommit()
	var out []ring.ReplicaID
	g.rn.WithProgress(func(id uint64, typ raft.ProgressType, pr tracker.Progress) {
		at, heard := l.heard[ring.ReplicaID(id)]
		if id != uint64(g.cfg.Holder.Replica) && typ == raft.ProgressTypePeer &&
			pr.State == tracker.StateReplicate &&
			pr.Match+inFlightSlack >= commit && heard && g.now-at < g.cfg.Timing.Election() &&
			l.answers(ring.ReplicaID(id)) &&
			l.acked[ring.ReplicaID(id)] > l.fresh {
			out = append(out, ring.ReplicaID(id))
		}
	})
	return out
}

// MayFindSuccessor reports whether this replica leads and recently heard from a voter that is not
// declining leadership. That voter may be able to take over soon, even if it cannot yet.
func (g *Group) MayFindSuccessor() bool {
	l := g.lead
	return l != nil && slices.ContainsFunc(g.conf.GetVoters(), func(v uint64) bool {
		r := ring.ReplicaID(v)
		gone, was := l.gone[r]
		return r != g.cfg.Holder.Replica && g.hears(v) &&
			// A replica that declined, became unreachable and then answered again has restarted, so
			// its refusal no longer counts.
			(!l.declined[r] || was && l.heard[r] > gone)
	})
}
