//go:build mutant

package replica

import "testing"

// TestMutants: the model finds a key that reads as absent, if one rule of the filter is left out.
func TestMutants(t *testing.T) {
	for name, rule := range map[string]*bool{
		"keys that come during the scan are not added": &mutant.filterMissesNewKeys,
		"the scan does not wait for earlier batches":   &mutant.filterDoesNotWait,
	} {
		*rule = true
		err := interleaveBuilds(t, 0)
		*rule = false
		if err == nil {
			t.Errorf("not found: %s", name)
		}
	}
}

func TestKeptLogMutants(t *testing.T) {
	mutant.keepsWithoutLimit = true
	defer func() { mutant.keepsWithoutLimit = false }()
	if longest := keepForDeadBucket(t); longest <= testKeep.shard+keepStep {
		t.Errorf("not found: no limit on the kept log, which had %d bytes", longest)
	}
}
