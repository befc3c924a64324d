package nodetest

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/transport/inmem"
)

// noise stores a MiB that does not compress.
type noise struct{ s *actor.State }

func (n *noise) Fill(ctx context.Context) error {
	b := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	return n.s.Storage().Put(ctx, "k", b)
}

// withTimedCluster runs a slow test on a settled cluster, in virtual time.
func withTimedCluster(t *testing.T, nodes int, timing string, test func(*testing.T, *Cluster)) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, classes: []actor.Class{stock.Counter(), actor.Define("Noise",
			func(_ context.Context, s *actor.State) (*noise, error) { return &noise{s}, nil })}}
		c.prepare = func(m *member) []actor.Class {
			m.cfg.Timing = timing
			m.cfg.SnapshotRate = replica.ChunkBytes
			return nil
		}
		c.form(nodes, 6)
		c.Settle()
		test(t, c)
	})
}

func (c *Cluster) awaitSymptom(i int, symptom string) {
	c.t.Helper()
	c.waitFor(4*time.Minute, "no symptom "+symptom, func() string {
		time.Sleep(2 * time.Second)
		h, err := ops.At(c.client, c.members[i].listen()).Health(c.t.Context())
		if err == nil && !h.OK && slices.Contains(h.Symptoms, symptom) {
			return ""
		}
		return fmt.Sprint(h, err)
	})
}

// forbidSymptoms writes to counters and asks the founders for their findings while change runs.
func (c *Cluster) forbidSymptoms(change func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()

	wg.Go(func() {
		for i := 0; sleep.For(ctx, 100*time.Millisecond) == nil; i++ {
			// A call may fail while its owner stops.
			_ = c.client.Object("Counter", fmt.Sprint(i%24)).Call(ctx, "Increment", 1, nil)
		}
	})
	for _, m := range c.members {
		asker := ops.At(c.client, m.listen())
		wg.Go(func() {
			answers := 0
			for sleep.For(ctx, time.Second) == nil {
				h, err := asker.Health(ctx)
				if err != nil {
					continue
				}
				answers++
				for _, x := range h.Findings {
					if slices.Contains(h.Symptoms, x.Cause) || x.Cause == "unchecked" && x.Nodes != nil {
						c.t.Errorf("a finding: %+v", x)
						return
					}
				}
			}
			if answers == 0 {
				c.t.Error("a node never answered")
			}
		})
	}

	change()
	time.Sleep(30 * time.Second)
}

func TestRollingRestartAndGrowthShowNoSymptom(t *testing.T) {
	slowtest.Only(t)
	for _, timing := range []string{"lan", "slow"} {
		t.Run(timing, func(t *testing.T) {
			withTimedCluster(t, 3, timing, func(_ *testing.T, c *Cluster) {
				c.forbidSymptoms(func() {
					for _, away := range []time.Duration{time.Second, 30 * time.Second} {
						for i := range 3 {
							c.Stop(i)
							time.Sleep(away)
							c.Restart(i)
							<-c.Node(i).Ready()
						}
					}
					c.Add()
					c.Add()
					c.Settle()
					c.Leave(4)
				})
				c.awaitDiagnosis(0, "ok: true")
			})
		})
	}
}

func TestNodeThatKeepsRestartingIsReportedWhileItIsUp(t *testing.T) {
	withTimedCluster(t, 3, "lan", func(t *testing.T, c *Cluster) {
		for range 10 {
			c.Kill(2)
			time.Sleep(5 * time.Second)
			c.Restart(2)
			time.Sleep(5 * time.Second)
		}
		want := fmt.Sprintf("low-tolerance: node %s keeps dropping out", c.Node(2).ID())
		if text := c.diagnose(0); !strings.Contains(text, want) {
			t.Errorf("doctor says:\n%s", text)
		}
		c.awaitDiagnosis(0, "ok: true")
	})
}

func TestRefusedWritesAreASymptom(t *testing.T) {
	withTimedCluster(t, 3, "slow", func(_ *testing.T, c *Cluster) {
		setFree := func(bytes uint64) {
			for _, m := range c.members {
				m.disk.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 1e10})
			}
		}
		setFree(1e6)
		c.awaitSymptom(0, "no-commit")
		setFree(9e9)
		c.awaitDiagnosis(0, "ok: true")
	})
}

func (c *Cluster) storeNoise(mib int) {
	for i := range mib {
		ref := c.client.Object("Noise", fmt.Sprint(i))
		if err := ref.Call(c.t.Context(), "Fill", nil, nil); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestStuckJoinIsASymptom(t *testing.T) {
	withTimedCluster(t, 3, "slow", func(_ *testing.T, c *Cluster) {
		c.storeNoise(12)
		m := c.newMember()
		m.cfg.Join = c.seeds
		c.run(m)
		m.disk.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1e5, TotalBytes: 1e10})
		c.awaitSymptom(0, "stuck-change")

		c.Stop(1)
		c.Restart(1)
		restarted := time.Now()
		c.awaitSymptom(0, "stuck-change")
		if took := time.Since(restarted); took > time.Minute {
			c.t.Errorf("a restart hid the symptom for %v", took)
		}

		id := m.n.ID().String()
		c.Kill(3)
		c.awaitDiagnosis(0, "node-down")
		c.removeMember(0, id)
		c.awaitDiagnosis(0, "ok: true")
	})
}

func TestSlowJoinIsNoSymptom(t *testing.T) {
	withTimedCluster(t, 1, "slow", func(t *testing.T, c *Cluster) {
		c.storeNoise(24)
		m := c.newMember()
		m.cfg.Join = c.seeds
		c.LimitLinks(1, 45<<10)
		c.run(m)

		var longest time.Duration
		asker := ops.At(c.client, c.members[0].listen())
		c.waitFor(20*time.Minute, "the join does not end", func() string {
			time.Sleep(5 * time.Second)
			h, err := asker.Health(t.Context())
			if err != nil || slices.Contains(h.Symptoms, "stuck-change") ||
				slices.Contains(h.Symptoms, "not-ready") {
				t.Fatalf("%+v, %v", h, err)
			}
			checkup, err := asker.Checkup(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			longest = max(longest, checkup.Replication.RingAge)
			return checkup.Replication.Change
		})
		if longest < 2*time.Minute {
			t.Errorf("the longest step took only %v", longest)
		}
	})
}

func TestNoReplacementIsPromisedWhileAShardLacksItsMajority(t *testing.T) {
	withTimedCluster(t, 5, "slow", func(_ *testing.T, c *Cluster) {
		var down []int
		up := 0
		for i := range 5 {
			if _, here := c.ring().Shard(0).On(c.Node(i).ID()); here && len(down) < 2 {
				down = append(down, i)
			} else {
				up = i
			}
		}
		c.Kill(down[0])
		c.Kill(down[1])
		c.awaitSymptom(up, "no-commit")
		c.awaitDiagnosis(up, "start them again, and delete no data")

		c.Restart(down...)
		c.awaitDiagnosis(up, "ok: true")
	})
}

// Nodes 1 and 2 return from older images. Node 0 boots when their logs are shorter than its own, or
// longer.
func TestAdviceAfterAStartFromImagesHealsAndKeepsTheNewerData(t *testing.T) {
	slowtest.Only(t)
	const newest = 8
	for name, rounds := range map[string]int{"early": 1, "late": 3 * newest} {
		t.Run(name, func(t *testing.T) {
			withTimedCluster(t, 3, "slow", func(t *testing.T, c *Cluster) {
				id := c.Node(0).ID().String()
				images := []*vfs.MemFS{c.members[1].disk.CrashClone(vfs.CrashCloneCfg{}),
					c.members[2].disk.CrashClone(vfs.CrashCloneCfg{})}
				for i := range newest {
					c.incrementCounters(i + 1)
				}
				time.Sleep(10 * time.Second)
				c.Stop(0)
				for i, image := range images {
					c.Stop(i + 1)
					c.members[i+1].disk = image
				}
				c.Restart(1, 2)
				c.client.Close()
				c.client = c.dial()
				for i := range rounds {
					c.incrementCounters(i + 1)
				}
				// The rejections never end, so without a delay virtual time would stop.
				c.SlowLinks(0, 50*time.Millisecond)
				c.run(c.members[0]) // it may never serve

				c.awaitSymptom(1, "low-tolerance")
				c.awaitDiagnosis(1, "node "+id+" .*run verify.*copied directories")
				text := c.diagnose(1)
				if strings.Count(text, "run verify") != 1 || strings.Contains(text, "hardware") {
					t.Errorf("doctor says:\n%s", text)
				}
				s, err := ops.At(c.client, c.members[1].listen()).Status(t.Context())
				if err != nil || s.Tolerates != 0 {
					t.Errorf("the status is %+v, %v", s, err)
				}

				c.Stop(0)
				c.restoreSurvivor(t, 0).incrementCounters(newest + 1)
				c.Add()
				c.removeMember(1, id)
				c.awaitDiagnosis(1, "ok: true")
				c.members[0].left = true
				c.Settle()
				c.Kill(1)
				c.incrementCounters(rounds + 1)
			})
		})
	}
}

// Node 0 returns when the others have changed owners again, and truncated their logs.
func TestSnapshotReplacesOnlyDataThatTheSenderHas(t *testing.T) {
	slowtest.Only(t)
	const newest = 4
	for name, fromImages := range map[string]bool{"diverged": true, "behind": false} {
		t.Run(name, func(t *testing.T) {
			withTimedCluster(t, 3, "slow", func(t *testing.T, c *Cluster) {
				id := c.Node(0).ID().String()
				images := []*vfs.MemFS{c.members[1].disk.CrashClone(vfs.CrashCloneCfg{}),
					c.members[2].disk.CrashClone(vfs.CrashCloneCfg{})}
				for i := range newest {
					c.incrementCounters(i + 1)
				}
				time.Sleep(10 * time.Second)
				c.Stop(0)

				count := newest
				for round := range 3 {
					for i, image := range images {
						c.Stop(i + 1)
						if fromImages && round == 0 {
							c.members[i+1].disk = image
							count = 0
						}
					}
					c.Restart(1, 2)
					c.client.Close()
					c.client = c.dial()
					for range 2 * newest {
						count++
						c.incrementCounters(count)
					}
				}
				c.overflowLog(c.ring().ShardOf("Counter", "0"))
				c.SlowLinks(0, 50*time.Millisecond)
				c.run(c.members[0])

				if fromImages {
					c.awaitDiagnosis(1, "node "+id+".*history differs.*run verify")
					time.Sleep(time.Minute)
					c.Stop(0)
					// Without an idempotency key, which the other history would answer alike.
					saved := c.restoreSurvivor(t, 0).Client().Object("Counter", "0")
					if n, err := actor.Call[int](t.Context(), saved, "Increment", 0); n != newest {
						t.Fatalf("the node has kept %d, want %d: %v", n, newest, err)
					}
					c.Add()
					c.removeMember(1, id)
					c.members[0].left = true
				}
				c.awaitDiagnosis(1, "ok: true")
				c.Settle()
				c.Kill(1)
				c.incrementCounters(count + 1)
			})
		})
	}
}

// overflowLog writes to a shard until its log has lost all earlier entries.
func (c *Cluster) overflowLog(s ring.ShardID) {
	key := 0
	for c.ring().ShardOf("Noise", fmt.Sprint(key)) != s {
		key++
	}

	ref := c.client.Object("Noise", fmt.Sprint(key))
	for range 20 {
		if err := ref.Call(c.t.Context(), "Fill", nil, nil); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(time.Second)
	}
}

// restoreSurvivor starts a separate cluster from the directory of the stopped node i.
func (c *Cluster) restoreSurvivor(t *testing.T, i int) *Cluster {
	s := &Cluster{t: t, classes: c.classes, net: inmem.New(1)}
	s.outside = s.newHost("10.0.1.1")
	m := s.newMember()
	if _, err := vfs.Clone(c.members[i].disk, m.disk, "/data", "/old"); err != nil {
		t.Fatal(err)
	}

	cfg := restore.Config{Data: m.cfg.Data, Survivors: []string{"/old"}, Hold: true,
		Store: m.nodeMachine().Store}
	cfg.Store.Logger = slog.New(slog.DiscardHandler)
	if _, err := restore.Run(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	return s.startAlone(m)
}
