//go:build !mutant

package deploy

// Mutants break a rule of following on purpose, to show that the tests notice. They exist only
// under the build tag "mutant" (mutant_on.go). Here the compiler removes them.

func mutNoRefresh() bool  { return false }
func mutTakesOlder() bool { return false }
