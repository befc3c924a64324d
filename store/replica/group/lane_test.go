package group

import (
	"testing"

	"github.com/ringfence/ringfence/ring"
)

func TestPromiseThatOvertakesAChangeDoesNotProveIt(t *testing.T) {
	for _, wrong := range overtakenChanges(t) {
		t.Error(wrong)
	}
}

// overtakenChanges makes replica 3 answer a promise request before receiving a configuration
// change.
func overtakenChanges(t *testing.T) (wrong []string) {
	c, path := led(t), link{1, 3}
	leader := c.g[1]
	c.slow[path] = nil
	leader.SetTarget(Target{Epoch: 1, Voters: []ring.ReplicaID{1, 2, 3},
		Learners: []ring.ReplicaID{4}})
	c.tick(4)
	change := leader.lead.confIndex
	if change == 0 {
		t.Fatal("the leader has applied no change")
	}
	c.g[3].Ping(c.now, Ping{From: 1, To: 3, Term: leader.Term(), Number: leader.lead.asked})
	c.pump()
	for _, arrive := range c.slow[path] {
		arrive()
		c.pump()
		if leader.knowsConf(3) && c.g[3].Applied() < change {
			wrong = append(wrong, "the leader relies on a change that replica 3 has not applied")
		}
	}
	delete(c.slow, path)
	c.tick(2)
	if !leader.knowsConf(3) {
		wrong = append(wrong, "the next promise does not prove the change")
	}
	return wrong
}
