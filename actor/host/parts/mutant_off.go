//go:build !mutant

package parts

// A mutant breaks a rule on purpose, to show that the tests notice. It exists only under the build
// tag "mutant" (mutant_on.go).

func mutFoldsBeforeCommit() bool { return false }
