package group

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func heartbeatFrom(from, to, term uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: &from, To: &to, Term: &term}
}

// entryFrom returns an append with a single entry at index 2, just after a new cluster's snapshot.
func entryFrom(from, to, term uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: &from, To: &to, Term: &term,
		Index: new(uint64(1)), LogTerm: new(uint64(1)),
		Entries: []*raftpb.Entry{{Index: new(uint64(2)), Term: &term}}}
}

// An owner hears from its successor, and then receives another input before Ready.
func TestReplacedLeaderOnlyAnswersItsSuccessor(t *testing.T) {
	round := Round{Token: 1, Number: 1}
	for name, input := range map[string]func(*Group, shard.Token){
		"confirm":   func(g *Group, token shard.Token) { g.Confirm(token, 2) },
		"commit":    func(g *Group, token shard.Token) { _ = g.Commit(token, put("k", "v")) },
		"transfer":  func(g *Group, _ shard.Token) { g.TransferLeader(3) },
		"hand over": func(g *Group, _ shard.Token) { g.HandOver(3) },
		"decline":   func(g *Group, _ shard.Token) { g.Decline() },
		"lift":      func(g *Group, _ shard.Token) { g.Lift(g.now, round) },
		"change": func(g *Group, _ shard.Token) {
			g.SetTarget(Target{Epoch: 2, Voters: []ring.ReplicaID{1, 2, 3, 4}})
			g.ChangeConf()
		},
		"tick": func(g *Group, _ shard.Token) {
			for range LANTiming.HeartbeatTicks {
				g.Tick(g.now)
			}
		},
		"stall": func(g *Group, _ shard.Token) {
			g.SetStalled(true)
			for range 3 * LANTiming.ElectionTicks {
				g.Tick(g.now)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := led(t).g[1]
			token, last := g.lead.token, g.last
			g.Mark(g.now, round)
			g.Confirm(token, 1)
			g.Ready() // its messages are lost, so ticks repeat the round
			g.Step(g.now, heartbeatFrom(2, 1, g.Term()+1))
			input(g, token)
			out := g.Ready()
			if len(out.Send) != 1 || out.Send[0].GetType() != raftpb.MsgHeartbeatResp ||
				len(out.Pings) > 0 {
				t.Errorf("it sends %v and %v, want only its answer", out.Send, out.Pings)
			}
			if len(out.Lost) != 1 || out.Lost[0].Reason == HandedOver || len(out.Events) > 0 {
				t.Errorf("the owner hears %v and %v, want only the loss", out.Lost, out.Events)
			}
			if g.last != last || g.MarkState(round) != MarkVoid {
				t.Errorf("%d new entries, and the mark is %v", g.last-last, g.MarkState(round))
			}
		})
	}
}

func TestFollowerForwardsNoTransfer(t *testing.T) {
	g := led(t).g[2]
	g.TransferLeader(3)
	if sent := g.Ready().Send; len(sent) > 0 {
		t.Errorf("it sends %v", sent)
	}
}

func TestTickKeepsALeaderThatWasJustHeard(t *testing.T) {
	check := func(t *testing.T, g *Group, ticks int) {
		for range ticks - 1 {
			g.Tick(g.now)
		}
		g.Step(g.now, heartbeatFrom(2, 3, g.Term()+1))
		g.Tick(g.now)
		g.Ready()
		if g.Leader() != 2 {
			t.Errorf("the leader is %d, want 2", g.Leader())
		}
	}
	t.Run("the last one is silent", func(t *testing.T) {
		check(t, led(t).g[3], LANTiming.ElectionTicks)
	})
	t.Run("the ring prefers this replica", func(t *testing.T) {
		g := newCluster(t).g[3]
		g.cfg.Preferred = true
		check(t, g, LANTiming.HeartbeatTicks)
	})
}

// Storage contains the entry that a ping names as committed, but Raft has already overwritten it.
func TestPingCommitsNoOtherEntry(t *testing.T) {
	for _, ready := range []bool{false, true} {
		c := newCluster(t)
		g := c.g[3]
		c.cut[3] = true
		g.Step(c.now, entryFrom(1, 3, 2))
		c.pump()
		c.stuck[3] = nil
		g.Step(c.now, entryFrom(2, 3, 3))
		if ready {
			c.pump()
		}
		g.Campaign() // it forgets its leader
		g.Ping(c.now, Ping{Kind: PingCommitted, From: 1, To: 3, Term: 2, Number: 2})
		c.pump()
		if g.commit != 1 {
			t.Errorf("after Ready %v: the entry of term 3 is committed for that of term 2", ready)
		}
		for _, m := range c.stuck[3] {
			c.store(3, m)
		}
		g.Ping(c.now, Ping{Kind: PingCommitted, From: 2, To: 3, Term: 3, Number: 2})
		c.pump()
		if g.commit != 2 {
			t.Errorf("after Ready %v: the stored entry is not committed", ready)
		}
	}
}

func TestSnapshotAndAppendMayShareAReady(t *testing.T) {
	c := newCluster(t)
	c.cut[3] = true
	g := c.g[3]
	snap, app, beat := heartbeatFrom(1, 3, 2), entryFrom(1, 3, 2), heartbeatFrom(1, 3, 2)
	snap.Type = raftpb.MsgSnap.Enum()
	snap.Snapshot = &raftpb.Snapshot{Data: SnapshotData(shard.Fence{}, nil),
		Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(10)), Term: snap.Term,
			ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}}}
	app.Index, app.LogTerm, app.Entries[0].Index = new(uint64(10)), app.Term, new(uint64(11))
	beat.Commit = new(uint64(11))
	g.Step(c.now, snap)
	g.Step(c.now, app)
	c.pump()
	g.Step(c.now, beat)
	c.pump()
	if n, why := g.Refused(); n > 0 || g.Applied() != 11 {
		t.Errorf("applied up to %d of 11; %d messages refused: %s", g.Applied(), n, why)
	}
}
