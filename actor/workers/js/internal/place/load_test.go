package place

import (
	"testing"
	"time"
)

func TestLoadNeedsHalfOfTheTimeAndPasses(t *testing.T) {
	for busy, want := range map[time.Duration]bool{
		4 * time.Millisecond: false,
		6 * time.Millisecond: true,
	} {
		var l Load
		var now, until time.Duration
		for ; now < time.Second; now += 10 * time.Millisecond {
			until = l.Add(now, now+busy)
		}
		if got := until > now; got != want {
			t.Errorf("busy for %v of each 10 ms: got %v", busy, got)
		}

		now += time.Minute
		if l.Add(now, now+busy) > now {
			t.Error("one step after a pause counts as load")
		}
	}
}
