//go:build mutant

package replica

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

// TestMutants: the model finds a key that reads as absent, if one rule of the filter is left out.
func TestMutants(t *testing.T) {
	for name, mutant := range map[string]string{
		"keys that come during the scan are not added": "replica.FilterMissesNewKeys",
		"the scan does not wait for earlier batches":   "replica.FilterDoesNotWait",
	} {
		disable := mutants.Enable(t, mutant)
		err := interleaveBuilds(t, 0)
		disable()
		if err == nil {
			t.Errorf("not found: %s", name)
		}
	}
}

func TestKeptLogMutants(t *testing.T) {
	mutants.Enable(t, "replica.KeepsWithoutLimit")
	if longest := keepForDeadBucket(t); longest <= testKeep.shard+keepStep {
		t.Errorf("not found: no limit on the kept log, which had %d bytes", longest)
	}
}
