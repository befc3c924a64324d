package nodetest

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

var peakNodes = flag.Int("nodetest.nodes", 9, "nodes that the growing cluster reaches, 9 to 100")

const growthZones = 3

// growingCluster has a backup, and a counter in each shard. Node i is in zone i % growthZones.
type growingCluster struct {
	*Cluster
	counters  []actor.Ref // by shard
	counts    []int64     // acknowledged
	backupAge float64     // the greatest age of the newest restore point in this phase, in seconds
	points    []string    // a restore point of each phase
}

// failingLog fails the test with each line.
type failingLog struct{ t *testing.T }

func (l failingLog) Write(line []byte) (int, error) {
	l.t.Errorf("a node logs: %s", line)
	return len(line), nil
}

func startGrowing(t *testing.T, shards int) *growingCluster {
	c := &growingCluster{counts: make([]int64, shards), Cluster: &Cluster{t: t,
		bucket: bucket.NewMemory(), classes: []actor.Class{stock.Counter(), relayClass}}}
	c.prepare = func(m *member) []actor.Class {
		m.cfg.Zone = fmt.Sprint("zone", slices.Index(c.members, m)%growthZones)
		m.cfg.Logger = slog.New(slog.NewMultiHandler(slog.NewTextHandler(m.log, nil),
			slog.NewTextHandler(failingLog{t}, &slog.HandlerOptions{Level: slog.LevelError})))
		return nil
	}
	c.form(growthZones, shards)
	for i := 0; len(c.counters) < shards; i++ {
		if key := fmt.Sprint(i); int(ring.ShardOf("Counter", key, shards)) == len(c.counters) {
			c.counters = append(c.counters, c.client.Object("Counter", key))
		}
	}
	return c
}

func (c *growingCluster) increment(shard int, opts ...actor.CallOption) bool {
	c.counts[shard]++
	got, err := actor.Call[int64](context.Background(), c.counters[shard], "Increment", 1, opts...)
	if err != nil || got != c.counts[shard] {
		c.t.Errorf("shard %d at %v: %d, %v; want %d", shard, time.Now(), got, err, c.counts[shard])
		return false
	}
	return true
}

// runUnderLoad runs a change while each shard gets a write a second. The calls have no idempotency
// keys, so that no retry hides a failure.
func (c *growingCluster) runUnderLoad(phase string, change func()) {
	var callers sync.WaitGroup
	defer callers.Wait()
	ctx, stop := context.WithCancel(c.t.Context())
	defer stop()
	for shard := range c.counters {
		callers.Go(func() {
			pause := time.Second * time.Duration(shard) / time.Duration(len(c.counters))
			for ; sleep.For(ctx, pause) == nil && c.increment(shard); pause = time.Second {
			}
		})
	}
	began, epoch := time.Now(), c.ring().Epoch()
	c.backupAge = 0
	change()
	took, rings := time.Since(began).Seconds(), float64(c.ring().Epoch()-epoch)
	c.t.Logf("%s: %.0f s, %.0f rings; the newest restore point was up to %.1f s old", phase, took,
		rings, c.backupAge)
	if c.backupAge > 15 {
		c.t.Errorf("%s: restore points have stopped", phase)
	}
	c.takeRestorePoint()
}

func (c *growingCluster) takeRestorePoint() {
	c.t.Helper()
	name, err := c.bookmark(0, 30*time.Second)
	if err != nil {
		c.t.Fatal(err)
	}
	c.points = append(c.points, name)
}

// growTo starts all missing nodes at once.
func (c *growingCluster) growTo(nodes int) {
	for c.Len() < nodes {
		m := c.newMember()
		m.cfg.Join = c.seeds
		c.run(m)
	}
	c.awaitRest(nodes)
}

// shrinkTo tells all other nodes at once to leave.
func (c *growingCluster) shrinkTo(nodes int) {
	operator := ops.New(c.client, []string{c.members[0].listen()}, serveTime)
	for _, m := range c.members[nodes:] {
		if err := operator.Leave(c.t.Context(), m.n.ID().String()); err != nil {
			c.t.Fatal(err)
		}
	}
	c.awaitRest(nodes)
}

// awaitRest waits until the first nodes have settled without the others, and watches the backup.
func (c *growingCluster) awaitRest(nodes int) {
	c.t.Helper()
	tick := time.NewTicker(3 * time.Second) // a status asks every member
	defer tick.Stop()
	c.waitFor(settleTime, "the cluster is still changing", func() string {
		<-tick.C
		c.backupAge = max(c.backupAge, c.backupStatus(0).AgeSeconds)
		if n := len(c.ring().Members()); n != nodes {
			return fmt.Sprintf("the ring has %d members", n)
		}
		for i := nodes; i < c.Len(); i++ {
			c.waitEnded(i, c.members[i])
		}
		return c.unsettled()
	})
}

func countShares(r *ring.Ring) (owners, replicas map[ring.NodeID]int) {
	owners, replicas = map[ring.NodeID]int{}, map[ring.NodeID]int{}
	for s := range ring.ShardID(r.Shards()) {
		owners[r.Owner(s)]++
		for _, rep := range r.Shard(s).Replicas {
			replicas[rep.Node]++
		}
	}
	return owners, replicas
}

// checkJoin checks that the last join has copied little, and has left the shares even.
func (c *growingCluster) checkJoin(before *ring.Ring) {
	r, copied := c.ring(), 0
	for s := range ring.ShardID(r.Shards()) {
		for _, rep := range r.Shard(s).Replicas {
			if old, _ := before.Shard(s).On(rep.Node); old.ID != rep.ID {
				copied++
			}
		}
	}
	check := func(what string, got, total int, factor float64) {
		mean := float64(total) / float64(len(r.Members()))
		c.t.Logf("%s: %d, or %.2f times a node's share", what, got, float64(got)/mean)
		if float64(got) > factor*mean {
			c.t.Errorf("%s: want at most %.2f times", what, factor)
		}
	}
	owners, replicas := countShares(r)
	all := r.Shards() * r.Replicas()
	check("most shards owned", slices.Max(slices.Collect(maps.Values(owners))), r.Shards(), 1.15)
	check("most replicas", slices.Max(slices.Collect(maps.Values(replicas))), all, 1.15)
	check("replicas copied", copied, all, 1.2)
}

// killZone kills the nodes of a zone, and checks that every shard serves with all its writes.
func (c *growingCluster) killZone(zone int) (dead []int) {
	for i := zone; i < c.Len() && c.Node(i) != nil; i += growthZones {
		c.Kill(i)
		dead = append(dead, i)
	}
	began := time.Now()
	var callers sync.WaitGroup
	for shard := range c.counters {
		callers.Go(func() { c.increment(shard, actor.Idempotent(fmt.Sprint("zone", zone))) })
	}
	callers.Wait()
	c.t.Logf("all shards serve %v after %d nodes died", time.Since(began), len(dead))
	c.takeRestorePoint()
	return dead
}

func TestClusterGrowsAndShrinksUnderLoad(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peak := *peakNodes
		c := startGrowing(t, min(4*peak, 384))
		chain := runRelays(c.Cluster, 100*time.Millisecond)
		defer chain.stop.Store(true)

		c.runUnderLoad("growing", func() { c.growTo(peak - 1) })
		before := c.ring()
		c.runUnderLoad("one more node", func() { c.growTo(peak) })
		c.checkJoin(before)
		c.Restart(c.killZone(1)...)
		c.runUnderLoad("shrinking", func() { c.shrinkTo(max(4, peak/10)) })
		c.killZone(2)

		chain.stop.Store(true)
		chain.done.Wait()
		b, err := backup.Choose(t.Context(), c.bucket, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range c.points {
			chain.check(t, b, name)
		}
	})
}
