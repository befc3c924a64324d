package ring

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func (c *toy) admit(id NodeID) {
	r, err := c.ring.Admit(Member{ID: id, Addr: "new:1"})
	if err != nil {
		c.t.Fatal(err)
	}
	c.alive[id] = true
	c.accept(r, "admit")
}

// checkWithout fails the test if any group needs the given nodes for its majority.
func (c *toy) checkWithout(nodes []NodeID) {
	for _, id := range nodes {
		c.alive[id] = false
		defer func() { c.alive[id] = true }()
	}
	for i, g := range c.groups {
		if !c.quorum(g) {
			c.t.Fatalf("%s needs a new node: its voters are %v", GroupID(i), g.voters)
		}
	}
}

// Until a dead member is forgotten, deleting all the new nodes must be safe at any time. The dead
// member must still be replaced eventually.
func TestNoMajorityDependsOnWaitingMembers(t *testing.T) {
	slowtest.Only(t)
	for seed := range uint64(24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newToy(t, seed, 3+int(seed%3), 16, 3)
			c.settle(seed)
			c.lags = seed%2 == 0
			c.alive[1] = false
			c.gone[1] = true
			added := []NodeID{7, 8, 9, 10}[:1+seed/3%4]
			for _, id := range added {
				c.admit(id)
			}
			if seed >= 12 {
				c.zones = Zones{}
				for _, m := range c.ring.members {
					c.zones[m.ID] = fmt.Sprint("zone-", int(m.ID%3))
				}
			}

			for round := range 2000 {
				if _, isMember := c.ring.Member(1); !isMember {
					c.settle(seed)
					return
				}

				c.now += time.Second
				for i := range c.groups {
					c.work(i)
				}
				c.checkWithout(added)

				f := c.facts()
				if round%5 == 0 { // as after an admission
					f.unconfirmed = []NodeID{2, 3}
				}
				if r, err := c.ring.Lose(1, f); round > 100 && err == nil && r != c.ring {
					c.accept(r, "lose")
				} else if r, _, err := c.plan.Next(c.ring, f); err != nil {
					t.Fatal(err)
				} else if r != nil {
					c.accept(r, "next")
				}
			}
			t.Fatal("the dead member is never replaced")
		})
	}
}

// newReportedSequencer returns a sequencer to which the given nodes have just reported.
func newReportedSequencer(c *toy, nodes ...NodeID) *Sequencer {
	q := NewSequencer(SequencerConfig{Alive: 3 * time.Second, ReplaceAfter: time.Minute})
	q.Committed(0, c.ring)
	c.reportTo(q, nodes...)
	return q
}

func (c *toy) reportTo(q *Sequencer, nodes ...NodeID) {
	for _, id := range nodes {
		m, _ := c.ring.Member(id)
		if _, err := q.Hear(c.now, &Report{Member: m, Epoch: c.ring.epoch}); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestMembersMustReportAfterAnAdmission(t *testing.T) {
	c := newToy(t, 1, 3, 8, 3)
	q := newReportedSequencer(c, 1, 2, 3)
	c.admit(4)
	q.Committed(0, c.ring)

	c.reportTo(q, 2, 3, 4)
	if !c.ring.waitingMembers(q.Facts(0))[4] {
		t.Error("the new member does not wait, although node 1 may have been deleted")
	}
	c.reportTo(q, 1)
	if c.ring.waitingMembers(q.Facts(0))[4] {
		t.Error("the new member waits, although all have reported")
	}
}

func TestDeadJoinerIsGivenUpInASmallCluster(t *testing.T) {
	c := newToy(t, 1, 3, 8, 3)
	c.admit(4)
	c.now = time.Hour
	q := newReportedSequencer(c, 2, 3)
	if _, _, lost, err := q.Next(c.now); lost != 4 || err != nil {
		t.Errorf("node %s is given up, want node 4: %v", lost, err)
	}
}

func TestDeadJoinerWithVotesBlocksOnlyAFullRing(t *testing.T) {
	for shards, want := range map[int]bool{3: true, 4: false} {
		r := newToy(t, 1, 3, shards, 3).ring
		if got := r.blocksJoins(Member{ID: 1, State: Joining}); got != want {
			t.Errorf("%d shards: got %v, want %v", shards, got, want)
		}
	}
}
