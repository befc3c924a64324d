package sim

import (
	"slices"
	"testing"
	"time"
)

func TestOwnersAreLostInEachPhaseOfALargeEvent(t *testing.T) {
	var sum Stats
	for seed := uint64(1); seed <= 20 && slices.Contains(sum.Large[:], 0); seed++ {
		cfg := Config{Seed: seed, Virtual: 30 * time.Second, Profile: largeEvents}
		res := run(t, cfg)
		if res.Violation != nil {
			report(t, cfg, res)
		}
		sum.Add(&res.Stats)
	}

	for i, n := range sum.Large {
		if n == 0 {
			t.Errorf("%s: never happened, hence not tested", largeNames[i])
		}
	}
}
