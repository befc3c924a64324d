//go:build !mutant

package rewind

// A mutant breaks a rule on purpose, to show that the tests notice. It exists only under the build
// tag "mutant" (mutant_on.go).

func mutUndoBeforeClosing() bool { return false }
