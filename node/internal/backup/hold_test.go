package backup

import (
	"testing"
	"time"
)

func TestHoldFollowsTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	hold := 100 * ms
	for _, x := range []struct{ trip, want time.Duration }{
		{110 * ms, 200 * ms}, {time.Hour, 800 * ms}, {300 * ms, 800 * ms}, {ms, 100 * ms},
	} {
		for range 10 {
			hold = nextHold(hold, 100*ms, min(x.trip, hold), x.trip < hold)
		}
		if hold != x.want {
			t.Errorf("a round trip of %v gives %v, want %v", x.trip, hold, x.want)
		}
	}
	if got := nextHold(hold, 100*ms, ms, false); got != hold {
		t.Errorf("a change of owner gives %v", got)
	}
}
