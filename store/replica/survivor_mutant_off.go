//go:build !mutant

package replica

func mutOnlyAppliedSurvives() bool   { return false }
func mutLongestLogSurvives() bool    { return false }
func mutRemovedSurvivorCounts() bool { return false }
