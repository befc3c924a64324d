package pace

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// runCommits starts batches of 1 MiB for ten seconds, as demand allows. Followers write one at a
// time, and each answer takes a round trip. It returns the batches per second, and the most that were
// open in the last second.
func runCommits(c *Commits, g ring.GroupID, write, trip time.Duration) (rate, most int) {
	var now, free time.Duration
	for ; now < 10*time.Second; now += time.Millisecond / 4 {
		for c.Update(now); c.Demand() > 0 && len(c.open) < 100; rate++ {
			free = max(free, now+trip/2) + write
			done := free + trip/2
			c.Begin(now, g, 1<<20, trip, func() bool { return now >= done })
		}
		if now > 9*time.Second {
			most = max(most, len(c.open))
		}
	}
	return rate / 10, most
}

func TestLargeBatchesKeepFollowersBusyWithoutAQueue(t *testing.T) {
	for _, c := range []struct {
		write, trip time.Duration
		most        int
	}{
		{16 * time.Millisecond, time.Millisecond / 2, 1},
		{2 * time.Millisecond, time.Millisecond / 2, 11},
		{10 * time.Millisecond, 60 * time.Millisecond, 26},
	} {
		rate, most := runCommits(new(Commits), 1, c.write, c.trip)
		if full := int(time.Second / c.write); rate < full*9/10 || most > c.most {
			t.Errorf("%+v: %d of %d batches a second, and %d at once", c, rate, full, most)
		}
	}
}

func TestGroupWithSlowFollowersHoldsUpOthersOnlyOnce(t *testing.T) {
	var c Commits
	never := func() bool { return false }
	c.Begin(0, 1, 1<<20, 0, never)
	if c.Demand() > 0 {
		t.Error("a second batch may start at once")
	}
	now := 101 * time.Millisecond
	c.Update(now)
	c.Begin(now, 1, 1<<20, 0, func() bool { return true })
	if c.Demand() <= 0 {
		t.Error("the slow group still counts")
	}
	c.Update(now)
	c.Begin(now, 1, 1<<20, 0, never)
	if c.Demand() > 0 {
		t.Error("it does not count after a quick commit")
	}
}
