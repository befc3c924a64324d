package nodetest

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// granary is an object whose values compress well, so that the disks in memory stay small.
type granary struct{ s *actor.State }

var granaryClass = actor.Define("Granary",
	func(_ context.Context, s *actor.State) (*granary, error) { return &granary{s}, nil })

func (b *granary) Fill(ctx context.Context, key int) error {
	return b.s.Storage().Put(ctx, fmt.Sprint(key), make([]byte, 1<<20))
}

func (b *granary) Touch(ctx context.Context, n int) error { return b.s.Storage().Put(ctx, "n", n) }

func fillGranary(c *Cluster, key int) time.Duration {
	began := time.Now()
	if err := c.Client().Object("Granary", "a").Call(c.t.Context(), "Fill", key, nil); err != nil {
		c.t.Fatal(err)
	}
	return time.Since(began)
}

// startGranary starts nodes, and stores some MiB in one shard.
func startGranary(t *testing.T, nodes, mib, snapshotRate int) *Cluster {
	c := &Cluster{t: t, classes: []actor.Class{granaryClass}}
	c.prepare = func(m *member) []actor.Class { m.cfg.SnapshotRate = snapshotRate; return nil }
	c.form(nodes, 4)
	for key := range mib {
		fillGranary(c, key)
	}
	return c
}

// writeUntilCopied writes 6 MiB a second until the shard has a second voter, and returns the time
// of the slowest write. One snapshot must be enough.
func writeUntilCopied(c *Cluster) (slowest time.Duration) {
	shard, began := c.shard("Granary", "a"), time.Now()
	for pace := time.Tick(time.Second / 6); len(c.ring().Shard(shard).Voters()) < 2; <-pace {
		slowest = max(slowest, fillGranary(c, 0))
		if time.Since(began) > time.Minute {
			c.t.Fatal("no new replica after a minute")
		}
	}
	// The snapshots of other groups may still wait for their turn.
	sent := regexp.MustCompile(fmt.Sprintf(`sending a snapshot.* group=shard-%d `, shard))
	if n := len(sent.FindAllString(c.members[0].log.String(), -1)); n != 1 {
		c.t.Errorf("%d snapshots of the shard", n)
	}
	return slowest
}

func hasSlowedWriters(c *Cluster) bool {
	return strings.Contains(c.members[0].log.String(), "writes are slowed")
}

func setFreeSpace(c *Cluster, bytes uint64) {
	for _, m := range c.members {
		m.disk.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 2 * bytes})
	}
}

func TestBusyShardIsCopiedWithOneSnapshot(t *testing.T) {
	slowtest.Only(t)
	for name, tc := range map[string]struct {
		free   uint64
		rate   int
		slowed bool
	}{
		"room on the disk":           {1 << 30, 1 << 20, false},
		"little room":                {90 << 20, 1 << 20, true},
		"little room, a higher rate": {90 << 20, 8 << 20, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startGranary(t, 1, 16, tc.rate)
				setFreeSpace(c, tc.free)
				c.Add()
				slowest := writeUntilCopied(c)
				if hasSlowedWriters(c) != tc.slowed || slowest > time.Second != tc.slowed ||
					slowest > 5*time.Second {
					t.Errorf("slowed: %v; a write took %v", hasSlowedWriters(c), slowest)
				}
			})
		})
	}
}

// Without slowing, the log would grow faster than the link carries it.
func TestReceiverCatchesUpWithWritesThatOutrunItsLink(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startGranary(t, 1, 16, 0)
		setFreeSpace(c, 90<<20)
		c.LimitLinks(0, 3<<20)
		c.Add()
		writeUntilCopied(c)
		if !hasSlowedWriters(c) {
			t.Error("the writers were not slowed")
		}
	})
}

func TestSlowedWritersAreReleased(t *testing.T) {
	slowtest.Only(t)
	for name, release := range map[string]func(*Cluster){
		"the receiver dies":   func(c *Cluster) { c.Kill(2) },
		"disk space is freed": func(c *Cluster) { setFreeSpace(c, 1<<30) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startGranary(t, 2, 16, 1<<20)
				setFreeSpace(c, 90<<20)
				c.Add()
				c.waitFor(10*time.Second, "writers are not slowed", func() string {
					if fillGranary(c, 0) < time.Second/2 {
						return "writes are fast"
					}
					return ""
				})
				release(c)
				took := time.Duration(0)
				for range 5 {
					took += fillGranary(c, 0)
				}
				if took > 2*time.Second {
					t.Errorf("five writes took %v", took)
				}
			})
		})
	}
}

// A value takes a second on these links. The other shards commit over them during the snapshot.
func TestSnapshotLeavesRoomOnItsLink(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		const mib = 12
		c := startGranary(t, 1, mib, 0)
		large, key := c.shard("Granary", "a"), "b"
		for c.shard("Granary", key) == large {
			key += "b"
		}
		c.LimitLinks(0, 1<<20)
		began, calls := time.Now(), 0
		c.Add()
		for pace := time.Tick(time.Second / 10); len(c.ring().Shard(large).Voters()) < 2; <-pace {
			sent := time.Now()
			if sent.Sub(began) > mib*time.Second*3/2 {
				t.Fatal("the snapshot uses too little of the link")
			}
			if sent.Sub(began) < 5*time.Second { // the other shards still move
				continue
			}
			err := c.Client().Object("Granary", key).Call(t.Context(), "Touch", calls, nil)
			calls++
			if err != nil || time.Since(sent) > 150*time.Millisecond {
				t.Errorf("a small write took %v: %v", time.Since(sent), err)
			}
		}
		if calls < 40 {
			t.Errorf("%d writes during the snapshot", calls)
		}
	})
}
