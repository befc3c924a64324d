package group

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringfence/ringfence/ring"
)

// Raft uses a configuration when its entry is applied, not when it is appended. So replicas with
// equal logs may count different voters, and a group with a majority alive may be unable to elect a
// leader:
//
//   - A departed replica has applied the change that removed it, and does not campaign any more.
//     The others have the entry, do not know that it is committed, and still need its vote. It
//     refuses if its log is longer than theirs.
//   - A replica that knows of a change needs the vote of one that the change brings in. That one
//     has a longer log, so it refuses; it does not know that the change is committed, so it does
//     not campaign.
//
// In both cases one replica knows what the other needs to know. It names an entry, by index and
// term, that is committed. A replica that has this very entry may treat it as committed too.
// Without that, the group has no leader until a dead replica returns.

// departed reports whether this replica has been removed from the applied configuration. A new
// replica that still waits for its first snapshot has no configuration, and has not departed.
func (g *Group) departed() bool {
	self := uint64(g.cfg.Holder.Replica)
	c := g.conf
	return len(c.GetVoters()) > 0 && !slices.Contains(c.GetVoters(), self) &&
		!slices.Contains(c.GetVotersOutgoing(), self) &&
		!slices.Contains(c.GetLearners(), self) &&
		!slices.Contains(c.GetLearnersNext(), self)
}

// shareCommitted names a committed entry to a candidate, if this replica has departed, and to a
// replica that has rejected this one's vote request. Raft still gets the message.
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

// learnCommitted treats an entry as committed, if this replica has it and knows no leader. Raft
// accepts a commit index only from a leader, so it gets a heartbeat that seems to come from one,
// and then forgets that leader at once.
func (g *Group) learnCommitted(p Ping) {
	st := g.rn.BasicStatus()
	if st.Lead != raft.None || st.RaftState == raft.StateLeader ||
		p.Number <= st.HardState.GetCommit() {
		return
	}
	if g.unstored.mayReplace() {
		return // Raft might commit another entry at that index; the next campaign repeats the ping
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
// then, the replicas that the change removed must stay: without them the others might not be able
// to elect a leader. A reply to a request for a promise proves that the voter has applied the
// change, because answerOrHold holds the reply back until then.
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
// that was in an earlier term, an answer in this term must do.
func (g *Group) knowsConf(id uint64) bool {
	l := g.lead
	if id == uint64(g.cfg.Holder.Replica) {
		return g.applied >= l.confIndex
	}
	return l.acked[ring.ReplicaID(id)] > max(l.confAsked, l.lacked[id]) && g.has(id, l.confIndex)
}

// noteLacking records which replicas lack the last configuration change as a request for promises
// leaves. The request may overtake the entry, so their replies prove nothing about the change.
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

// has reports whether this leader knows that a replica has the entry at index in its log.
func (g *Group) has(id, index uint64) (ok bool) {
	g.rn.WithProgress(func(r uint64, _ raft.ProgressType, pr tracker.Progress) {
		ok = ok || r == id && pr.Match >= index
	})
	return ok
}

// answersMost bounds the replies held back. A term has one leader, so few ever wait.
const answersMost = 8

// answerOrHold sends a ping. But it holds back the reply to a request for a promise while this
// replica has a configuration change to apply: see awaitsConf.
//
// The leader counts the reply as proof that the change is applied (see settled), and then lets the
// removed replicas go. Knowing that an entry is committed is not enough: a power failure erases
// that knowledge, but not an applied change (see Output). After a power failure, a majority that
// had only known of the change would count the old voters again, and one of those is gone.
func (g *Group) answerOrHold(p Ping) {
	if p.Kind != PingPromise && p.Kind != PingDecline || !g.awaitsConf() {
		g.out.Pings = append(g.out.Pings, p)
		return
	}
	if len(g.answers) == answersMost {
		g.answers = append(g.answers[:0], g.answers[1:]...)
	}
	g.answers = append(g.answers, p)
}

// awaitsConf reports whether the leader may count on a change that this replica has not applied.
//
// That is so from the moment at which the change is stored, because a request may overtake the
// news that it is committed. Raft commits or replaces the entry without a lease, so the wait ends.
//
// Before that moment a slow disk need not cost the lease: see noteLacking. But a change that
// is known to be committed counts even if it is not stored.
func (g *Group) awaitsConf() bool {
	if g.applied < g.storedConf {
		return true
	}
	return g.applied < g.lastConf && g.lastConf <= g.commit
}

// noteStoredConf updates storedConf for an Append task that is durable. It forgets what the task
// has replaced. Otherwise the lease would wait for an index that only the owner's writes can reach.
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

// releaseAnswers sends the replies that answerOrHold has held back, or holds them again. Call it
// when more entries are applied.
func (g *Group) releaseAnswers() {
	g.pings = append(g.pings, g.answers...)
	g.answers = g.answers[:0]
}
