//go:build mutant

package journal

// Mutant names the mutant that is switched on. Only tests set it, before any run.
var Mutant string

// Mutated reports whether the mutant of this name is switched on.
func Mutated(name string) bool { return name == Mutant }
