//go:build mutant

package post

import "testing"

func TestModelSeesMutants(t *testing.T) {
	for name, flag := range map[string]*bool{"leaves at submit": &Mutant.LeavesAtSubmit,
		"overtakes": &Mutant.Overtakes, "covers waiting": &Mutant.CoversWaiting,
		"retry not indexed": &Mutant.RetryNotIndexed} {
		*flag = true
		wrong, seed := "", uint64(0)
		for ; wrong == "" && seed < 100; seed++ {
			wrong = history(seed)
		}
		if *flag = false; wrong == "" {
			t.Errorf("%s: not noticed in 100 seeds", name)
		}
		t.Logf("%s: seed %d: %s", name, seed-1, wrong)
	}
}
