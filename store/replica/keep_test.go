package replica

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func TestLongestLogsGiveWay(t *testing.T) {
	for _, c := range []struct {
		sizes []uint64
		want  []int
	}{
		{nil, nil},
		{[]uint64{64, 0, 64, 22}, nil},
		{[]uint64{1, 65, 3, 70}, []int{3, 1}},
		{[]uint64{50, 60, 41}, []int{1}},
		{[]uint64{50, 50, 50, 50, 500}, []int{4, 0}},
	} {
		if got := (keepLimits{64, 150}).giveWay(c.sizes); !slices.Equal(got, c.want) {
			t.Errorf("of %v give way %v, want %v", c.sizes, got, c.want)
		}
	}
}

func TestKeptLog(t *testing.T) {
	k := keptLog{resume: 5}
	want := func(what string, trunc, after uint64) {
		t.Helper()
		if got := k.next(trunc); got != after {
			t.Errorf("%s: keeps the entries after %d, want %d", what, got, after)
		}
	}
	want("before the writer has said anything", 5, 5)
	k.marked = 9
	want("marked by a writer that has said nothing", 5, 5)
	k.tell(20, 5)
	k.marked = 30
	want("the bucket lacks entries", 5, 20)
	want("it has given way, but still has all after the mark", 25, 30)
	k.tell(20, 40)
	want("it has given way again, and the bucket is still dead", 40, keepNothing)
	k.tell(30, 50)
	want("the bucket works again", 50, 50)
	k.marked = 70
	want("a mark after the gap", 50, 70)
	k.tell(70, 60)
	want("the gap is over", 60, 70)
}

var testKeep = keepLimits{shard: 100_000, node: 150_000}

// keepStep is more than a log grows between two checks of its size.
const keepStep = 12_000

// withKeptLogs runs a test with logs that are truncated above 4,000 bytes, unless they are kept.
func withKeptLogs(t *testing.T, test func(*trio)) {
	withTrio(t, func(cfg *DriverConfig) {
		cfg.KeepLogs, cfg.LogBytes = true, 4000
		cfg.Alive = func() []ring.NodeID { return []ring.NodeID{1, 2, 3} }
	}, func(c *trio) {
		for _, n := range c.nodes {
			noErr(c.t, n.d.on(c.t.Context(), func() error {
				n.d.keepLimits = testKeep
				return nil
			}))
		}
		test(c)
	})
}

// grow writes to shards for some checks of their logs. It returns the size of the longest log on
// any node before the last check.
func (c *trio) grow(checks int, shards ...ring.ShardID) (longest uint64) {
	for range checks {
		for _, s := range shards {
			for range 5 {
				c.write(s, kv("k", strings.Repeat("x", 2000)))
			}
		}
		longest = c.longest()
		time.Sleep(compactTicks * c.cfg.Timing.Tick)
	}
	return longest
}

func (c *trio) longest() (bytes uint64) {
	for _, n := range c.nodes {
		noErr(c.t, n.d.on(c.t.Context(), func() error {
			for _, m := range n.d.shards {
				bytes = max(bytes, m.log.Bytes())
			}
			return nil
		}))
	}
	return bytes
}

func (c *trio) stored(at ...shard.Position) {
	for _, n := range c.nodes {
		n.d.KeepLogs([]uint64{at[0].Index, at[1].Index})
	}
}

// reads checks whether these nodes still have a shard's log after a position.
func (c *trio) reads(s ring.ShardID, from shard.Position, want error, nodes ...*driverNode) {
	c.t.Helper()
	to := c.position(s).Index
	for _, n := range nodes {
		if _, _, err := n.d.ReadLog(c.t.Context(), s, from, to, 1<<30); !errors.Is(err, want) {
			c.t.Errorf("node %d, shard %d after %d: %v, want %v", n.id, s, from.Index, err, want)
		}
	}
}

// TestLogsAreKeptForTheBucket: neither size nor age removes what the bucket lacks.
func TestLogsAreKeptForTheBucket(t *testing.T) {
	withKeptLogs(t, func(c *trio) {
		first := c.position(0)
		c.grow(3, 0)
		middle := c.position(0)
		c.grow(3, 0)
		time.Sleep(3 * logAge)
		c.reads(0, first, nil, c.nodes...)
		noErr(c.t, c.on(c.t.Context(), func() error {
			if c.groups[0].log.truncated() == bootIndex {
				return errors.New("the system shard keeps its log")
			}
			return nil
		}))
		c.stored(middle, c.position(1))
		time.Sleep(time.Second)
		c.reads(0, first, ErrTruncated, c.nodes...)
		c.reads(0, middle, nil, c.nodes...)
		c.stored(c.position(0), c.position(1))
		time.Sleep(time.Second)
		if c.longest() > 0 {
			c.t.Error("entries that the bucket has do not expire")
		}
	})
}

// keepForDeadBucket writes three times the limit, and returns the longest that a log has been.
func keepForDeadBucket(t *testing.T) (longest uint64) {
	withKeptLogs(t, func(c *trio) {
		c.stored(c.position(0), c.position(1))
		c.mark(1) // no lift follows: the writes go on all the same
		time.Sleep(c.HoldLimit())
		for range 30 {
			longest = max(longest, c.grow(1, 0))
		}
	})
	return longest
}

func TestKeptLogIsBounded(t *testing.T) {
	if got := keepForDeadBucket(t); got > testKeep.shard+keepStep || got < testKeep.shard-keepStep {
		t.Errorf("a log had %d bytes", got)
	}
}

// TestOneGap: the longest log gives way, and stays short. The backup goes on from the next mark.
func TestOneGap(t *testing.T) {
	withKeptLogs(t, func(c *trio) {
		first := []shard.Position{c.position(0), c.position(1)}
		c.stored(first...)
		c.grow(2, 0)
		c.grow(7, 0, 1) // neither is above the limit of a shard
		c.reads(0, first[0], ErrTruncated, c.nodes...)
		c.reads(1, first[1], nil, c.nodes...)
		c.stored(first[0], c.position(1))
		c.grow(7, 0)
		for range 4 {
			if size := c.grow(1, 0); size > 3*keepStep {
				c.t.Errorf("a log that is of no use has %d bytes", size)
			}
		}
		marks := c.mark(1)
		c.lift(1, 0, 1)
		c.grow(4, 0)
		c.reads(0, marks[0], nil, c.nodes[0])
		c.stored(marks[0], marks[1]) // too late for the followers, but they keep what comes
		next := c.position(0)
		c.grow(4, 0)
		c.reads(0, next, nil, c.nodes...)
	})
}

// TestOwnersCacheWhatIsUnread: only owners do, and only until the bucket has it.
func TestOwnersCacheWhatIsUnread(t *testing.T) {
	withTrio(t, func(cfg *DriverConfig) { cfg.KeepLogs = true }, func(c *trio) {
		cached := func(n *driverNode) (bytes int) {
			time.Sleep(time.Second)
			noErr(c.t, n.d.on(c.t.Context(), func() error {
				l := n.d.groups[ring.ShardID(0).Group()].log
				l.mu.Lock()
				defer l.mu.Unlock()
				bytes = l.tailSize
				return nil
			}))
			return bytes
		}
		cached(c.nodes[0])
		for range 20 {
			c.write(0, kv("k", strings.Repeat("x", tailBytes/10)))
		}
		if owner, follower := cached(c.nodes[0]), cached(c.nodes[1]); owner < 2*tailBytes ||
			follower > tailBytes {
			c.t.Errorf("the owner has %d bytes in memory, and a follower %d", owner, follower)
		}
		c.stored(c.position(0), c.position(1))
		if got := cached(c.nodes[0]); got > tailBytes {
			c.t.Errorf("%d bytes stay in memory", got)
		}
	})
}
