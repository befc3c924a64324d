package group

import (
	"crypto/rand"
	"fmt"
	"io"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
)

// servingCluster returns a cluster in which replica 1 owns the shard and the others know it.
func servingCluster(t *testing.T) *cluster {
	c := newCluster(t)
	c.g[1].Campaign()
	c.pump()
	return c
}

// feed sends replica 2 one entry in an append that commits all earlier ones, as a busy leader
// would.
func (c *cluster) feed(kind raftpb.EntryType) {
	g := c.g[2]
	c.cut[2] = true
	g.Step(c.now, &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)),
		To: new(uint64(2)), Term: new(g.term), LogTerm: new(g.term), Index: new(g.last),
		Commit:  new(g.last),
		Entries: []*raftpb.Entry{{Type: &kind, Term: new(g.term), Index: new(g.last + 1)}}})
	c.pump()
}

func TestFollowersApplyInBoundedGroups(t *testing.T) {
	c := servingCluster(t)
	g := c.g[2]
	tasks := 0
	for range 3*maxLateEntries + 10 {
		before := g.Applied()
		c.feed(raftpb.EntryNormal)
		if g.Applied() > before {
			tasks++
		}
	}
	if tasks != 3 {
		t.Errorf("%d tasks, want 3", tasks)
	}

	c.tick(1)
	if g.Applied() != g.last-1 {
		t.Errorf("applied %d after a tick without the leader, want %d", g.Applied(), g.last-1)
	}
}

func TestWhichAppendsCommitAtOnce(t *testing.T) {
	for name, change := range map[string]func(*Group, *raftpb.Message){
		"a new owner":     func(_ *Group, m *raftpb.Message) { *m.Term++ },
		"catching up":     func(_ *Group, m *raftpb.Message) { *m.Commit++ },
		"the ring":        func(g *Group, _ *raftpb.Message) { g.cfg.Group = ring.SystemGroup },
		"a stored change": func(g *Group, _ *raftpb.Message) { g.lastConf = g.commit + 1 },
		"a large entry": func(_ *Group, m *raftpb.Message) {
			m.Entries[0].Data = make([]byte, maxLateEntrySize+1)
		},
	} {
		g := servingCluster(t).g[2]
		m := &raftpb.Message{Term: new(g.term), Index: new(g.last), Commit: new(g.last),
			Entries: []*raftpb.Entry{{}}}
		if !g.mayCommitLater(m) {
			t.Fatal("an ordinary append commits at once")
		}

		change(g, m)
		if g.mayCommitLater(m) {
			t.Errorf("%s: the commit index waits", name)
		}
	}
}

// lateChanges reports the configuration changes that a follower stored without their commit index.
func lateChanges(t *testing.T) (wrong []string) {
	for _, kind := range []raftpb.EntryType{raftpb.EntryConfChange, raftpb.EntryConfChangeV2} {
		c := servingCluster(t)
		c.feed(raftpb.EntryNormal)
		c.feed(kind)

		hs, _, err := c.disk[2].InitialState()
		noErr(t, err)
		if want := c.g[2].last - 1; hs.GetCommit() != want {
			wrong = append(wrong, fmt.Sprintf("%v: commit %d, want %d", kind, hs.GetCommit(), want))
		}
	}
	return wrong
}

func TestChangesKeepTheirCommitIndex(t *testing.T) {
	if wrong := lateChanges(t); wrong != nil {
		t.Error(wrong)
	}
}

func TestLateCommitDelaysNoElection(t *testing.T) {
	defer func(r io.Reader) { rand.Reader = r }(rand.Reader)
	rand.Reader = patience{}

	ticksAfter := func(appends int) int {
		c := servingCluster(t)
		for range appends {
			c.feed(raftpb.EntryNormal)
		}
		for ticks := range 100 {
			if c.g[2].rn.BasicStatus().RaftState != raft.StateFollower {
				return ticks
			}
			c.tick(1)
		}
		t.Fatal("the follower does not campaign")
		return 0
	}
	if got, want := ticksAfter(5), ticksAfter(1); got != want {
		t.Errorf("it campaigns after %d ticks, and after %d without a late commit", got, want)
	}
}
