package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

const burstKeys = 20

var burstGroup = ring.ShardID(0).Group()

// burst writes burstKeys entries to shard 0, which the followers store and do not apply yet.
func (c *trio) burst() (from, to shard.Position) {
	c.t.Helper()
	time.Sleep(time.Second + time.Millisecond)
	from = c.position(0)
	for i := range burstKeys {
		c.write(0, kv(fmt.Sprint("key", i), "x"))
	}
	to = c.position(0)

	applied, err := c.nodes[1].d.Applied(c.t.Context())
	noErr(c.t, err)
	if applied[burstGroup] >= to.Index-1 {
		c.t.Fatal("the follower applies each entry at once")
	}
	return from, to
}

func (c *trio) wantKeys(r shard.Reader, want int) {
	c.t.Helper()
	got := 0
	noErr(c.t, r.Scan(nil, nil, false, func(_, _ []byte) bool {
		got++
		return true
	}))
	if got < want {
		c.t.Errorf("the replica has %d keys, want %d", got, want)
	}
}

// Backups read logs and pages, verify reads histories, and readiness the applied index.
func TestReadersSeeAnIdleFollowersLastEntries(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		from, to := c.burst()
		time.Sleep(time.Duration(group.LANTiming.HeartbeatTicks) * group.LANTiming.Tick)

		ctx := c.t.Context()
		for _, n := range c.nodes[1:] {
			ws, at, err := n.d.ReadLog(ctx, 0, from, to.Index, 1<<20)
			if err != nil || at != to || len(ws) != burstKeys {
				c.t.Errorf("the log has %d writes up to %d: %v", len(ws), at.Index, err)
			}
			ws, _, _, err = n.d.ReadPage(ctx, 0, nil, to.Index, 1<<20)
			if err != nil || len(ws) != burstKeys {
				c.t.Errorf("the page has %d keys: %v", len(ws), err)
			}
			if h, err := n.d.History(ctx, burstGroup); err != nil || h.Head.Index != to.Index {
				c.t.Errorf("the history ends at %d, want %d: %v", h.Head.Index, to.Index, err)
			}
			if all, err := n.d.Applied(ctx); err != nil || all[burstGroup] != to.Index {
				c.t.Errorf("applied %d, want %d: %v", all[burstGroup], to.Index, err)
			}
		}
	})
}

func TestFollowerWithoutAMajorityAppliesWhatWasCommitted(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		c.burst()
		c.cut(2, true)
		time.Sleep(time.Second)
		c.wantKeys(c.nodes[1].e.StateReader(burstGroup), burstKeys-1) // no append followed the last
	})
}

func TestSuccessorServesWithTheLastEntries(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		c.burst()
		noErr(c.t, c.HandOver(c.t.Context(), burstGroup, 2))

		n := c.nodes[1]
		n.owner.wait(c.t, "the successor", func() bool { return n.owner.leases[0] != nil })
		c.wantKeys(n.e.StateReader(burstGroup), burstKeys)
	})
}

func TestStoppedFollowerHasItsLastEntries(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		c.burst()
		var states []audit.State
		for _, n := range c.nodes {
			n.cancel()
			<-n.done
			c.wantKeys(n.e.StateReader(burstGroup), burstKeys-1)

			i, _, err := Inspect(n.e, burstGroup)
			noErr(c.t, err)
			states = append(states, i.State())
		}

		got, err := audit.States(burstGroup, states, nil)
		if err != nil || got.Compared != 3 || len(got.Violations) > 0 {
			c.t.Errorf("%+v: %v", got, err)
		}

		s, err := OpenSurvivor(c.nodes[1].e, burstGroup)
		noErr(c.t, err)
		restored := map[string]string{}
		noErr(c.t, s.Replay(func(ws []shard.Write) error {
			applyTo(restored, ws)
			return nil
		}))
		if len(restored) != burstKeys {
			c.t.Errorf("a restore has %d keys, want %d", len(restored), burstKeys)
		}
	})
}

func TestOnlyLeadersCacheOldEntries(t *testing.T) {
	withTrio(t, func(cfg *DriverConfig) { cfg.KeepLogs = true }, func(c *trio) {
		const entries = 3 * followerTail
		from := c.position(0)
		for i := range entries {
			c.write(0, kv(fmt.Sprint("key", i), "x"))
		}
		time.Sleep(time.Second)

		cached := func(d *Driver) (n int) {
			noErr(c.t, d.on(c.t.Context(), func() error {
				l := d.groups[burstGroup].log
				l.mu.Lock()
				defer l.mu.Unlock()
				n = len(l.tail)
				return nil
			}))
			return n
		}
		follower := c.nodes[1].d
		if a, b := cached(c.Driver), cached(follower); a < entries || b != followerTail {
			c.t.Errorf("the leader caches %d entries, and a follower %d", a, b)
		}

		ws, _, err := follower.ReadLog(c.t.Context(), 0, from, c.position(0).Index, 1<<20)
		if err != nil || len(ws) != entries {
			c.t.Errorf("the follower's log has %d writes: %v", len(ws), err)
		}
	})
}
