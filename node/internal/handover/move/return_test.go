package move

import (
	"testing"
	"time"
)

func TestReturn(t *testing.T) {
	var r Return
	for i, step := range []struct {
		at   time.Duration
		able bool
		due  bool
	}{
		{0, true, false},
		{readyTime - 1, true, false},
		{readyTime, true, true},
		{readyTime + 1, true, false},
		{readyTime + holdFirst, true, true},
		{readyTime + 2*holdFirst, true, false}, // the hold has doubled
		{readyTime + 3*holdFirst - 2, false, false},
		{readyTime + 3*holdFirst, true, false}, // able again, and not for long enough
		{2*readyTime + 3*holdFirst, true, true},
		{time.Hour, true, true},
		// After an hour without a return the hold is the first one.
		{time.Hour + holdFirst, true, true},
	} {
		if due := r.Due(step.at, step.able); due != step.due {
			t.Fatalf("step %d, at %v: due is %v, want %v", i, step.at, due, step.due)
		}
	}
	r.Prefer()
	if r.Due(time.Hour+holdFirst+1, false) || !r.Due(time.Hour+holdFirst+2, true) {
		t.Error("a shard that a newer ring prefers elsewhere does not go as soon as the node is able")
	}
}
