package clustertest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestZoneFlag(t *testing.T) {
	run := func(zone string) cmdtest.Outcome {
		return cmdtest.Run(t, "node", "--data", t.TempDir(), "--listen", "127.0.0.1:0",
			"--zone", zone)
	}
	run("").Want(t, 2, "is empty")
	run("rack 1").Want(t, 1, `--zone "rack 1": want 1 to 63 letters`)
}

// TestKillZones gives zones to a cluster of six, node by node and under load, and then kills each
// zone in turn. All shards must be served without it, and no acknowledged call may be lost.
func TestKillZones(t *testing.T) {
	slowtest.Step(t, "zones")
	nodes := cmdtest.StartNodes(t, 6, "--timing", "slow")
	h := newHistory(t, nodes)
	h.waitForMore(t, killCounters, "without zones")
	first := ops.At(h.cl, nodes[0].Listen)
	before, err := first.Ring(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var began time.Time
	for i, n := range nodes {
		n.Terminate(t)
		began = time.Now()
		n.Args = append(n.Args, "--zone", string(rune('a'+i/2)))
		n.Start(t)
		n.WaitServing(t)
		awaitStatus(t, first, func(s *ops.Status) bool { return s.Tolerates == 1 })
	}
	var after *ring.Ring
	awaitStatus(t, first, func(s *ops.Status) bool {
		after, err = first.Ring(t.Context())
		return err == nil && s.ToleratesZones == 1 && placedInZones(after, s)
	})
	moved := 0
	for s := range ring.ShardID(after.Shards()) {
		for _, rep := range after.Shard(s).Replicas {
			if _, there := before.Shard(s).On(rep.Node); !there {
				moved++
			}
		}
	}
	t.Logf("%d of %d replicas had moved %v after the last start; %d calls failed", moved,
		3*after.Shards(), time.Since(began).Round(time.Second), h.failed.Load())

	for i := range 3 {
		zone := nodes[2*i : 2*i+2]
		killed := time.Now()
		for _, n := range zone {
			n.Kill(t)
		}
		writeToEachShard(t, h, after.Shards(), int64(i+1))
		t.Logf("zone %c: all shards had taken a write %v after the kill", 'a'+i,
			time.Since(killed).Round(10*time.Millisecond))
		h.waitForMore(t, killCounters, "with one zone gone")
		for _, n := range zone {
			n.Start(t)
		}
		for _, n := range zone {
			n.WaitServing(t)
		}
		awaitStatus(t, first, func(s *ops.Status) bool { return s.ToleratesZones == 1 })
	}
	h.finish(t)
}

func awaitStatus(t *testing.T, c *ops.Client, good func(*ops.Status) bool) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		s, err := c.Status(ctx)
		cancel()
		if err == nil && good(s) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the status stays %+v, %v", s, err)
		}
	}
}

// placedInZones reports whether every shard has exactly the voters that the zones ask for.
func placedInZones(r *ring.Ring, s *ops.Status) bool {
	var ids []ring.NodeID
	zones := ring.Zones{}
	for _, n := range s.Nodes {
		id, _ := ring.ParseNodeID(n.ID)
		ids, zones[id] = append(ids, id), n.Zone
	}
	want, err := ring.PlaceInZones(r, ids, zones)
	for i, nodes := range want {
		a := r.Shard(ring.ShardID(i))
		for _, id := range nodes {
			if rep, ok := a.On(id); !ok || rep.Role != ring.Voter || len(a.Replicas) > len(nodes) {
				return false
			}
		}
	}
	return err == nil
}

// writeToEachShard increments one counter in each shard, which must then have the given value.
func writeToEachShard(t *testing.T, h *history, shards int, want int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	done := map[ring.ShardID]bool{}
	for i := 0; len(done) < shards; i++ {
		key := fmt.Sprint("zone-", i)
		if s := ring.ShardOf("Counter", key, shards); !done[s] {
			done[s] = true
			got, err := actor.Call[int64](ctx, h.cl.Object("Counter", key), "Increment", 1,
				actor.Idempotent(fmt.Sprint(want)))
			if err != nil || got != want {
				t.Fatalf("shard %d: %d, %v; want %d", s, got, err, want)
			}
		}
	}
}
