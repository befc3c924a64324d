//go:build mutant

package post

import "testing"

func TestModelSeesMutants(t *testing.T) {
	for name, flag := range map[string]*bool{"leaves at submit": &Mutant.LeavesAtSubmit,
		"overtakes": &Mutant.Overtakes, "covers waiting": &Mutant.CoversWaiting,
		"retry not indexed": &Mutant.RetryNotIndexed, "bundles unapplied": &Mutant.BundlesUnapplied,
		"bundle skips": &Mutant.BundleSkips, "settles all": &Mutant.SettlesAll,
		"merge forgets": &Mutant.MergeForgets, "trusts retry": &Mutant.TrustsRetry} {
		*flag = true
		wrong, seed := "", uint64(0)
		for ; wrong == "" && seed < 1000; seed++ {
			wrong = history(seed)
		}
		*flag = false
		if wrong == "" {
			t.Errorf("%s: not noticed in 1,000 seeds", name)
		}
		t.Logf("%s: seed %d: %s", name, seed-1, wrong)
	}
}

func TestNeighbourSeesMutants(t *testing.T) {
	for senders, flag := range map[int]*bool{1: &Mutant.SparesNothing, 600: &Mutant.NeverSlow} {
		want := countLooks(senders, "S", 1000)
		*flag = true
		got := countLooks(senders, "S", 1000)
		*flag = false
		if got <= want {
			t.Errorf("%d senders: %d looks with the mutant, and %d without", senders, got, want)
		}
	}
}
