package group

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringfence/ringfence/ring"
)

// Raft adopts a configuration when its entry is applied, not when it is appended. Replicas with
// equal logs may therefore count different voters, and a group may be unable to elect a leader even
// though a majority is alive. This happens in two ways:
//
//   - A departed replica has applied the change that removed it, and no longer campaigns. The
//     others hold the entry but do not know that it is committed, so they still need its vote. It
//     refuses if its log is longer than theirs.
//   - A replica that knows about a change needs the vote of a voter added by that change. The new
//     voter refuses because its log is longer, yet does not campaign because it does not know that
//     the change is committed.
//
// In both cases, one replica knows what the other is missing. It therefore sends the index and term
// of a committed entry, and a replica holding that exact entry may treat it as committed too.
// Without this exchange, the group would stay leaderless until a dead replica returned.

// departed reports whether this replica was removed from the applied configuration. A new replica
// still waiting for its first snapshot has no configuration, and does not count as departed.
func (g *Group) departed() bool {
	self := uint64(g.cfg.Holder.Replica)
	c := g.conf
	return len(c.GetVoters()) > 0 && !slices.Contains(c.GetVoters(), self) &&
		!slices.Contains(c.GetVotersOutgoing(), self) &&
		!slices.Contains(c.GetLearners(), self) &&
		!slices.Contains(c.GetLearnersNext(), self)
}

// shareCommitted tells m's sender about a committed entry in two cases: the sender is a candidate
// and this replica has departed, or the sender rejected this replica's vote request. Raft still
// receives m.
func (g *Group) shareCommitted(m *raftpb.Message) {
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if !g.departed() {
			return
		}
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		if !m.GetReject() {
			return
		}
	default:
		return
	}
	if term, err := g.cfg.Storage.Term(g.applied); err == nil && term > 0 {
		g.pings = append(g.pings, Ping{
			Kind:   PingCommitted,
			From:   g.cfg.Holder.Replica,
			To:     ring.ReplicaID(m.GetFrom()),
			Term:   term,
			Number: g.applied,
		})
	}
}

// learnCommitted marks an entry as committed, provided that this replica holds it and knows no
// leader. Raft accepts a commit index only from a leader, so learnCommitted fakes a heartbeat from
// one, and then makes Raft forget that leader immediately.
func (g *Group) learnCommitted(p Ping) {
	st := g.rn.BasicStatus()
	if st.Lead != raft.None || st.RaftState == raft.StateLeader ||
		p.Number <= st.HardState.GetCommit() {
		return
	}
	if g.unstored.mayReplace() {
		return // Raft might commit a different entry there; the next campaign repeats the ping
	}
	if last, err := g.cfg.Storage.LastIndex(); err != nil || p.Number > last {
		return
	}
	if term, err := g.cfg.Storage.Term(p.Number); err != nil || term != p.Term {
		return
	}
	self := uint64(g.cfg.Holder.Replica)
	_ = g.rn.Step(&raftpb.Message{
		Type:   raftpb.MsgHeartbeat.Enum(),
		From:   new(uint64(p.From)),
		To:     &self,
		Term:   new(st.HardState.GetTerm()),
		Commit: &p.Number,
	})
	_ = g.rn.ForgetLeader()
}

// settled reports whether a majority of the voters has applied the last configuration change. Until
// then, the removed replicas must keep running, because the others might be unable to elect a
// leader without them. A reply to a promise request proves that the voter applied the change, since
// answerOrHold delays the reply until it has.
func (g *Group) settled() bool {
	l := g.lead
	if l.confIndex == 0 {
		return len(g.conf.GetVotersOutgoing()) == 0
	}
	n := 0
	for _, v := range g.conf.GetVoters() {
		if g.knowsConf(v) {
			n++
		}
	}
	return len(g.conf.GetVotersOutgoing()) == 0 && n > len(g.conf.GetVoters())/2
}

// knowsConf reports whether a replica is known to have applied the last configuration change. If
// the change dates from an earlier term, any answer in this term has to suffice.
func (g *Group) knowsConf(id uint64) bool {
	l := g.lead
	if id == uint64(g.cfg.Holder.Replica) {
		return g.applied >= l.confIndex
	}
	return l.acked[ring.ReplicaID(id)] > max(l.confAsked, l.lacked[id]) && g.has(id, l.confIndex)
}

// noteLacking records which replicas still lack the last configuration change when a promise
// request is sent. The request may overtake the entry, so their replies prove nothing about the
// change.
func (g *Group) noteLacking() {
	l := g.lead
	if l.confIndex <= l.spreadConf {
		return
	}
	if l.lacked == nil {
		l.lacked = map[uint64]uint64{}
	}
	l.spreadConf = l.confIndex
	g.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if pr.Match < l.confIndex {
			l.lacked[id], l.spreadConf = l.asked, 0
		}
	})
}

// has reports whether this leader knows that a replica's log contains the entry at index.
func (g *Group) has(id, index uint64) (ok bool) {
	g.rn.WithProgress(func(r uint64, _ raft.ProgressType, pr tracker.Progress) {
		ok = ok || r == id && pr.Match >= index
	})
	return ok
}

// maxHeldAnswers limits the replies held back. Each term has only one leader, so few ever wait.
const maxHeldAnswers = 8

// answerOrHold sends a ping, but holds back replies to promise requests while this replica still
// needs to apply a configuration change. See awaitsConf.
//
// The leader treats such a reply as proof that the change is applied (see settled), and then lets
// the removed replicas go. Merely knowing that the entry is committed is not enough, because a
// power failure erases that knowledge, whereas an applied change survives (see Output). After a
// power failure, a majority that had only known about the change would count the old voters again,
// including one that is gone.
func (g *Group) answerOrHold(p Ping) {
	if p.Kind != PingPromise && p.Kind != PingDecline || !g.awaitsConf() {
		g.out.Pings = append(g.out.Pings, p)
		return
	}
	if len(g.answers) == maxHeldAnswers {
		g.answers = append(g.answers[:0], g.answers[1:]...)
	}
	g.answers = append(g.answers, p)
}

// awaitsConf reports whether the leader might rely on a change that this replica has not applied.
//
// This is the case as soon as the change is stored, because a request may overtake the news that it
// is committed. The wait always ends, since Raft needs no lease to commit or replace the entry.
//
// Until the change is stored, replies continue, so that a slow disk need not cost the lease (see
// noteLacking). The exception is a change known to be committed, which counts even if it is not
// stored yet.
func (g *Group) awaitsConf() bool {
	if g.applied < g.storedConf {
		return true
	}
	return g.applied < g.lastConf && g.lastConf <= g.commit
}

// noteStoredConf updates storedConf once an Append task is durable. It forgets any change that the
// task overwrote; otherwise the lease would wait for an index that only the owner's writes can
// reach, and those need the lease.
func (g *Group) noteStoredConf(m *raftpb.Message) {
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		g.storedConf = 0
	}
	for _, e := range m.GetEntries() {
		g.storedConf = min(g.storedConf, e.GetIndex()-1) // an earlier change may remain
		if e.GetType() != raftpb.EntryNormal {
			g.storedConf = e.GetIndex()
		}
	}
}

// releaseAnswers passes the held replies back to answerOrHold, which either sends them or holds
// them again. Call it whenever more entries are applied.
func (g *Group) releaseAnswers() {
	g.pings = append(g.pings, g.answers...)
	g.answers = g.answers[:0]
}
