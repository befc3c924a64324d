package nodetest

import (
	"cmp"
	"sync/atomic"
	"time"
)

// slowness is what makes a machine slow. It outlasts the machine's nodes.
type slowness struct {
	delay time.Duration
	rate  int          // bytes per second; 0: no limit
	fsync atomic.Int64 // a time.Duration
}

// SlowLinks delays all traffic between node i and the other nodes by oneWay, in each direction; 0
// ends that. Clients stay near. Between two slow nodes, the longer delay counts.
func (c *Cluster) SlowLinks(i int, oneWay time.Duration) {
	c.t.Helper()
	if oneWay < 0 {
		c.t.Fatalf("nodetest: invalid delay %v: want 0 or more", oneWay)
	}
	m := c.member(i)
	m.slow.delay = oneWay
	c.applyDelays(m)
}

// LimitLinks limits the bandwidth between node i and each other node, in each direction; 0 ends
// that. Clients are not limited. Between two limited nodes, the lower limit counts.
func (c *Cluster) LimitLinks(i, bytesPerSecond int) {
	c.t.Helper()
	if bytesPerSecond < 0 {
		c.t.Fatalf("nodetest: invalid bandwidth %d: want 0 or more", bytesPerSecond)
	}
	m := c.member(i)
	m.slow.rate = bytesPerSecond
	c.applyLimits(m)
}

// SlowDisk makes each later fsync of node i's log take that long; 0 ends that.
func (c *Cluster) SlowDisk(i int, fsync time.Duration) {
	c.t.Helper()
	if fsync < 0 {
		c.t.Fatalf("nodetest: invalid time %v of an fsync: want 0 or more", fsync)
	}
	c.member(i).slow.fsync.Store(int64(fsync))
}

func (c *Cluster) applyDelays(m *member) {
	for _, o := range c.members {
		if o != m {
			d := max(m.slow.delay, o.slow.delay)
			c.net.Delay(m.host, o.host, d+minDelay, d+maxDelay)
		}
	}
}

func (c *Cluster) applyLimits(m *member) {
	for _, o := range c.members {
		a, b := m.slow.rate, o.slow.rate
		if o != m {
			c.net.Limit(m.host, o.host, cmp.Or(min(a, b), a, b))
		}
	}
}

// awaitSync waits for the time of an fsync, or until the power fails.
func (s *slowness) awaitSync(off <-chan struct{}) {
	if d := time.Duration(s.fsync.Load()); d > 0 {
		select {
		case <-time.After(d):
		case <-off:
		}
	}
}
