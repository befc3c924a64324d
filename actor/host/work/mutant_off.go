//go:build !mutant

package work

// Mutants break a rule of schedules or expiry on purpose, to show that the tests notice. They exist
// only under the build tag "mutant" (mutant_on.go). Here the compiler removes them.

func mutRunsEarly() bool      { return false }
func mutNextNotIndexed() bool { return false }
func mutKeepsEntries() bool   { return false }
