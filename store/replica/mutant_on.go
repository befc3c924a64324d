//go:build mutant

package replica

// mutant weakens one rule of the key filter. Only tests set a field, before a run.
var mutant struct {
	filterMissesNewKeys bool // keys that are committed during the scan are not added
	filterDoesNotWait   bool // the scan begins before the earlier batches are applied
}

func mutFilterMissesNewKeys() bool { return mutant.filterMissesNewKeys }
func mutFilterDoesNotWait() bool   { return mutant.filterDoesNotWait }
