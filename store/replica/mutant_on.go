//go:build mutant

package replica

// mutant weakens one rule of the driver. Only tests set a field, before a run.
var mutant struct {
	filterMissesNewKeys bool // keys that are committed during the scan are not added
	filterDoesNotWait   bool // the scan begins before the earlier batches are applied
	keepsWithoutLimit   bool // no kept log ever gives way
}

// Mutant weakens a rule that the simulation checks. Only that sets a field, before a run.
var Mutant struct {
	CopiesRefused bool // a backup gets the writes of batches that the fence refused
}

func mutFilterMissesNewKeys() bool { return mutant.filterMissesNewKeys }
func mutFilterDoesNotWait() bool   { return mutant.filterDoesNotWait }
func mutKeepsWithoutLimit() bool   { return mutant.keepsWithoutLimit }
func mutCopiesRefused() bool       { return Mutant.CopiesRefused }
