//go:build !mutant

package journal

// Mutated reports whether a rule of flows is broken on purpose, to show that the tests notice.
// That needs the build tag "mutant". Here the compiler removes the mutants.
func Mutated(string) bool { return false }
