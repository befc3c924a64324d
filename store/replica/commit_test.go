package replica

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestHoldCommit(t *testing.T) {
	state := func(term, commit uint64) *raftpb.Message {
		return &raftpb.Message{Term: &term, Vote: new(uint64(1)), Commit: &commit}
	}
	m := &member{}
	if m.holdCommit(state(2, 1)) {
		t.Error("a new term is held")
	}
	if !m.holdCommit(state(2, 2)) || !m.holdCommit(state(2, 3)) {
		t.Error("a commit index alone is written")
	}
	entries := &raftpb.Message{Entries: []*raftpb.Entry{{}}}
	if m.holdCommit(entries) || entries.GetCommit() != 3 || entries.GetTerm() != 2 ||
		m.commit.msg != nil {
		t.Errorf("entries go to disk without the commit index before them: %v", entries)
	}
	answers := state(2, 4)
	answers.Responses = []*raftpb.Message{{}}
	if m.holdCommit(answers) {
		t.Error("a response is held")
	}
}
