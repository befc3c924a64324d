package replica

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// heldCommit is an Append task that waits because it only raises the commit index.
type heldCommit struct {
	msg        *raftpb.Message // nil if none waits
	term, vote uint64          // of the last hard state in any task
}

// holdCommit holds back a task that only raises the commit index, and reports whether it did. A
// leader gets one for every entry, and each would cost a write and two rounds. Nothing waits for
// it, and a crash may lose it in any case. It is written at the next tick.
//
// If another task of the group comes before that, it takes the index along. It must: entries may
// not reach the disk without the commit index that preceded them, see appendJob.stage.
func (m *member) holdCommit(msg *raftpb.Message) bool {
	c := &m.commit
	held := c.msg
	c.msg = nil
	if msg.Term == nil {
		if held != nil {
			msg.Term, msg.Vote, msg.Commit = held.Term, held.Vote, held.Commit
		}
		return false
	}
	same := msg.GetTerm() == c.term && msg.GetVote() == c.vote
	c.term, c.vote = msg.GetTerm(), msg.GetVote()
	if same && len(msg.GetEntries())+len(msg.GetResponses()) == 0 &&
		raft.IsEmptySnap(msg.GetSnapshot()) {
		c.msg = msg
	}
	return c.msg != nil
}

func (m *member) writeCommit() {
	if m.commit.msg != nil {
		m.d.disk.add(appendJob{m: m, msg: m.commit.msg})
		m.commit.msg = nil
	}
}

// flushCommits makes followers decide the entries that they know to be committed, so that the
// directory of a stopped node has their effects.
func (d *Driver) flushCommits() {
	for _, m := range d.order {
		if !m.g.Leads() {
			m.guard(m.g.FlushCommit)
			d.enqueue(m)
		}
	}
	d.process()
}
