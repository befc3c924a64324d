package group

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// A follower defers applying fewer than maxLateEntries committed entries, and only for appends
// whose entries are at most maxLateEntrySize bytes each. This bounds both their memory and the work
// that a new leader must do before serving.
const (
	maxLateEntries   = 64
	maxLateEntrySize = 8 << 10
)

// lateCommitIndex is the header of the newest append whose commit index was withheld from Raft.
type lateCommitIndex struct{ from, term, index, logTerm, commit uint64 }

// stepAppend handles an append message that carries entries.
func (g *Group) stepAppend(m *raftpb.Message) {
	g.unstored.stepped = true

	commit := m.Commit
	if g.mayCommitLater(m) {
		g.late = lateCommitIndex{from: m.GetFrom(), term: m.GetTerm(), index: m.GetIndex(),
			logTerm: m.GetLogTerm(), commit: m.GetCommit()}
		m.Commit = nil
	}
	_ = g.rn.Step(m)
	m.Commit = commit // the message belongs to the caller
}

// FlushCommit lets a follower apply the entries that it knows to be committed. Tick calls it, and
// the driver must also call it before stopping the replica. A heartbeat would deliver the commit
// index too, but none arrives if the majority is lost, which is exactly when operators read this
// replica.
//
// FlushCommit replays the append to Raft without its entries, a message that the leader could have
// sent itself. This resets the election timer, so it must happen before the first tick after the
// append, while the timer is still at zero. Any later, it would prolong a failover.
func (g *Group) FlushCommit() {
	if g.late.commit <= g.commit || g.failed != nil {
		return
	}

	l := g.late
	g.late = lateCommitIndex{}
	if st := g.rn.BasicStatus(); st.Lead != l.from || st.HardState.GetTerm() != l.term {
		return
	}

	_ = g.rn.Step(&raftpb.Message{Type: raftpb.MsgApp.Enum(), From: &l.from, Term: &l.term,
		Index: &l.index, LogTerm: &l.logTerm, Commit: &l.commit})
}

// mayCommitLater reports whether an append's commit index may wait until the next tick. No call
// waits for a follower to apply, and deferring lets many entries share one hard state and one
// ApplyTask.
func (g *Group) mayCommitLater(m *raftpb.Message) bool {
	// A configuration change must reach the disk together with its commit index. Otherwise a
	// replica could hold two changes and apply neither, and voters from two configurations ago
	// could elect it while the new voters have their own leader. A stored change also delays
	// promises; see awaitsConf.
	if g.lastConf > g.commit || slices.ContainsFunc(m.GetEntries(), isConfChange) {
		return false
	}

	// Callers learn about a new owner from a follower's fence, so applying an acquire late would
	// prolong a failover.
	if g.fence.Term != m.GetTerm() {
		return false
	}

	// Nodes act on the ring in their own system shard replica, even as followers.
	if _, isShard := g.cfg.Group.Shard(); !isShard {
		return false
	}

	// FlushCommit can commit only the entries preceding this append, but an append that is catching
	// up commits its own entries too.
	if m.GetCommit() > m.GetIndex() {
		return false
	}

	return m.GetCommit() < g.commit+maxLateEntries && !slices.ContainsFunc(m.GetEntries(), isLarge)
}

func isConfChange(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal }

func isLarge(e *raftpb.Entry) bool { return len(e.GetData()) > maxLateEntrySize }
