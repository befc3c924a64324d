package plan

import (
	"errors"
	"testing"
)

func TestRepeatedAnnouncementsTakeTurns(t *testing.T) {
	var table Table
	turn := turnTime.Milliseconds()
	for _, step := range []struct {
		id            string
		at            int64
		waits, queued bool
	}{
		{"a", 5 * turn, true, false},
		{"a", 5 * turn, true, false}, // its response was lost
		{"b", 6*turn - 1, true, true},
		{"b", 6 * turn, true, false},  // the sender of a may have died
		{"c", 6 * turn, false, false}, // a first attempt waits for nobody
		{"d", turn, true, false},      // the clock has gone back
	} {
		_, err := table.Announce(&Change{ID: step.id, Kind: KindPutSecret, Worker: "chat",
			Secret: "KEY", At: step.at, Waits: step.waits})
		absent := table.Announced(step.id) == nil
		if errors.Is(err, ErrQueued) != step.queued || absent != step.queued {
			t.Errorf("%+v: got %v", step, err)
		}
	}
}
