package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/ring"
)

// startSick returns a group led by replica 1, in which the given replicas have just fallen sick.
func startSick(t *testing.T, sick ...ring.ReplicaID) *cluster {
	c := newCluster(t)
	c.g[1].Campaign()
	c.tick(4)
	c.want(1, "opened; ")
	for _, g := range c.g {
		g.SetSickness(func(r ring.ReplicaID) bool { return slices.Contains(sick, r) })
	}
	return c
}

// tickLate runs n ticks, during which the one-way delay on replica 1's links grows to delay ticks.
// Replica 1 writes whenever it holds a token.
func (c *cluster) tickLate(n, delay int) {
	due := map[int][]func(){}
	for i := range n {
		for _, l := range []link{{1, 2}, {1, 3}, {2, 1}, {3, 1}} {
			at := i + min(i/2, delay-1)
			due[at], c.slow[l] = append(due[at], c.slow[l]...), nil
		}
		for _, arrive := range due[i] {
			arrive()
		}
		if token, _ := c.g[1].LeaseUntil(); token != 0 {
			noErr(c.t, c.g[1].Commit(token, put("k", "v")))
		}
		c.tick(1)
	}
}

func (c *cluster) isServing(id uint64) bool {
	_, until := c.g[id].LeaseUntil()
	return c.now < until
}

func checkRetreats(t *testing.T) (wrong []string) {
	for _, delay := range []int{4, 5, 8, 12} {
		c := startSick(t, 1)
		c.tickLate(60, delay)
		if !c.isServing(2) && !c.isServing(3) {
			wrong = append(wrong, fmt.Sprintf("nobody serves with a delay of %d ticks", delay))
		}
	}
	return wrong
}

func TestSickLeaderWithoutALeaseStepsAside(t *testing.T) {
	for _, wrong := range checkRetreats(t) {
		t.Error(wrong)
	}
}

func TestSickLeaderWithALeaseGetsTimeToHandOver(t *testing.T) {
	c := startSick(t, 1)
	for range 3 {
		c.g[1].ExtendGrace()
		c.tick((sickGrace - 1) * LANTiming.ElectionTicks)
	}
	c.want(1, "")
	c.tick(2 * LANTiming.ElectionTicks)
	if !c.isServing(2) && !c.isServing(3) {
		t.Error("no other replica serves after the grace")
	}
}

func TestSickLeaderStaysWithoutAWellMajority(t *testing.T) {
	dead, stopping := startSick(t, 1), startSick(t, 1)
	dead.cut[2] = true
	stopping.g[2].Decline()
	for _, c := range []*cluster{dead, stopping, startSick(t, 1, 2)} {
		c.tick(2 * sickGrace * LANTiming.ElectionTicks)
		c.want(1, "")
	}
}

func TestUnfitLeaderGivesWayToAnyFitterVoter(t *testing.T) {
	for winner, ranks := range map[uint64][]int{1: {0, 1, 0, 1}, 3: {0, 2, 0, 1}} {
		c := startSick(t, 1, 3)
		c.cut[2] = true
		c.g[1].SetUnfitness(func(r ring.ReplicaID) int { return ranks[r] })
		c.tick(2 * sickGrace * LANTiming.ElectionTicks)
		if !c.isServing(winner) {
			t.Errorf("with the ranks %v, replica %d does not serve", ranks[1:], winner)
		}
	}
}

func TestSickLeaderDoesNotWaitForABacklogThatItAbandons(t *testing.T) {
	c := startSick(t, 1)
	c.tick((sickGrace - 1) * LANTiming.ElectionTicks)
	c.narrow = true
	token, _ := c.g[1].LeaseUntil()
	noErr(t, c.g[1].Commit(token, put("k", "v")))
	for range (sickAttempt + 1) * LANTiming.ElectionTicks {
		c.g[1].AbandonLog()
		c.tick(1)
		if c.isServing(1) && (c.isServing(2) || c.isServing(3)) {
			t.Fatal("two replicas serve")
		}
	}
	if !c.isServing(2) && !c.isServing(3) {
		t.Error("no other replica serves")
	}
}

func TestSickLeaderServesAgainIfNobodyTakesOver(t *testing.T) {
	c := startSick(t, 1)
	c.stuck[2], c.stuck[3] = nil, nil // they never receive the whole log
	token, _ := c.g[1].LeaseUntil()
	noErr(t, c.g[1].Commit(token, put("k", "v")))
	c.tick((sickGrace + sickAttempt + 2) * LANTiming.ElectionTicks)
	c.want(1, "lost; ")
	for _, m := range c.stuck[2] {
		c.store(2, m)
	}
	delete(c.stuck, 2)
	c.tick(4)
	if !c.isServing(1) {
		t.Error("it does not serve")
	}
}

func checkSickElections(t *testing.T) (wrong []string) {
	for winner, isBehind := range map[uint64]bool{3: false, 2: true} {
		c := startSick(t, 2)
		c.cut[3] = isBehind
		token, _ := c.g[1].LeaseUntil()
		noErr(t, c.g[1].Commit(token, put("k", "v")))
		c.tick(1)
		c.cut[1], c.cut[3] = true, false
		c.tick(3 * sickDeference * LANTiming.ElectionTicks)
		if !c.isServing(winner) {
			wrong = append(wrong, fmt.Sprintf("replica %d does not serve", winner))
		}
	}
	return wrong
}

func TestSickReplicaIsElectedOnlyIfNoOtherCanBe(t *testing.T) {
	for _, wrong := range checkSickElections(t) {
		t.Error(wrong)
	}
}

func TestSickVoterCountsButIsNotPreferred(t *testing.T) {
	f, _ := startSick(t, 2).g[1].Facts()
	if !slices.Equal(f.Filled, []ring.ReplicaID{1, 3}) || f.Spare != 1 {
		t.Errorf("facts: %+v", f)
	}
}
