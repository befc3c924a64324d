package group

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// led returns a three-replica cluster in which replica 1 leads and holds a lease.
func led(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t)
	c.g[1].Campaign()
	c.pump()
	c.want(1, "opened; ")
	if _, until := c.g[1].LeaseUntil(); until != c.now+LANTiming.Lease() {
		t.Fatalf("lease until %v at %v, want %v more", until, c.now, LANTiming.Lease())
	}
	return c
}

func (c *cluster) lease(id uint64) time.Duration {
	_, until := c.g[id].LeaseUntil()
	return until
}

// grants reports whether a replica grants the given vote request.
func (c *cluster) grants(id, from, term uint64, pre bool, context []byte) bool {
	c.t.Helper()
	st := c.g[id].rn.BasicStatus()
	m := &raftpb.Message{Type: raftpb.MsgVote.Enum(), From: &from, To: &id, Term: &term,
		Index: new(st.HardState.GetCommit() + 100), LogTerm: new(term), Context: context}
	if pre {
		m.Type = raftpb.MsgPreVote.Enum()
	}
	c.g[id].Step(c.now, m)
	return c.granted(id, from)
}

func (c *cluster) granted(id, to uint64) bool {
	yes := false
	look := func(m *raftpb.Message) {
		if ty := m.GetType(); (ty == raftpb.MsgVoteResp || ty == raftpb.MsgPreVoteResp) &&
			m.GetTo() == to && !m.GetReject() {
			yes = true
		}
	}
	for c.g[id].HasReady() {
		o := c.g[id].Ready()
		for _, m := range o.Send {
			look(m)
		}
		for _, m := range o.Append {
			c.g[id].AppendDone(c.now, m, look)
		}
	}
	return yes
}

// TestPromiseForbidsVotesInLaterTerms checks that a replica that promised in term t, and then
// learned of term t+1, votes in t+1 only after the promise expires. The same applies to a promise
// made by an earlier process.
func TestPromiseForbidsVotesInLaterTerms(t *testing.T) {
	for _, wrong := range votesInPresentTerm(t) {
		t.Error(wrong)
	}
}

func votesInPresentTerm(t *testing.T) (wrong []string) {
	for _, restarted := range []bool{false, true} {
		c := led(t)
		term := c.g[1].Term()
		c.cut[1] = true
		// This answers a pre-vote request that it sent before promising.
		c.g[2].Step(c.now, &raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), From: new(uint64(3)),
			To: new(uint64(2)), Term: new(term + 1), Reject: new(true)})
		c.granted(2, 3)
		if restarted {
			if err := c.disk[2].SetHardState(&raftpb.HardState{Term: new(term + 1),
				Commit: new(c.g[2].Applied())}); err != nil {
				t.Fatal(err)
			}
			c.start(2, c.g[2].Applied(), false)
		}
		if got := c.g[2].rn.BasicStatus().HardState.GetTerm(); got != term+1 || !c.g[2].promised() {
			t.Fatalf("the replica is in term %d, promised: %v", got, c.g[2].promised())
		}
		if c.grants(2, 3, term+1, false, nil) {
			wrong = append(wrong, fmt.Sprintf("a vote in spite of a promise; restarted: %v",
				restarted))
			continue
		}
		for c.g[2].promised() {
			c.now += LANTiming.Tick
			c.g[2].Tick(c.now)
		}
		if !c.granted(2, 3) {
			t.Errorf("the promise is over, and there is no vote; restarted: %v", restarted)
		}
	}
	return wrong
}

// TestLateCallToCampaign checks that a MsgTimeoutNow from an abandoned transfer does not cancel
// promises made since.
func TestLateCallToCampaign(t *testing.T) {
	c := led(t)
	w := waiver{1, c.g[1].Term(), c.g[1].lead.asked}
	c.tick(LANTiming.HeartbeatTicks)
	call := func(w waiver) *raftpb.Message {
		return &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: new(uint64(1)),
			To: new(uint64(2)), Term: new(c.g[1].Term()), Context: w.append(nil)}
	}
	votes := append(append([]byte{}, transferContext...), w.append(nil)...)
	if c.grants(3, 2, c.g[1].Term()+1, false, votes) {
		t.Fatal("a late vote was granted")
	}
	c.g[2].Step(c.now, call(w))
	c.pump()
	if c.g[2].Leader() != 1 || c.g[2].Term() != w.term {
		t.Fatal("a late call to campaign was followed")
	}
	if w = (waiver{3, c.g[1].Term(), 1000}); c.grants(3, 2, c.g[1].Term()+1, false,
		append(append([]byte{}, transferContext...), w.append(nil)...)) {
		t.Fatal("a waiver of another leader lifted the promise")
	}
	w = waiver{1, c.g[1].Term(), c.g[1].lead.asked}
	if !c.grants(3, 2, c.g[1].Term()+1, false, append(append([]byte{}, transferContext...),
		w.append(nil)...)) {
		t.Fatal("the waiver of all that was promised lifted nothing")
	}
}

// TestQuietAfterRestart checks that a new process, not knowing what its predecessor promised, does
// not vote, campaign or promise for the duration of one promise.
func TestQuietAfterRestart(t *testing.T) {
	c := led(t)
	c.cut[1] = true
	applied := c.g[2].Applied()
	c.start(2, applied, false)
	c.g[2].Campaign()
	if c.g[2].HasReady() {
		t.Fatal("a campaign in the quiet time")
	}
	c.g[2].Ping(c.now, Ping{From: 1, To: 2, Term: c.g[1].Term(), Number: 50})
	if c.g[2].HasReady() {
		t.Fatal("a promise in the quiet time")
	}
	waived := waiver{1, c.g[1].Term(), 100}
	for _, context := range [][]byte{nil, transferContext,
		waived.append(append([]byte{}, transferContext...))} {
		if c.grants(2, 3, c.g[1].Term()+1, false, context) {
			t.Fatalf("a vote in the quiet time, with context %q", context)
		}
	}
	for c.g[2].promised() {
		c.now += LANTiming.Tick
		c.g[2].Tick(c.now)
	}
	if c.now != LANTiming.Promise {
		t.Fatalf("quiet for %v", c.now)
	}
	if !c.granted(2, 3) {
		t.Fatal("no vote after the quiet time")
	}
}

// TestOnlyFollowersPromise checks that a replica makes no promise if it is about to become a
// candidate, is in another term, or follows another leader.
func TestOnlyFollowersPromise(t *testing.T) {
	for _, wrong := range promisesOfOthers(t) {
		t.Error(wrong)
	}
}

func promisesOfOthers(t *testing.T) (wrong []string) {
	c := led(t)
	term := c.g[1].Term()
	c.cut[1], c.cut[3] = true, true
	for c.g[2].rn.BasicStatus().RaftState != raft.StatePreCandidate {
		c.tick(1)
	}
	c.pings = nil
	for _, p := range []Ping{{From: 1, To: 2, Term: term, Number: 99},
		{From: 1, To: 3, Term: term + 1, Number: 99}, {From: 2, To: 3, Term: term, Number: 99}} {
		g := c.g[uint64(p.To)]
		g.Ping(c.now, p)
		if len(g.pings) > 0 {
			wrong = append(wrong,
				fmt.Sprintf("%+v was answered by a replica in state %v of term %d that follows %d",
					p, g.rn.BasicStatus().RaftState, g.Term(), g.Leader()))
		}
	}
	return wrong
}

// TestLeaseFollowsTheConfiguration checks that a joint configuration needs promises from both
// halves, that a non-voter holds no lease, and that a sole voter needs no promises.
func TestLeaseFollowsTheConfiguration(t *testing.T) {
	for _, wrong := range leasesOfConfigurations(t) {
		t.Error(wrong)
	}
}

func leasesOfConfigurations(t *testing.T) (wrong []string) {
	c := led(t)
	g := c.g[1]
	conf := func(voters, outgoing []uint64) time.Duration {
		g.conf = &raftpb.ConfState{Voters: voters, VotersOutgoing: outgoing}
		return c.lease(1)
	}
	for _, w := range []struct {
		voters, outgoing []uint64
		valid            bool
	}{
		{[]uint64{1, 2, 3}, nil, true},
		{[]uint64{1, 4, 5}, nil, false},
		{[]uint64{1, 2, 4}, nil, true},
		{[]uint64{1, 2, 3}, []uint64{1, 4, 5}, false},
		{[]uint64{1, 4, 5}, []uint64{1, 2, 3}, false},
		{[]uint64{1, 2, 4}, []uint64{1, 2, 3}, true},
		{[]uint64{2, 3}, nil, false},
		{[]uint64{2, 3}, []uint64{1, 2, 3}, true},
		{[]uint64{1}, nil, true},
	} {
		if until := conf(w.voters, w.outgoing); until > c.now != w.valid {
			wrong = append(wrong, fmt.Sprintf("voters %v, outgoing %v: lease until %v", w.voters,
				w.outgoing, until))
		}
	}
	return wrong
}

// Replica 1 is paused, and 2 takes over with 3's vote. Then 3 loses the end of its log, including
// that term, and 1 resumes.
func TestRegressedReplicaRevivesNoDeposedLeader(t *testing.T) {
	c := led(t)
	c.tick(2)
	paused := c.g[1]
	delete(c.g, 1)
	older := raft.NewMemoryStorage()
	state, _, _ := c.disk[3].InitialState()
	first, _ := c.disk[3].MemoryStorage.Snapshot()
	entries, err := c.disk[3].Entries(2, c.g[3].last+1, math.MaxUint64)
	noErr(t, errors.Join(err, older.ApplySnapshot(first), older.Append(entries),
		older.SetHardState(proto.CloneOf(state))))

	c.cut[2] = true
	c.tick(20)
	c.cut[2] = false
	c.g[2].Campaign()
	c.pump()
	c.want(2, "opened; ")

	c.disk[3].MemoryStorage, c.cut[2], c.lame[3] = older, true, true
	c.start(3, 1, false)
	c.tick(10)
	c.g[1] = paused
	c.tick(4)
	token, until := paused.LeaseUntil()
	_ = paused.Commit(token, put("k", "v"))
	c.pump()
	if until > c.now || c.kv[1]["k"] != "" {
		t.Errorf("the deposed leader has a lease for %v, and has committed %v", until-c.now, c.kv[1])
	}
}

// TestRefusedHandOver checks that a node that starts stopping while a shard is being handed to it
// refuses the shard, and that the old owner immediately serves it again.
func TestRefusedHandOver(t *testing.T) {
	for name, refuse := range map[string]func(*Group){
		"stops":       (*Group).Decline,
		"disk stalls": func(g *Group) { g.SetStalled(true) },
		"is promised": func(g *Group) { g.promise.quiet = math.MaxInt64 },
	} {
		t.Run(name, func(t *testing.T) {
			c := led(t)
			c.tick(LANTiming.HeartbeatTicks)
			if !c.g[1].HandOver(2) {
				t.Fatal("no hand-over")
			}
			refuse(c.g[2])
			c.pump()
			c.want(1, "lost; opened; ")
			if c.lease(1) <= c.now {
				t.Error("the owner has no lease")
			}
			if got := c.g[1].Filled(); len(got) != 1 || got[0] != 3 {
				t.Errorf("%v could lead; want 3 alone", got)
			}
		})
	}
}

// A transfer may end before its call to campaign is sent. That call's waiver must not cover the
// promises backing the leader's next lease.
func TestWaiverCoversOnlyTheLeaseGivenUp(t *testing.T) {
	c := led(t)
	g := c.g[1]
	givenUp := g.lead.asked
	g.TransferLeader(2)
	g.Ping(c.now, Ping{Kind: PingDecline, From: 2, To: 1, Term: g.Term(), Number: givenUp})
	if g.lead.asked == givenUp {
		t.Fatal("the leader asks for no new promises")
	}
	for _, m := range g.Ready().Send {
		if m.GetType() == raftpb.MsgTimeoutNow {
			if w, _ := parseWaiver(m.GetContext()); w.number != givenUp {
				t.Errorf("the waiver covers request %d, want %d", w.number, givenUp)
			}
			return
		}
	}
	t.Fatal("no call to campaign")
}
