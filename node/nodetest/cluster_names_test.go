package nodetest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/inmem"
)

// gossipRounds is long enough for each node to dial every address that it knows, and for
// memberlist's periodic exchange of state.
const gossipRounds = 40 * time.Second

// onMachines runs a test in virtual time, with n machines on which no node runs yet.
func onMachines(t *testing.T, n int, test func(*testing.T, *Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, net: inmem.New(1)}
		t.Cleanup(c.close)
		c.outside = c.newHost("10.0.1.1")
		for range n {
			c.newMember()
		}
		test(t, c)
	})
}

// runNamed starts nodes, and does not wait for them.
func (c *Cluster) runNamed(name string, expect int, seeds []int, nodes ...int) {
	for _, i := range nodes {
		m := c.members[i]
		m.cfg.ClusterName = name
		m.cfg.BootstrapExpect = expect
		m.cfg.Shards = 8
		m.cfg.Join = nil
		for _, seed := range seeds {
			m.cfg.Join = append(m.cfg.Join, c.members[seed].gossip())
		}
		c.run(m)
	}
}

// wantClusters checks that the nodes of each group run, and have a cluster to themselves.
func (c *Cluster) wantClusters(groups ...[]int) {
	c.t.Helper()
	all := slices.Concat(groups...)
	for _, i := range all {
		c.await(i)
		select {
		case <-c.members[i].done:
			c.t.Fatalf("node %d has ended: %v", i, c.members[i].err)
		default:
		}
	}

	for _, group := range groups {
		for _, i := range all {
			together := c.wired(i).Ring().Cluster() == c.wired(group[0]).Ring().Cluster()
			if together != slices.Contains(group, i) {
				c.t.Fatalf("nodes %d and %d are in one cluster: %v", group[0], i, together)
			}
		}
	}
}

// wantWaiting checks that node i gets no cluster, and logs the reason.
func (c *Cluster) wantWaiting(i int, reason string) {
	c.t.Helper()
	time.Sleep(gossipRounds)
	if c.wired(i).Ring() != nil || !strings.Contains(c.LogOf(i), reason) {
		c.t.Fatalf("node %d does not wait with %q", i, reason)
	}
}

func TestNamedNodeIgnoresAClusterThatDialsIt(t *testing.T) {
	slowtest.Only(t)
	for _, name := range []string{"production", ""} {
		onMachines(t, 5, func(_ *testing.T, c *Cluster) {
			old, staging := []int{0, 1, 2}, []int{2, 3, 4}
			c.runNamed(name, 3, old, old...)
			c.wantClusters(old)

			c.Stop(2)
			c.members[2].disk = vfs.NewCrashableMem()
			c.runNamed("staging", 3, staging, 2, 3)
			c.wantWaiting(3, "2 are here")

			c.runNamed("staging", 3, staging, 4)
			c.wantClusters(old[:2], staging)
		})
	}
}

func TestNamedClustersMayShareTheirSeeds(t *testing.T) {
	slowtest.Only(t)
	onMachines(t, 8, func(_ *testing.T, c *Cluster) {
		all := []int{0, 1, 2, 3, 4, 5, 6}
		a, b, single := all[:3], all[3:6], all[6:]
		c.runNamed("a", 3, all, 0, 1)
		c.runNamed("b", 3, all, 3, 4)
		c.wantWaiting(0, "--cluster-name is 'a' here and 'b' there")

		c.runNamed("a", 3, all, 2)
		c.runNamed("b", 3, all, 5)
		c.runNamed("single", 1, all, 6)
		c.wantClusters(a, b, single)

		for _, i := range []int{0, 3, 6} {
			c.Stop(i)
			c.Restart(i)
		}
		c.runNamed("b", 3, all, 7)
		time.Sleep(gossipRounds)
		c.wantClusters(a, []int{3, 4, 5, 7}, single)
		for _, i := range []int{0, 3, 6} {
			c.awaitDiagnosis(i, "ok: true")
		}
	})
}

func TestFoundersNeedTheSameName(t *testing.T) {
	onMachines(t, 3, func(_ *testing.T, c *Cluster) {
		all := []int{0, 1, 2}
		c.runNamed("shop", 3, all, 0, 1)
		c.runNamed("", 3, all, 2)
		c.wantWaiting(0, "--cluster-name is 'shop' here and not set there")
		c.wantWaiting(2, "--cluster-name is not set here and 'shop' there")

		c.Stop(2)
		c.runNamed("shop", 3, all, 2)
		c.wantClusters(all)
	})
}

func TestHalfNamedClusterAdmitsItsNameOrNone(t *testing.T) {
	slowtest.Only(t)
	onMachines(t, 6, func(_ *testing.T, c *Cluster) {
		first := []int{0}
		c.runNamed("", 1, nil, 0)
		c.await(0)

		// They would be enough for a cluster of their own.
		c.runNamed("shop", 3, []int{0, 1, 2, 3}, 1, 2, 3)
		c.wantClusters([]int{0, 1, 2, 3})

		time.Sleep(gossipRounds)
		c.runNamed("shpo", 0, first, 4)
		c.wantWaiting(4, "--cluster-name is 'shpo' here and 'shop' there")

		c.Stop(4)
		c.runNamed("shop", 0, first, 4)
		c.runNamed("", 0, []int{1}, 5)
		c.wantClusters([]int{0, 1, 2, 3, 4, 5})
	})
}

func TestRollingRestartChangesTheName(t *testing.T) {
	slowtest.Only(t)
	onMachines(t, 3, func(_ *testing.T, c *Cluster) {
		all := []int{0, 1, 2}
		c.runNamed("", 3, all, all...)
		c.wantClusters(all)

		for _, name := range []string{"shop", "store", ""} {
			for _, i := range all {
				c.Stop(i)
				c.runNamed(name, 3, all, i)
				c.wantClusters(all)
				c.awaitDiagnosis(i, "ok: true")
			}
		}
	})
}

func TestClusterAtAReusedAddressAdmitsNobody(t *testing.T) {
	slowtest.Only(t)
	onMachines(t, 3, func(t *testing.T, c *Cluster) {
		for i := range 2 {
			c.runNamed(fmt.Sprint("shop", i), 1, nil, i)
			c.await(i)
		}

		// Gossip shows node 0, but node 1 answers at its --listen address.
		var isBack atomic.Bool
		c.prepare = func(m *member) []actor.Class {
			m.wired().Machine.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if !isBack.Load() {
					addr = c.members[1].listen()
				}
				return m.host.Dial(ctx, addr)
			}
			return nil
		}
		c.runNamed("shop0", 0, []int{0}, 2)
		c.wantWaiting(2, "waiting to be admitted")
		if n := len(c.wired(1).Ring().Members()); n != 1 {
			t.Errorf("the other cluster has %d members", n)
		}

		isBack.Store(true)
		c.wantClusters([]int{0, 2}, []int{1})
	})
}
