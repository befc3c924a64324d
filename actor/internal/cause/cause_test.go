package cause

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// With other results, a restore after an update would charge again.
func TestCausesAreTheSameInEveryVersion(t *testing.T) {
	id := actor.ID{Class: "C", Key: "k"}
	got := [...]Cause{FromKey(id, "n"), FromTime(id, "n", 1e12),
		Event{Object: id, Cause: 7}.PassToSchedule("n", 1e12)}
	if want := [...]Cause{2275672125, 4045929380, 2535156024}; got != want {
		t.Errorf("got %d, want %d", got, want)
	}
}
