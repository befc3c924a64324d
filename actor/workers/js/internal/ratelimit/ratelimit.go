package ratelimit

import (
	"hash/maphash"
	"math"
	"sync"
	"time"
)

// Visitors choose the keys, so their number is bounded. Further keys share counters, which may
// limit one too early. Forgetting a key instead would let a flood switch the limit off.
const (
	maxKeys        = 100_000
	sharedCounters = 1 << 18
)

// Counters has a window for each period. It is safe for concurrent use, and its zero value is
// ready.
type Counters struct {
	mu      sync.Mutex
	windows map[time.Duration]*window
}

// window has the counts since the clock last passed a multiple of the period, as in Wrangler.
type window struct {
	number int64
	seed   maphash.Seed
	counts map[uint64]uint32 // by the hash of namespace and key
	shared []uint32          // nil until counts is full
}

// Allow reports whether the key is still below the limit, and if so adds delta to its count. The
// period must be positive.
func (c *Counters) Allow(namespace, key string, delta, limit uint32, period time.Duration,
	now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, number := c.windows[period], now.UnixNano()/int64(period)
	if w == nil || w.number != number {
		w = &window{number: number, seed: maphash.MakeSeed(), counts: map[uint64]uint32{}}
		if c.windows == nil {
			c.windows = map[time.Duration]*window{}
		}
		c.windows[period] = w
	}
	return w.allow(maphash.Comparable(w.seed, [2]string{namespace, key}), delta, limit)
}

func (w *window) allow(hash uint64, delta, limit uint32) bool {
	if n, known := w.counts[hash]; known || len(w.counts) < maxKeys {
		if n < limit {
			w.counts[hash] = addDelta(n, delta)
		}
		return n < limit
	}
	if w.shared == nil {
		w.shared = make([]uint32, sharedCounters)
	}
	n := &w.shared[hash%sharedCounters]
	if *n >= limit {
		return false
	}
	*n = addDelta(*n, delta)
	return true
}

// addDelta stops at the largest count. One that wrapped around would lift the limit.
func addDelta(n, delta uint32) uint32 { return n + min(delta, math.MaxUint32-n) }
