//go:build mutant

package replica

// survivorMutant weakens one rule of a restore from survivors. Only tests set a field.
var survivorMutant struct {
	onlyApplied   bool // the log after the applied index is ignored
	longestLog    bool // the term of the last entry is ignored
	removedCounts bool // any copy counts for the majority
}

func mutOnlyAppliedSurvives() bool   { return survivorMutant.onlyApplied }
func mutLongestLogSurvives() bool    { return survivorMutant.longestLog }
func mutRemovedSurvivorCounts() bool { return survivorMutant.removedCounts }
