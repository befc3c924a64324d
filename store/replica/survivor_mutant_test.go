//go:build mutant

package replica

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestSurvivorMutants(t *testing.T) {
	for name, mutant := range map[string]string{
		"only applied entries count": "replica.OnlyAppliedSurvives",
		"the longest log wins":       "replica.LongestLogSurvives",
		"a removed copy counts":      "replica.RemovedSurvivorCounts",
	} {
		disable := mutants.Enable(t, mutant)
		err := destroyGroups(t, 100, map[string]int{})
		disable()
		if err == nil {
			t.Errorf("not found: %s", name)
		}
		t.Logf("%s: %v", name, err)
	}
}
