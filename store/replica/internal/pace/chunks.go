package pace

import (
	"slices"
	"time"
)

const (
	minChunk = 16 << 10
	// MaxChunk is the size of a snapshot's chunks on a fast link.
	MaxChunk = 1 << 20
	// chunkTime, plus half a round trip, is how long a chunk may occupy its link.
	chunkTime = 10 * time.Millisecond
)

// Chunks sizes the chunks of a snapshot. One is in flight at a time, so its size decides how long
// heartbeats and appends wait behind it. The zero value is ready.
type Chunks struct {
	base time.Duration // the shortest round trip; the first chunk has no data
	// The best of the latest estimates counts, so that a pause of either node costs nothing.
	estimates [8]int
	samples   int
}

// Size returns the size that the next chunk should have.
func (c *Chunks) Size() int {
	if c.samples == 0 {
		return MaxChunk
	}
	return min(max(slices.Max(c.estimates[:]), minChunk), MaxChunk)
}

// Observe takes the time from sending a chunk to its acknowledgement.
func (c *Chunks) Observe(bytes int, rtt time.Duration) {
	if c.samples == 0 || rtt < c.base {
		c.base = rtt
	}
	factor := min(float64(chunkTime+c.base/2)/float64(max(rtt-c.base, 1)), 2)
	c.estimates[c.samples%len(c.estimates)] = int(factor * float64(bytes))
	c.samples++
}
