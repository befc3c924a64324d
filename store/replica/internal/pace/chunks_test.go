package pace

import (
	"testing"
	"time"
)

func TestChunksFollowTheLink(t *testing.T) {
	const base = 2 * time.Millisecond
	var c Chunks
	c.Observe(100, base)
	for _, link := range []struct{ rate, want int }{
		{10e6, 110e3}, {1e9, MaxChunk}, {100e3, minChunk}, {50e6, 550e3},
	} {
		for i := range 20 {
			rtt := base + time.Duration(c.Size())*time.Second/time.Duration(link.rate)
			if i%4 == 3 {
				rtt += time.Second // the receiver pauses
			}
			c.Observe(c.Size(), rtt)
		}
		if got := c.Size(); got < link.want*9/10 || got > link.want*11/10 {
			t.Errorf("%d bytes a second: chunks of %d, want %d", link.rate, got, link.want)
		}
	}
}
