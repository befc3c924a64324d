package group

import (
	"bytes"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A preferred replica campaigns early only until it first hears of a leader. Otherwise, being
// briefly without a leader after a handover, it would take leadership back.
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

// elect makes a replica campaign, and delivers messages until it requests votes.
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

// TestCandidateGoesOn checks that a candidate waiting for votes does not start another election
// when asked to campaign.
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

// TestHeartbeatsLeaveTogether checks that a group sends its heartbeats and promise requests on the
// node's even ticks, no matter when it was started or elected, so that all groups share a frame.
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

// A replica halts just before an entry that it cannot decode, leaving the entry for a version that
// can.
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

// FuzzParseWaiver parses arbitrary bytes, since waivers come from other nodes.
func FuzzParseWaiver(f *testing.F) {
	f.Add((&waiver{leader: 1, term: 2, number: 3}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if w, ok := parseWaiver(b); ok && !bytes.Equal(w.append(nil), b) {
			t.Fatalf("%x became %x", b, w.append(nil))
		}
	})
}
