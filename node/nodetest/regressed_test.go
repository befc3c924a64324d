package nodetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
)

// loseTail stops node i. Its database is then as it was before during, but not its watermark.
func (c *Cluster) loseTail(i int, during func()) {
	m := c.members[i]
	old := m.disk.CrashClone(vfs.CrashCloneCfg{})
	during()
	c.Stop(i)
	if err := vfs.CopyAcrossFS(m.disk, "/data/WATERMARK", old, "/data/WATERMARK"); err != nil {
		c.t.Fatal(err)
	}
	m.disk = old
}

// regressOne stops node i, and puts one of its replicas behind its watermark.
func (c *Cluster) regressOne(i int, g ring.GroupID) {
	c.Stop(i)
	e, err := store.Open("/data", store.Options{FS: c.members[i].fs()})
	if err != nil {
		c.t.Fatal(err)
	}
	marks := e.Watermark()
	marks[slices.IndexFunc(marks, func(m store.Mark) bool { return m.Group == g })].Term++
	if err := errors.Join(e.WriteWatermark(marks), e.Close()); err != nil {
		c.t.Fatal(err)
	}
}

// listReplicas returns the IDs of the voters on a node, by group.
func (c *Cluster) listReplicas(node ring.NodeID) map[ring.GroupID]ring.ReplicaID {
	all, r := map[ring.GroupID]ring.ReplicaID{}, c.ring()
	for g := range ring.GroupID(r.Shards() + 1) {
		a, _ := r.Group(g)
		if rep, here := a.On(node); here && rep.Role == ring.Voter {
			all[g] = rep.ID
		}
	}
	return all
}

// awaitRebuilt waits until a node has new voters for so many of those that it had.
func (c *Cluster) awaitRebuilt(i int, had map[ring.GroupID]ring.ReplicaID, want int) {
	c.t.Helper()
	c.waitFor(2*time.Minute, "replicas are not rebuilt", func() string {
		have, rebuilt := c.listReplicas(c.Node(i).ID()), 0
		for g, id := range have {
			if id != had[g] {
				rebuilt++
			}
		}
		if len(have) != len(had) || rebuilt != want {
			return fmt.Sprintf("the node had %v, and has %v", had, have)
		}
		return ""
	})
	c.Settle()
	c.awaitDiagnosis(i, "ok: true")
}

func (c *Cluster) incrementCounters(want int) {
	c.t.Helper()
	for key := range 12 {
		ref := c.Client().Object("Counter", fmt.Sprint(key))
		n, err := actor.Call[int](c.t.Context(), ref, "Increment", 1, actor.Idempotent(
			fmt.Sprint(want)))
		if err != nil || n != want {
			c.t.Fatalf("counter %d is %d, want %d: %v", key, n, want, err)
		}
	}
}

func TestRegressedReplicasAreRebuilt(t *testing.T) {
	slowtest.Only(t)
	const shards = 4
	for name, damage := range map[string]func(c *Cluster) (replicas int){
		"the whole log": func(c *Cluster) int {
			c.loseTail(2, func() { c.incrementCounters(2); time.Sleep(3 * time.Second) })
			return shards + 1
		},
		"a shard that it owns": func(c *Cluster) int {
			c.incrementCounters(2)
			c.regressOne(2, ring.GroupID(c.wired(2).Owned()[0]+1))
			return 1
		},
		"the system shard": func(c *Cluster) int {
			c.incrementCounters(2)
			c.regressOne(2, ring.SystemGroup)
			return 1
		},
		"twice, and a restart": func(c *Cluster) int {
			had := c.listReplicas(c.Node(2).ID())
			c.loseTail(2, func() { c.incrementCounters(2); time.Sleep(3 * time.Second) })
			c.Restart(2)
			c.awaitRebuilt(2, had, shards+1)
			had = c.listReplicas(c.Node(2).ID())
			c.Stop(2)
			c.Restart(2)
			time.Sleep(20 * time.Second)
			c.awaitRebuilt(2, had, 0)
			c.loseTail(2, func() { time.Sleep(3 * time.Second); c.Move("Counter", "0") })
			c.Restart(2)
			c.awaitRebuilt(2, had, shards+1)
			c.Stop(2)
			return shards + 1
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "the whole log" {
				slowtest.Only(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := &Cluster{t: t, classes: []actor.Class{stock.Counter()}}
				c.form(3, shards)
				c.Settle()
				c.incrementCounters(1)
				had := c.listReplicas(c.Node(2).ID())
				damaged := damage(c)
				c.Restart(2)
				c.incrementCounters(3)
				c.awaitRebuilt(2, had, damaged)
				text := c.diagnose(0)
				if strings.Contains(text, "without the end of its write-ahead log") != (damaged > 1) {
					t.Errorf("doctor says:\n%s", text)
				}
				c.Kill(0) // now every write needs the new replicas
				c.incrementCounters(4)
			})
		})
	}
}

// A rolling update stops the next node when this one is ready, or when doctor finds nothing.
func TestNothingSaysFineDuringARebuild(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const shards = 12 // more than are filled at a time
		c := &Cluster{t: t, classes: []actor.Class{granaryClass}}
		c.prepare = func(m *member) []actor.Class {
			m.cfg.SnapshotRate = 1 << 20
			return nil
		}
		c.form(3, shards)
		c.Settle()
		had := c.listReplicas(c.Node(2).ID())
		c.loseTail(2, func() {
			for _, key := range c.listGranaries() {
				ref := c.Client().Object("Granary", key)
				if err := ref.Call(t.Context(), "Fill", 0, nil); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(3 * time.Second)
		})
		c.Restart(2)
		c.awaitDiagnosis(0, `lagging: .* too few replicas`)
		c.waitFor(2*time.Minute, "node 2 is not ready", func() string {
			select {
			case <-c.Node(2).Ready():
				return ""
			default:
				return "it is catching up"
			}
		})
		have := c.listReplicas(c.Node(2).ID())
		for g, id := range had {
			if have[g] == 0 || have[g] == id {
				t.Errorf("node 2 is ready, but has no new voter of %v", g)
			}
		}
		c.awaitDiagnosis(0, "ok: true")
	})
}
