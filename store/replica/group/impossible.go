package group

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// maxTermsAhead limits how far a message's term may be ahead of this replica's. It exceeds the
// number of elections a cluster holds in fifty years.
const maxTermsAhead = 1 << 32

// maxEntriesAhead limits how far an index may be ahead of this replica's log. It exceeds the number
// of entries a group writes in a year.
const maxEntriesAhead = 1 << 40

// impossiblePing explains why a ping from another replica is impossible, or returns "". The ping's
// Number is either a request number or a log index.
func (g *Group) impossiblePing(p *Ping) string {
	if p.Term > g.term+maxTermsAhead || p.Number > g.last+maxEntriesAhead {
		return "its term or its number is too far ahead"
	}
	return ""
}

// impossible explains why a message from another replica is impossible, or returns "". Members are
// trusted, but a bug in one must not damage the others. An excessive term would exhaust Raft's
// terms, a wrong index would make Raft conclude that its own log is corrupt, and an outdated fence
// would let a superseded owner write.
//
// A heartbeat may claim that entries missing from this replica are committed. Just after startup,
// such a heartbeat must be let through: it reveals that the replica lost entries acknowledged by an
// earlier process, and the process exits. Once the log has grown, however, it contains everything
// that the leader believes it does. Such a heartbeat is then simply wrong, and must not bring down
// all that leader's followers.
func (g *Group) impossible(m *raftpb.Message) string {
	switch {
	case m.GetTerm() > g.term+maxTermsAhead:
		return "its term is too far ahead"
	case max(m.GetIndex(), m.GetCommit(), m.GetSnapshot().GetMetadata().GetIndex()) >
		g.last+maxEntriesAhead:
		return "its index is too far ahead"
	case m.GetTerm() == 0 && m.GetType() != raftpb.MsgProp && m.GetType() != raftpb.MsgReadIndex:
		return "it has no term" // Raft would treat it as a local message
	case m.GetLogTerm() > m.GetTerm():
		return "its log has a later term than its sender"
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		if m.GetCommit() > g.last && g.last > g.started {
			return "it commits entries that were never sent"
		}
	case raftpb.MsgApp:
		for i, e := range m.GetEntries() {
			if e.GetIndex() != m.GetIndex()+1+uint64(i) || e.GetTerm() > m.GetTerm() {
				return "its entries are not consecutive"
			}
		}
	case raftpb.MsgAppResp:
		// Only a current leader can judge this. A former leader may have lost entries that it sent
		// but never synced, and would blame a healthy follower.
		if m.GetTerm() == g.term && !m.GetReject() && m.GetIndex() > g.last &&
			g.rn.BasicStatus().RaftState == raft.StateLeader {
			return "it acknowledges entries that do not exist"
		}
	case raftpb.MsgSnap:
		if s := m.GetSnapshot(); !raft.IsEmptySnap(s) && s.GetMetadata().GetIndex() > g.commit {
			if f, err := SnapshotFence(s); err != nil || f.Token < g.fence.Token ||
				f.Token == g.fence.Token && f.Seq < g.fence.Seq ||
				f.Epoch < g.fence.Epoch {
				return "its snapshot is newer than this replica's state, and its fence is older"
			}
		}
	}
	return ""
}

// Refused returns how many messages were dropped as impossible, and the reason for the last one.
func (g *Group) Refused() (n uint64, why string) { return g.refused, g.refusal }
