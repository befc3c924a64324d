package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// elsewhere counts this node's replicas that the ring does not place here, and how many of them
// run.
func (r *running) elsewhere(t *testing.T) (all, run int) {
	t.Helper()
	recs, err := r.engine.Replicas()
	if err != nil {
		t.Fatal(err)
	}
	for _, rec := range recs {
		a, _ := r.known.Ring().Group(rec.Group)
		if _, here := a.On(r.ID()); here || rec.Replica == 0 {
			continue
		}
		all++
		if _, ok := r.known.driver.Load().Hint(rec.Group); ok {
			run++
		}
	}
	return all, run
}

// wrongRing is a ring of the same cluster with one replica of each shard, some epochs ahead.
func wrongRing(t *testing.T, r *ring.Ring, members []ring.Member, ahead ring.Epoch) *ring.Ring {
	t.Helper()
	wrong, err := ring.First(r.Cluster(), members, r.Shards(), 1)
	if err != nil {
		t.Fatal(err)
	}
	return wrong.After(r.Epoch() + ahead - 1)
}

// TestWrongRingEndsNoReplica: a ring of the node's own cluster says that other nodes have its
// replicas. Its groups know better.
func TestWrongRingEndsNoReplica(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	// A wrong ring names nobody who could take a shard over.
	nodes := trio(t, func(_ int, c *Config) { c.DrainTimeout = time.Millisecond })
	waitServing(t, nodes...)
	n := nodes[0]
	wrong := wrongRing(t, n.known.Ring(), n.known.Ring().Members(), 5)
	before, err := n.engine.Replicas()
	if err != nil {
		t.Fatal(err)
	}
	c := n.inbound.control.Load()
	c.Publish(t.Context(), wrong)
	if err := c.EndDeparted(t.Context()); err != nil {
		t.Fatal(err)
	}
	until(t, "a ring that replaces the wrong one", func() bool {
		return n.known.epoch() > wrong.Epoch()
	})
	if after, err := n.engine.Replicas(); err != nil || !slices.Equal(after, before) {
		t.Errorf("the node had replicas %v, and has %v, %v", before, after, err)
	}
	for _, rec := range before {
		if _, ok := n.known.driver.Load().Hint(rec.Group); !ok {
			t.Errorf("the replica of %s does not run", rec.Group)
		}
	}
}

// TestDepartedReplicasAreKeptAside: a node that joins takes replicas over, whose data stays where
// it was, for as long as --quarantine says.
func TestDepartedReplicasAreKeptAside(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := trio(t, func(i int, c *Config) {
		if i == 0 {
			c.Quarantine = time.Nanosecond
		}
	})
	waitServing(t, nodes...)
	late := joiner(t, nodes[0].GossipAddr())
	settledRing(t, nodes[0], nodes[1], nodes[2], late)
	until(t, "the groups' old replicas to end", func() bool {
		at0, _ := nodes[0].elsewhere(t)
		at1, run1 := nodes[1].elsewhere(t)
		at2, run2 := nodes[2].elsewhere(t)
		// IDs are random, so one node may lose no replica. A nearly full disk keeps none.
		kept := at1+at2 > 0 || nodes[1].engine.Disk().Low()
		return at0 == 0 && kept && run1+run2 == 0
	})
	// They make room for new ones when the cluster is as it was.
	if err := nodes[1].request(t, control.RequestLeave, late.ID()); err != nil {
		t.Fatal(err)
	}
	settledRing(t, nodes...)
	if all, _ := nodes[1].elsewhere(t); all != 0 {
		t.Errorf("%d replicas are kept aside though the ring places all here", all)
	}
}
