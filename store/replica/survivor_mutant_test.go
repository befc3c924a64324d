//go:build mutant

package replica

import "testing"

func TestSurvivorMutants(t *testing.T) {
	for name, rule := range map[string]*bool{
		"only applied entries count": &survivorMutant.onlyApplied,
		"the longest log wins":       &survivorMutant.longestLog,
		"a removed copy counts":      &survivorMutant.removedCounts,
	} {
		*rule = true
		err := destroyGroups(t, 100, map[string]int{})
		*rule = false
		if err == nil {
			t.Errorf("not found: %s", name)
		}
		t.Logf("%s: %v", name, err)
	}
}
