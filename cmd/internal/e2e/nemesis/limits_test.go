//go:build linux && slow

package nemesis

import (
	"testing"
	"time"
)

// busyFactor is by how much a busy machine may stretch a time. Without a bound, a failover of a
// minute would pass wherever -nemesis.times is off.
const busyFactor = 3

// wantWithin checks a time against its limit. It takes only durations, because a busy machine
// excuses nothing else: a failed call or a changed owner is an error under any flags.
func wantWithin(t *testing.T, what string, got, limit time.Duration) {
	t.Helper()
	const missed = "%s was %v, want less than %v"

	switch {
	case isTooLate(got, limit, *times):
		t.Errorf(missed, what, ms(got), ms(limit))
	case got >= limit:
		remark(t, missed, what, ms(got), ms(limit))
	}
}

func isTooLate(got, limit time.Duration, strict bool) bool {
	if strict {
		return got >= limit
	}
	return got >= busyFactor*limit
}

func TestBusyMachineExcusesLessThanThreeTimesALimit(t *testing.T) {
	for _, c := range []struct {
		got          time.Duration
		strict, late bool
	}{
		{999 * time.Millisecond, true, false},
		{time.Second, true, true},
		{2999 * time.Millisecond, false, false},
		{3 * time.Second, false, true},
	} {
		if late := isTooLate(c.got, time.Second, c.strict); late != c.late {
			t.Errorf("isTooLate(%v, 1s, %v) = %v, want %v", c.got, c.strict, late, c.late)
		}
	}
}
