package health

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestLostMajorityComesBeforeAFixOfTheCode(t *testing.T) {
	for reason, isEffect := range map[string]bool{"": true, "newer-state": false} {
		f := &Facts{Checkups: make([]Checkup, 1)}
		f.Checkups[0].FailingWork = []ops.FailingWork{{Kind: "schedule", Reason: reason, Count: 1,
			Oldest: []ops.FailingItem{{Object: "Box/a"}}}}
		if got := failingWork(f)[0].Advice; strings.HasPrefix(got, outageFirst) {
			t.Errorf("%q in a sound cluster: %s", reason, got)
		}

		f.Status.WithoutMajority = []string{"shard-1"}
		if got := failingWork(f)[0].Advice; strings.HasPrefix(got, outageFirst) != isEffect {
			t.Errorf("%q in an outage: %s", reason, got)
		}
	}
}
