//go:build mutant

package backup

import "testing"

func TestMutants(t *testing.T) {
	for name, on := range map[string]*bool{
		"a gap is ignored":            &mutant.gapIgnored,
		"a base counts too early":     &mutant.baseEarly,
		"a page is too old":           &mutant.oldPage,
		"the chain is chosen by name": &mutant.chainByName,
		"the log goes by age alone":   &mutant.logByAge,
		"the last base goes":          &mutant.lastBase,
		"one clock decides":           &mutant.oneClock,
	} {
		t.Run(name, func(t *testing.T) {
			*on = true
			defer func() { *on = false }()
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
		on  *bool
		run func(*testing.T, uint64) error
	}{
		"only the newest chain counts":       {&mutant.oneChain, liveNinetyDays},
		"an empty directory is a new backup": {&mutant.emptyIsNew, liveNinetyDays},
		"a quiet shard gets no new base":     {&mutant.noDailyBase, liveNinetyDays},
		"one look decides":                   {&mutant.oneLook, flicker},
	} {
		t.Run(name, func(t *testing.T) {
			*c.on = true
			defer func() { *c.on = false }()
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
