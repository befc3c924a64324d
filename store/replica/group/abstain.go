package group

import "go.etcd.io/raft/v3/raftpb"

// A replica that has lost the end of its log abstains (Config.Abstain): it neither votes nor
// campaigns. It must also distrust the heartbeats of its leader. A heartbeat says how far the log
// is committed, at most up to what this replica has acknowledged, and some of that may be lost:
//
//   - If the log now ends before that index, Raft panics. That is right: the replica halts.
//   - If the log went back to an older state, it may have other entries there, which a later leader
//     has replaced. Raft would treat them as committed and apply them, and the copies would differ.
//
// So clampCommit lowers the commit index of a heartbeat to the last index at which an append or a
// snapshot of this term's leader has matched the log.

// matched is the last index up to which this process has confirmed that its log equals that of the
// leader of a term.
type matched struct {
	term, index uint64
}

// noteMatched records what the responses to an Append task acknowledge. They need not have been
// sent: the log equals the leader's, stored or not.
func (g *Group) noteMatched(task *raftpb.Message) {
	if !g.cfg.Abstain {
		return
	}
	for _, m := range task.GetResponses() {
		if m.GetType() != raftpb.MsgAppResp || m.GetReject() || m.GetTerm() < g.matched.term {
			continue
		}
		if m.GetTerm() > g.matched.term {
			g.matched = matched{term: m.GetTerm()}
		}
		g.matched.index = max(g.matched.index, m.GetIndex())
	}
}

// clampCommit lowers the commit index of a heartbeat to what is known to match. It leaves an index
// beyond the end of the log as it is, so that Raft finds the loss.
func (g *Group) clampCommit(m *raftpb.Message) {
	if !g.cfg.Abstain || m.GetType() != raftpb.MsgHeartbeat {
		return
	}
	sure := uint64(0)
	if m.GetTerm() == g.matched.term {
		sure = g.matched.index
	}
	// Entries that are not stored yet count too: Raft would commit them.
	if m.GetCommit() > sure && (m.GetCommit() <= g.last || g.unstored.stepped) {
		m.Commit = &sure
	}
}

// Abstains reports whether the replica neither votes nor leads, because it has lost the end of its
// log.
func (g *Group) Abstains() bool { return g.cfg.Abstain }
