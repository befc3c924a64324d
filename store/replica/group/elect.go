package group

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// An election takes two consecutive fsyncs, the candidate's and a voter's, but Raft abandons it
// after a fixed time. On slow disks no election would ever finish, even though a majority could
// still commit. So from the second leaderless term on, each term halves the rate at which Raft is
// ticked. A term starts only after a majority grants a pre-vote, so a partition causes no slowdown.

// maxHalvings allows an election at least 12 s with LANTiming. That covers, twice over, two fsyncs
// that are just too short to count as a stall.
const maxHalvings = 5

type backoff struct {
	terms int // terms entered since this replica last knew a leader
	fresh int // until this tick, a rival candidate shows that the newest term is a split vote
}

// noteTerm is called for each Ready.
func (b *backoff) noteTerm(tick int, isNew, hasLeader bool) {
	if hasLeader {
		b.terms = 0
	} else if isNew {
		b.terms++
		b.fresh = tick + 2
	}
}

// excuseSplitVote leaves a term out of the backoff if a rival requests votes right at its start. A
// split vote is bad luck rather than a slow disk, and among many shards some will suffer several in
// a row.
func (g *Group) excuseSplitVote(m *raftpb.Message) {
	if b := &g.backoff; m.GetType() == raftpb.MsgVote && m.GetTerm() == g.term &&
		g.ticks < b.fresh && g.rn.BasicStatus().RaftState == raft.StateCandidate {
		b.terms, b.fresh = b.terms-1, 0
	}
}

// skips reports whether this tick must be withheld from Raft.
func (b *backoff) skips(tick int) bool {
	return b.terms > 1 && tick%(1<<min(b.terms-1, maxHalvings)) != 0
}

// answerPreVote delivers r immediately if it is a pre-vote response, and reports whether it did.
// Raft would queue the response behind a disk write, although it depends on nothing stored. With
// two slow disks, a majority's pre-votes might then never arrive within one round, and no term
// would start.
//
// A stalled replica's response still waits. That replica cannot vote, so every term it helped to
// start would only slow down the election after its disk recovers.
func (g *Group) answerPreVote(r *raftpb.Message) bool {
	switch {
	case r.GetType() != raftpb.MsgPreVoteResp, g.stalled:
		return false
	case r.GetTo() == uint64(g.cfg.Holder.Replica):
		_ = g.rn.Step(r)
	default:
		g.out.Send = append(g.out.Send, r)
	}
	return true
}
