//go:build mutant

package backup

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutantsOfTheSearch(t *testing.T) {
	mutants.Enable(t, "backup.SkipByBytes", "backup.AnyCluster", "backup.TimesAscend")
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
