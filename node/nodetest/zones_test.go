package nodetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/inmem"
)

// zoned is a cluster whose nodes have zones.
type zoned struct {
	*Cluster
	zones ring.Zones // as the cluster must know them
	round int64      // the value of every counter
}

// startZoned forms a cluster with a node for each letter, which names its zone.
func startZoned(t *testing.T, letters string, replaceAfter time.Duration) *zoned {
	c := &zoned{zones: ring.Zones{},
		Cluster: &Cluster{t: t, classes: []actor.Class{stock.Counter()}, net: inmem.New(1)}}
	t.Cleanup(c.close)
	c.outside = c.newHost("10.0.1.1")
	for _, zone := range letters {
		m := c.newMember()
		m.cfg.Shards, m.cfg.BootstrapExpect = shards, len(letters)
		m.cfg.Zone, m.cfg.ReplaceAfter = string(zone), replaceAfter
		c.seeds = append(c.seeds, m.gossip())
	}
	for _, m := range c.members {
		m.cfg.Join = c.seeds
		c.run(m)
		c.zones[m.n.ID()] = m.cfg.Zone
	}
	for i := range c.members {
		c.await(i)
	}
	c.client = c.dial()
	return c
}

func (c *zoned) join(zone string) *member {
	m := c.newMember()
	m.cfg.Join, m.cfg.Zone = c.seeds, zone
	c.run(m)
	c.zones[m.n.ID()] = zone
	return m
}

// expect waits until the ring has the members and the placement that their zones ask for, and
// status shows each member's zone and the figure.
func (c *zoned) expect(members, tolerates int) {
	c.t.Helper()
	c.waitFor(settleTime, "the zones have not settled", func() string {
		time.Sleep(200 * time.Millisecond) // virtual; a status costs real time
		r := c.ring()
		var ids []ring.NodeID
		for _, m := range r.Members() {
			ids = append(ids, m.ID)
		}
		want, err := ring.PlaceInZones(r, ids, c.zones)
		if err != nil || len(ids) != members {
			return fmt.Sprint(ids, err)
		}
		for s, nodes := range want {
			have := r.Shard(ring.ShardID(s)).Replicas
			if slices.ContainsFunc(have,
				func(rep ring.Replica) bool { return !slices.Contains(nodes, rep.Node) }) ||
				len(have) != len(nodes) {
				return fmt.Sprintf("shard %d is on %v, want %v", s, have, nodes)
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), serveTime)
		defer cancel()
		s, err := ops.At(c.client, c.reachable()[0].listen()).Status(ctx)
		if err != nil {
			return err.Error()
		}
		wrong := slices.ContainsFunc(s.Nodes, func(n ops.NodeStatus) bool {
			id, _ := ring.ParseNodeID(n.ID)
			return n.Zone != c.zones[id]
		})
		if wrong || s.ToleratesZones != tolerates || s.Unowned > 0 || len(s.Moves) > 0 {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})
}

// count increments a counter in every shard, and checks that no earlier increment is lost.
func (c *zoned) count() {
	c.t.Helper()
	c.round++
	done := map[ring.ShardID]bool{}
	for i := 0; len(done) < shards; i++ {
		key := fmt.Sprint(i)
		if s := ring.ShardOf("Counter", key, shards); !done[s] {
			done[s] = true
			ctx, cancel := context.WithTimeout(context.Background(), serveTime)
			got, err := actor.Call[int64](ctx, c.client.Object("Counter", key), "Increment", 1,
				actor.Idempotent(fmt.Sprint(c.round)))
			cancel()
			if err != nil || got != c.round {
				c.t.Fatalf("shard %d: %d, %v; want %d", s, got, err, c.round)
			}
		}
	}
}

func TestZoneLosesPower(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startZoned(t, "aabbcc", time.Hour)
		c.expect(6, 1)
		c.count()
		for zone := range slowtest.Pick(1, 3) {
			c.Kill(2 * zone)
			c.Kill(2*zone + 1)
			c.count()
			c.expect(6, 0) // status still knows the zones of the dead
			c.Restart(2*zone, 2*zone+1)
			c.expect(6, 1)
		}
	})
}

func TestZonesOutliveTheirFlags(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startZoned(t, "aabc", time.Hour)
		c.expect(4, 1)
		c.count()
		for i, m := range c.members {
			c.Kill(i)
			m.cfg.Zone = ""
		}
		c.Restart(0, 1, 2, 3)
		c.expect(4, 1)
		c.count()

		m := c.join("")
		select {
		case <-m.done:
		case <-m.n.Serving():
			t.Fatal("a node without a zone has joined")
		}
		if m.err == nil || !strings.Contains(m.err.Error(), "(a, b, c); start it with --zone") {
			t.Errorf("a node without a zone: %v", m.err)
		}
		m.err = nil
	})
}

func TestZonesChange(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startZoned(t, "aabbcc", 20*time.Second)
		c.expect(6, 1)
		c.count()

		// A dead zone is replaced in the other two. New nodes bring the third one back.
		c.Kill(4)
		c.Kill(5)
		c.expect(4, 0)
		c.count()
		c.join("d")
		c.join("d")
		c.await(6)
		c.await(7)
		c.expect(6, 1)
		c.Leave(7)
		c.expect(5, 1)
		c.count()

		// One zone for all gives the placement without zones.
		for _, i := range []int{2, 3, 6} {
			c.zones[c.Node(i).ID()], c.members[i].cfg.Zone = "a", "a"
			c.Stop(i)
			c.Restart(i)
		}
		c.expect(5, 0)
		c.Settle()
		c.count()
	})
}
