package replica

import (
	"sync/atomic"
	"time"
)

// quickClock is a clock that is never behind its source, and asks it about once a millisecond.
// Every event and every access to storage checks the lease, and a system call for each check would
// cost 6 % of a read.
//
// Use it only to see whether a lease has run out. It may be ahead, so it would end a promise early.
type quickClock struct {
	source func() time.Duration
	last   atomic.Pointer[clockReading]
}

// clockReading is a value of the source, and the time just before it was read.
type clockReading struct {
	before time.Time
	value  time.Duration
}

const readingLife = time.Millisecond

func (c *quickClock) now() time.Duration {
	now := time.Now()
	if r := c.last.Load(); r != nil &&
		isFresh(now.Sub(r.before), time.Duration(now.UnixNano()-r.before.UnixNano())) {
		return r.value + readingLife
	}
	r := &clockReading{now, c.source()}
	c.last.Store(r)
	return r.value
}

// isFresh reports whether a reading still holds, given its age by two clocks. Both must agree: the
// monotonic clock misses a suspension, and the wall clock can be set back.
func isFresh(monotonic, wall time.Duration) bool {
	return monotonic < readingLife && 0 <= wall && wall < readingLife
}
