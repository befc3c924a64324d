//go:build mutant

package backup

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutants(t *testing.T) {
	for name, mutant := range map[string]string{
		"a gap is ignored":            "backup.GapIgnored",
		"a base counts too early":     "backup.BaseEarly",
		"a page is too old":           "backup.OldPage",
		"the chain is chosen by name": "backup.ChainByName",
		"the log goes by age alone":   "backup.LogByAge",
		"the last base goes":          "backup.LastBase",
		"one clock decides":           "backup.OneClock",
	} {
		t.Run(name, func(t *testing.T) {
			mutants.Enable(t, mutant)
			for seed := range uint64(100) {
				if err := history(t, seed); err != nil {
					t.Logf("seed %d: %.150v", seed, err)
					return
				}
			}
			t.Error("no history notices")
		})
	}
}

func TestMutantsOfRetention(t *testing.T) {
	flicker := func(t *testing.T, _ uint64) error { return pruneWithFlicker(t) }
	for name, c := range map[string]struct {
		mutant string
		run    func(*testing.T, uint64) error
	}{
		"only the newest chain counts":       {"backup.OneChain", liveNinetyDays},
		"an empty directory is a new backup": {"backup.EmptyIsNew", liveNinetyDays},
		"a quiet shard gets no new base":     {"backup.NoDailyBase", liveNinetyDays},
		"one look decides":                   {"backup.OneLook", flicker},
	} {
		t.Run(name, func(t *testing.T) {
			mutants.Enable(t, c.mutant)
			for seed := range uint64(6) {
				if err := c.run(t, seed); err != nil {
					t.Logf("seed %d: %.150v", seed, err)
					return
				}
			}
			t.Error("no test notices")
		})
	}
}
