package group

import (
	"bytes"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A preferred replica campaigns early only until it first hears of a leader. After a hand-over, the
// old leader hears of none for a moment, and would take leadership back.
func TestPreferredLetsGoWhatItHandsOver(t *testing.T) {
	c := newCluster(t)
	c.g[1].cfg.Preferred = true
	c.tick(LANTiming.HeartbeatTicks)
	c.want(1, "opened; ")
	last, err := c.disk[1].LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	c.g[1].Step(c.now, &raftpb.Message{Type: new(raftpb.MsgVote), From: proto.Uint64(2),
		To: proto.Uint64(1), Term: proto.Uint64(c.g[1].Term() + 1),
		LogTerm: proto.Uint64(c.g[1].Term()), Index: proto.Uint64(last), Context: transferContext})
	c.act(1, c.g[1].Ready())
	if c.g[1].Leader() != 0 || c.g[1].Leads() {
		t.Fatalf("it still knows a leader: %d", c.g[1].Leader())
	}
	for range LANTiming.ElectionTicks - 1 {
		c.now += LANTiming.Tick
		c.g[1].Tick(c.now)
		o := c.g[1].Ready()
		for _, m := range o.Send {
			if m.GetType() == raftpb.MsgPreVote || m.GetType() == raftpb.MsgVote {
				t.Fatalf("it campaigns against who is to take over: %v", m)
			}
		}
		c.act(1, o)
	}
}

// elect makes a replica campaign, and delivers messages until it asks for votes.
func (c *cluster) elect(id uint64) (requests []*raftpb.Message) {
	c.t.Helper()
	for c.g[id].Campaign(); c.g[id].HasReady(); {
		c.act(id, c.g[id].Ready())
		for _, m := range c.queue {
			if m.GetType() == raftpb.MsgVote {
				requests = append(requests, m)
				continue
			}
			to := m.GetTo()
			c.g[to].Step(c.now, m)
			for _, answer := range c.g[to].Ready().Send {
				c.g[id].Step(c.now, answer)
			}
		}
		c.queue = nil
	}
	if len(requests) != 2 {
		c.t.Fatalf("%d requests for votes", len(requests))
	}
	return requests
}

// TestCandidateGoesOn: a candidate that is asked to campaign while it waits for votes does not
// start another election.
func TestCandidateGoesOn(t *testing.T) {
	c := newCluster(t)
	c.g[1].cfg.Preferred = true
	requests := c.elect(1)
	for range 2 * LANTiming.HeartbeatTicks { // the votes are slow
		c.now += LANTiming.Tick
		c.g[1].Tick(c.now)
	}
	c.queue = requests
	c.pump()
	if c.g[1].Leader() != 1 {
		t.Fatalf("replica %d leads", c.g[1].Leader())
	}
}

// TestHeartbeatsLeaveTogether: whenever a group's replicas were started and elected, its heartbeats
// and requests leave with the node's even ticks. So those of all groups share a frame.
func TestHeartbeatsLeaveTogether(t *testing.T) {
	for before := range 4 {
		for late := range 3 {
			c := newCluster(t)
			for id := range c.g {
				c.ticks = before
				c.start(id, 1, true)
			}
			c.tick(late)
			c.g[1].Campaign()
			c.pump()
			c.tick(2)
			beats := 0
			for range 8 {
				c.now += LANTiming.Tick
				c.g[1].Tick(c.now)
				o := c.g[1].Ready()
				sent := len(o.Pings) > 0
				for _, m := range o.Send {
					sent = sent || m.GetType() == raftpb.MsgHeartbeat
				}
				even := (c.g[1].ticks+before)%LANTiming.HeartbeatTicks == 0
				if sent != even {
					t.Fatalf("started at tick %d, elected %d later: a heartbeat or request at tick %d of the node: %v",
						before, late, c.g[1].ticks+before, sent)
				}
				if sent {
					beats++
				}
				c.act(1, o)
				c.pump()
			}
			if beats != 4 {
				t.Fatalf("%d heartbeats in 8 ticks", beats)
			}
		}
	}
}

// An entry that this version cannot decode halts the replica before it. The entry must remain for a
// version that can.
func TestGroupDoesNotSkipWhatItDoesNotKnow(t *testing.T) {
	c := newCluster(t)
	c.g[1].Campaign()
	c.pump()
	before := c.g[1].Applied()
	if err := c.g[1].rn.Propose([]byte{99}); err != nil {
		t.Fatal(err)
	}
	c.pump()
	c.tick(5)
	for id, g := range c.g {
		if g.Err() == nil {
			t.Errorf("replica %d goes on", id)
		}
		if g.Applied() != before {
			t.Errorf("replica %d has applied up to %d; the entry at %d is not known", id,
				g.Applied(), before+1)
		}
	}
}

// FuzzParseWaiver: a waiver comes from another node, so any bytes may arrive.
func FuzzParseWaiver(f *testing.F) {
	f.Add((&waiver{leader: 1, term: 2, number: 3}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if w, ok := parseWaiver(b); ok && !bytes.Equal(w.append(nil), b) {
			t.Fatalf("%x became %x", b, w.append(nil))
		}
	})
}
