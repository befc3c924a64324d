package group

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// TestImpossibleMessages checks that one bad value from one member neither changes a replica's term
// or fence nor halts it.
func TestImpossibleMessages(t *testing.T) {
	c := led(t)
	token, _ := c.g[1].LeaseUntil()
	noErr(t, c.g[1].Commit(token, put("k", "v")))
	c.pump()
	term, fence := c.g[1].Term(), c.g[2].Fence()
	older := fence
	older.Seq--
	snapshot := &raftpb.Snapshot{Data: SnapshotData(older, nil),
		Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(1000)), Term: &term,
			ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}}}
	for to, ms := range map[uint64][]*raftpb.Message{
		1: {
			{Type: raftpb.MsgAppResp.Enum(), From: new(uint64(2)), Term: &term,
				Index: new(uint64(1 << 40))},
			{Type: raftpb.MsgAppResp.Enum(), From: new(uint64(2)), Term: new(^uint64(0) - 1),
				Index: new(uint64(1))},
			{Type: raftpb.MsgAppResp.Enum(), From: new(uint64(2)), Index: new(uint64(1))},
		},
		2: {
			{Type: raftpb.MsgPreVoteResp.Enum(), From: new(uint64(3)), Term: new(^uint64(0) - 1),
				Reject: new(true)},
			{Type: raftpb.MsgVote.Enum(), From: new(uint64(3)), Term: new(^uint64(0) - 1),
				Index: new(uint64(1000)), LogTerm: &term},
			{Type: raftpb.MsgSnap.Enum(), From: new(uint64(1)), Term: &term, Snapshot: snapshot},
			{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), Term: &term,
				Commit: new(uint64(1 << 50))},
			{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), Term: &term,
				Commit: new(c.g[2].last + 1)},
			{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), Term: &term, LogTerm: new(term + 1),
				Index: new(uint64(1))},
			{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), Term: &term, LogTerm: &term,
				Index:   new(uint64(2)),
				Entries: []*raftpb.Entry{{Index: new(uint64(4)), Term: &term}}},
		},
	} {
		for i, m := range ms {
			m.To = &to
			c.g[to].Step(c.now, m)
			c.pump()
			if g := c.g[to]; g.refused != uint64(i+1) || g.Term() != term || g.Fence() != fence ||
				g.Err() != nil || g.Leader() != 1 {
				t.Errorf("after %v: %d refused, term %d, fence %+v, leader %d, %v", m, g.refused,
					g.Term(), g.Fence(), g.Leader(), g.Err())
			}
		}
	}
	noErr(t, c.g[1].Commit(token, put("k", "w")))
	c.pump()
	if c.kv[3]["k"] != "w" {
		t.Error("the group does not go on")
	}
}
