package group

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
)

// A Group copies Raft's role, leader, term and last index during Ready. Any number of inputs may
// arrive before the next Ready, and each can make those copies stale. Storage lags even longer,
// until AppendDone. Code that acts on any of them between calls to Ready must therefore ask Raft
// first.
//
// There are two exceptions. Proposing is safe, because Raft drops a follower's proposals, including
// configuration changes. So is using anything tied to a token, such as a batch, a mark or the
// lease, because the token ends in the next Ready, before this replica sends any vote.

// stillLeads reports whether g.lead is set and Raft has not stepped down since.
//
// Check it before calling ReadIndex or TransferLeader. A follower forwards both to its leader, and
// Raft offers no way to disable that. Nodes do not exchange such messages, so the replica would
// halt.
func (g *Group) stillLeads() bool {
	return g.lead != nil && g.rn.BasicStatus().RaftState == raft.StateLeader
}

// leaderChanged reports whether g.leader is stale.
func (g *Group) leaderChanged() bool { return ring.ReplicaID(g.rn.BasicStatus().Lead) != g.leader }

// unstored tracks entries received from a leader that are in Raft's log but not yet in storage.
type unstored struct {
	stepped bool            // Raft received entries since the last Ready
	rewrite *raftpb.Message // the last Append task that overwrites entries, until it is done
}

// mayReplace reports whether storage may still contain entries that Raft has overwritten.
func (u *unstored) mayReplace() bool { return u.stepped || u.rewrite != nil }
