package sim

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// runProfile runs the first seeds of a profile, and adds up what happened.
func runProfile(t *testing.T, p Profile, seeds uint64, virtual time.Duration) (sum Stats) {
	t.Helper()
	for seed := range seeds {
		cfg := Config{Seed: seed + 1, Virtual: virtual, Profile: p}
		res := run(t, cfg)
		if res.Violation != nil {
			report(t, cfg, res)
		}
		sum.Add(&res.Stats)
	}
	return sum
}

func TestProgressDespiteSlowness(t *testing.T) {
	slowtest.Only(t)
	sum := runProfile(t, slowdowns, slowtest.Pick(1, 2*uint64(slowdownKinds)), slowdownRun)
	if sum.Sick == 0 || sum.Quick < 100 {
		t.Errorf("%d nodes fell sick, and %d calls were timed: this test holds nothing", sum.Sick,
			sum.Quick)
	}
}

func TestSickNodesBreakNoRule(t *testing.T) {
	slowtest.Only(t)
	if runProfile(t, sickNodes, 4, time.Minute).Sick == 0 {
		t.Error("no node fell sick")
	}
	cfg := Config{Seed: 1, Virtual: 30 * time.Second, Profile: sickNodes}
	if a, b := run(t, cfg), run(t, cfg); a.Hash != b.Hash {
		t.Error("the seed has other events the second time")
	}
}

func TestOvertakingBreaksNoRule(t *testing.T) {
	slowtest.Only(t)
	for _, p := range []Profile{overtaking, overtakenLeases, overtakenChanges} {
		if runProfile(t, p, 3, 40*time.Second).Overtook == 0 {
			t.Errorf("%s: no message overtook an append", p.Name)
		}
	}
}

func TestProgressUnderPairsOfFaults(t *testing.T) {
	slowtest.Only(t)
	seeds := slowtest.Pick[uint64](1, 10)
	if sum := runProfile(t, pairs, seeds, pairsRun); sum.Pairs < int(seeds) {
		t.Errorf("%d pairs of faults in %d runs: this test holds nothing", sum.Pairs, seeds)
	}
}

func TestDamageAmongOtherFaults(t *testing.T) {
	slowtest.Only(t)
	sum := runProfile(t, damaging, slowtest.Pick[uint64](6, 200), 30*time.Second)
	if sum.Damaged == 0 || sum.Regressed == 0 {
		t.Errorf("%d damages and %d lost replicas: this test holds nothing",
			sum.Damaged, sum.Regressed)
	}
}

func TestTurnoverAmongOtherFaults(t *testing.T) {
	slowtest.Only(t)
	// The rarest of the counted events happens in one seed of five.
	sum := runProfile(t, turnover, slowtest.Pick[uint64](30, 200), time.Minute)
	for i, n := range sum.Turnover {
		if n == 0 {
			t.Errorf("%s: never happened, hence not tested", turnoverNames[i])
		}
	}
}
