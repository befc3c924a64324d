package group

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// TestDepartedReplicaNamesACommittedEntry checks that a replica that applied its own removal tells
// a candidate about a committed entry. The candidate treats the entry as committed, unless it holds
// a different entry at that index or knows a leader.
func TestDepartedReplicaNamesACommittedEntry(t *testing.T) {
	c := led(t)
	token, _ := c.g[1].LeaseUntil()
	if err := c.g[1].Commit(token, put("k", "v")); err != nil {
		t.Fatal(err)
	}
	c.pump()
	last := c.g[1].Applied()
	c.g[1].conf = &raftpb.ConfState{Voters: []uint64{2, 3}}
	c.cut[1], c.cut[2], c.cut[3] = true, true, true
	// Replica 2 holds the log, but its newest process knows of no committed entry.
	term := c.g[1].Term()
	if err := c.disk[2].SetHardState(&raftpb.HardState{Term: &term, Vote: new(uint64(1)),
		Commit: new(uint64(1))}); err != nil {
		t.Fatal(err)
	}
	c.start(2, 1, true)
	pre := &raftpb.Message{Type: raftpb.MsgPreVote.Enum(), From: new(uint64(2)), To: new(uint64(1)),
		Term: new(term + 1), Index: &last, LogTerm: &term}
	c.g[1].Step(c.now, pre)
	told := slices.Clone(c.g[1].Ready().Pings)
	if len(told) != 1 || told[0] != (Ping{Kind: PingCommitted, From: 1, To: 2, Term: term,
		Number: last}) {
		t.Fatalf("told %+v, want entry %d of term %d", told, last, term)
	}
	wrong := told[0]
	wrong.Term--
	c.g[2].Ping(c.now, wrong)
	beyond := told[0]
	beyond.Number += 5
	c.g[2].Ping(c.now, beyond)
	c.pump()
	if c.g[2].Applied() != 1 {
		t.Fatalf("applied %d on the word of another log", c.g[2].Applied())
	}
	c.g[2].Ping(c.now, told[0])
	c.pump()
	if c.g[2].Applied() != last || c.kv[2]["k"] != "v" || c.g[2].Leader() != 0 {
		t.Fatalf("applied %d of %d, leader %d", c.g[2].Applied(), last, c.g[2].Leader())
	}
	// A current member names no entry.
	c.g[3].Step(c.now, pre)
	if len(c.g[3].Ready().Pings) != 0 {
		t.Fatal("a member that was asked for a vote named an entry")
	}
}

// interruptedSwap returns a group with voters 1, 2 and 3 and learner 4, whose leader 1 died while
// replacing 2 with 4. The change is committed, and replica 2 has applied it. Replica 4 has a longer
// log, does not know that the change is committed, and still follows 1. Replica 3 was away.
func interruptedSwap(t *testing.T) *cluster {
	c := emptyCluster(t)
	change, err := proto.Marshal(&raftpb.ConfChangeV2{Context: binary.AppendUvarint(nil, 1),
		Changes: []*raftpb.ConfChangeSingle{
			{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(uint64(4))},
			{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: new(uint64(2))}}})
	noErr(t, err)
	log := []*raftpb.Entry{{Index: new(uint64(2)), Term: new(uint64(2)),
		Type: raftpb.EntryConfChangeV2.Enum(), Data: change},
		{Index: new(uint64(3)), Term: new(uint64(2))},
		{Index: new(uint64(4)), Term: new(uint64(2))}}
	for i, has := range []struct {
		entries int
		commit  uint64
	}{{3, 2}, {1, 2}, {0, 1}, {3, 1}} {
		id := uint64(i + 1)
		disk := c.newDisk(id)
		noErr(t, disk.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)),
			ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}, Learners: []uint64{4}}}}))
		noErr(t, disk.Append(log[:has.entries]))
		noErr(t, disk.SetHardState(&raftpb.HardState{Term: new(uint64(2)), Commit: &has.commit}))
		c.start(id, 1, true)
	}
	c.g[4].Step(c.now, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)),
		To: new(uint64(4)), Term: new(uint64(2)), Commit: new(uint64(1))})
	c.cut[1] = true
	return c
}

// TestRefusedCandidateNamesACommittedEntry checks that a leader is elected when the live replicas
// form a majority both before and after the change.
func TestRefusedCandidateNamesACommittedEntry(t *testing.T) {
	for _, wrong := range leaderlessSwaps(t) {
		t.Error(wrong)
	}
}

func leaderlessSwaps(t *testing.T) []string {
	c := interruptedSwap(t)
	c.pump()
	if c.g[4].Leader() != 1 {
		t.Fatal("learner 4 does not follow 1")
	}
	for range 50 * LANTiming.ElectionTicks {
		c.tick(1)
		if c.g[4].Leads() {
			return nil
		}
	}
	return []string{fmt.Sprintf("after 50 election timeouts replicas 2, 3 and 4 follow %d, %d and %d",
		c.g[2].Leader(), c.g[3].Leader(), c.g[4].Leader())}
}

// TestSilentLeaderIsForgotten checks that even a learner, which never campaigns, forgets a silent
// leader.
func TestSilentLeaderIsForgotten(t *testing.T) {
	c := interruptedSwap(t)
	c.cut[2], c.cut[3] = true, true
	c.pump()
	c.tick(LANTiming.ElectionTicks - 1)
	if c.g[4].Leader() != 1 {
		t.Fatal("forgotten before an election timeout")
	}
	c.tick(1)
	if c.g[4].Leader() != 0 {
		t.Fatalf("learner 4 follows %d, which has been silent for an election timeout",
			c.g[4].Leader())
	}
}

// TestAnswerWaitsForAChangeToBeApplied checks that a replica aware of a committed configuration
// change answers no promise request until it has applied the change. The leader treats the answer
// as proof that the change will survive a power failure.
func TestAnswerWaitsForAChangeToBeApplied(t *testing.T) {
	c := led(t)
	c.pump()
	g, ask := c.g[2], uint64(1000)
	answers := func() (n int) {
		for _, p := range g.Ready().Pings {
			if p.Kind == PingPromise && p.Number == ask {
				n++
			}
		}
		return n
	}
	request := func() {
		ask++
		g.Ping(c.now, Ping{From: 1, To: 2, Term: g.Term(), Number: ask})
	}
	request()
	if answers() != 1 {
		t.Fatal("a request is not answered")
	}
	g.lastConf = g.applied + 1 // in the log
	request()
	if answers() != 1 {
		t.Fatal("a change that is neither stored nor known to be committed holds answers back")
	}
	g.commit = g.lastConf
	request()
	if answers() != 0 {
		t.Fatal("answered before the change was applied")
	}
	if g.HasReady() {
		t.Fatal("what waits asks for attention all the time")
	}
	g.applied = g.lastConf
	g.releaseAnswers()
	if answers() != 1 {
		t.Fatal("what waited is not answered once the change is applied")
	}
}

// appendTo2 appends entries with the given types to replica 2, after its applied index, as if sent
// by replica 1.
func appendTo2(c *cluster, term, commit uint64, types ...raftpb.EntryType) {
	g := c.g[2]
	logTerm, err := c.disk[2].Term(g.applied)
	noErr(c.t, err)
	m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)),
		Term: &term, LogTerm: &logTerm, Index: new(g.applied), Commit: &commit}
	for i, kind := range types {
		m.Entries = append(m.Entries,
			&raftpb.Entry{Type: &kind, Term: &term, Index: new(g.applied + 1 + uint64(i))})
	}
	g.Step(c.now, m)
}

// askPromiseOf2 reports whether replica 2 answers a promise request immediately.
func askPromiseOf2(c *cluster) bool {
	c.g[2].Ping(c.now, Ping{From: 1, To: 2, Term: c.g[2].Term(), Number: 1000})
	return len(c.g[2].Ready().Pings) > 0
}

func TestPromiseWaitsForAStoredChange(t *testing.T) {
	for _, wrong := range earlyPromises(t) {
		t.Error(wrong)
	}
}

func earlyPromises(t *testing.T) (wrong []string) {
	for _, second := range []bool{false, true} {
		c, change := led(t), raftpb.EntryConfChangeV2
		g := c.g[2]
		c.cut[2] = true
		appendTo2(c, g.Term(), g.applied, change)
		c.pump()
		if second {
			// The first change is committed but not applied, and the second is only in the log.
			g.commit, g.lastConf = g.applied+1, g.applied+2
		}
		if askPromiseOf2(c) {
			wrong = append(wrong, fmt.Sprint("promised before applying; second change: ", second))
		}
	}
	return wrong
}

// The new leader's log ends before the change's index, and can grow only under a lease.
func TestPromiseDoesNotWaitForAReplacedChange(t *testing.T) {
	c := led(t)
	g := c.g[2]
	c.cut[2] = true
	appendTo2(c, g.Term(), g.applied, raftpb.EntryNormal, raftpb.EntryConfChangeV2)
	c.pump()
	if askPromiseOf2(c) {
		t.Fatal("the change holds no promise back")
	}
	appendTo2(c, g.Term()+1, g.applied+1, raftpb.EntryNormal)
	c.pump()
	if !askPromiseOf2(c) {
		t.Fatal("a promise waits for a change that has left the log")
	}
}
