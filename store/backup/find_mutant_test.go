//go:build mutant

package backup

import "testing"

func TestMutantsOfTheSearch(t *testing.T) {
	before := mutant
	defer func() { mutant = before }()
	mutant.skipByBytes, mutant.anyCluster, mutant.timesAscend = true, true, true
	if err := replaySpliced(t); err != nil {
		t.Errorf("another rule notices the splice: %v", err)
	}
	if err := findForeignBookmark(t); err != nil {
		t.Errorf("another rule refuses the bookmark: %v", err)
	}
	for seed := range uint64(100) {
		if searchWrongClock(t.Context(), seed) != nil {
			return
		}
	}
	t.Error("no wrong clock misleads the bisection")
}
