package group

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// awaitOwner ticks until some replica holds a token, and returns the number of ticks. Each fsync
// takes syncTicks and covers the writes made before it started.
func (c *cluster) awaitOwner(syncTicks, most int) int {
	c.t.Helper()
	syncing := map[uint64][]*raftpb.Message{}
	for id := range c.g {
		c.stuck[id] = nil
	}
	for i := range most {
		for _, id := range c.ids() {
			if token, _ := c.g[id].LeaseUntil(); token != 0 {
				return i
			}
			if i%syncTicks == 0 {
				for _, m := range syncing[id] {
					c.store(id, m)
				}
				syncing[id], c.stuck[id] = c.stuck[id], nil
			}
		}
		c.tick(1)
	}
	c.t.Fatalf("with fsyncs of %d ticks, nobody is elected in %d ticks", syncTicks, most)
	return 0
}

func TestMajorityWithSlowDisksElects(t *testing.T) {
	for _, syncTicks := range []int{4, 6, 10, 20, 38} {
		c := led(t)
		delete(c.g, 1)
		c.awaitOwner(syncTicks, 10_000) // leaves room for many split votes

		// The next election is as fast as the disks allow.
		for _, id := range c.ids() {
			if c.g[id].Leader() == 0 || c.g[id].backoff.terms != 0 {
				t.Errorf("replica %d knows leader %d, and backs off: %+v", id, c.g[id].Leader(),
					c.g[id].backoff)
			}
		}
	}
}

// No term starts without a majority, so a long partition does not delay the following election.
func TestPartitionDoesNotSlowElections(t *testing.T) {
	c := led(t)
	delete(c.g, 1)
	c.cut[2] = true
	c.tick(1000)
	for _, id := range c.ids() {
		if n := c.g[id].backoff.terms; n != 0 {
			t.Errorf("replica %d counts %d terms without a leader", id, n)
		}
	}
}

// A voter whose disk hangs can never vote. If its pre-votes kept starting new terms, the other
// voter would back off, and be slow to campaign when a majority returned.
func TestHungDiskDoesNotSlowElections(t *testing.T) {
	for wait := 600; wait < 1000; wait += 50 {
		c := led(t)
		c.stuck[3] = nil
		token, _ := c.g[1].LeaseUntil()
		noErr(t, c.g[1].Commit(token, put("k", "v"))) // now 3 cannot win
		c.pump()
		delete(c.g, 1)
		c.g[3].SetStalled(true)
		c.tick(wait)

		delete(c.stuck, 3)
		c.start(3, 1, false)
		if n := c.awaitOwner(1, 10_000); n > 8*LANTiming.ElectionTicks {
			t.Fatalf("the election takes %d ticks after the restart", n)
		}
	}
}

// Split votes are bad luck, not a sign of slow disks. With many shards, some failover will see
// several.
func TestSplitVotesDoNotSlowElections(t *testing.T) {
	c := led(t)
	delete(c.g, 1)
	c.cut[2] = true
	c.tick(4 * LANTiming.ElectionTicks) // let the promises expire
	c.cut[2] = false
	term := c.g[2].Term()
	for range 5 {
		for _, g := range c.g { // as if both timeouts expired in the same tick
			noErr(t, g.rn.Campaign())
		}
		c.pump()
	}
	for id, g := range c.g {
		if g.Term() < term+5 || g.Leader() != 0 || g.backoff.skips(1) {
			t.Errorf("replica %d went from term %d to %d, knows leader %d, and has %+v", id, term,
				g.Term(), g.Leader(), g.backoff)
		}
	}
}
