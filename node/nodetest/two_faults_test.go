package nodetest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// listGranaries returns the key of one object in each shard.
func (c *Cluster) listGranaries() []string {
	keys := make([]string, c.ring().Shards())
	for i := range 30 * len(keys) {
		keys[c.shard("Granary", fmt.Sprint(i))] = fmt.Sprint(i)
	}
	return keys
}

// touchGranaries writes ten times a second for d, to all shards in turn. No call may fail.
func (c *Cluster) touchGranaries(d, limit time.Duration) {
	var calls sync.WaitGroup
	var report sync.Once
	keys := c.listGranaries()
	for i := range int(10 * d.Seconds()) {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(c.t.Context(), limit)
			defer cancel()
			ref := c.Client().Object("Granary", keys[i%len(keys)])
			if err := ref.Call(ctx, "Touch", i, nil); err != nil {
				report.Do(func() { c.t.Errorf("call %d: %v", i, err) })
			}
		})
		time.Sleep(100 * time.Millisecond)
	}
	calls.Wait()
}

// loseNode kills a node, and lets the client find that out.
func (c *Cluster) loseNode(i int) {
	c.Kill(i)
	for _, key := range c.listGranaries() {
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
		_ = c.Client().Object("Granary", key).Call(ctx, "Touch", 0, nil)
		cancel()
	}
}

func withGranaries(t *testing.T, test func(*Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, classes: []actor.Class{granaryClass}}
		c.prepare = func(m *member) []actor.Class {
			m.wired().Machine.Store.JournalBytes = 8 << 20
			return nil
		}
		c.form(3, 6)
		c.Settle()
		test(c)
	})
}

func TestNodesWithSlowDisksReplaceAnOwner(t *testing.T) {
	slowtest.Only(t)
	for _, fsync := range []time.Duration{300 * time.Millisecond, 900 * time.Millisecond} {
		t.Run(fsync.String(), func(t *testing.T) {
			withGranaries(t, func(c *Cluster) {
				c.SlowDisk(1, fsync)
				c.SlowDisk(2, fsync)
				c.loseNode(0)
				c.touchGranaries(5*time.Second, 3*time.Minute)
			})
		})
	}
}

func TestCommonPauseOfDisksFailsNoCall(t *testing.T) {
	slowtest.Only(t)
	withGranaries(t, func(c *Cluster) {
		var calls sync.WaitGroup
		calls.Go(func() { c.touchGranaries(40*time.Second, 15*time.Second) })
		for _, pause := range []time.Duration{2200, 3000, 6000} {
			pause *= time.Millisecond
			for _, fsync := range []time.Duration{pause, 0} {
				for i := range 3 {
					c.SlowDisk(i, fsync)
				}
				time.Sleep(pause / 2)
			}
			time.Sleep(9 * time.Second)
		}
		calls.Wait()
	})
}

// outrunVoter stops node 2, and writes so much that it needs a snapshot of every shard.
func (c *Cluster) outrunVoter() {
	c.Stop(2)
	for _, key := range c.listGranaries() {
		ref := c.Client().Object("Granary", key)
		for i := range 3 {
			if err := ref.Call(c.t.Context(), "Fill", i, nil); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func TestSlowJoinersDoNotHoldUpAVoter(t *testing.T) {
	slowtest.Only(t)
	withGranaries(t, func(c *Cluster) {
		c.outrunVoter()
		for i := range 2 {
			m := c.newMember()
			m.cfg.Join = c.seeds
			c.LimitLinks(3+i, 20_000)
			c.run(m)
		}
		time.Sleep(10 * time.Second)
		c.run(c.members[2])
		time.Sleep(15 * time.Second)
		if text := c.diagnose(0); strings.Contains(text, "lagging") {
			c.t.Error(text)
		}
		c.loseNode(1)
		c.touchGranaries(2*time.Second, 3*time.Second)
	})
}

func TestVoterThatAwaitsSnapshotsIsReported(t *testing.T) {
	slowtest.Only(t)
	withGranaries(t, func(c *Cluster) {
		c.outrunVoter()
		c.LimitLinks(2, 100_000)
		c.run(c.members[2])
		c.awaitDiagnosis(0, `lagging: node \w+ is still catching up with shard-\d`)
		c.LimitLinks(2, 0)
		c.awaitDiagnosis(0, "ok: true")
	})
}
