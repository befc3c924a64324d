//go:build mutant

package moment

// Mutant weakens one rule of moments. Only the simulation sets a field, before a run.
var Mutant struct {
	LateMarkCounts bool // a mark counts that arrives after the first lift
}

func mutLateMarkCounts() bool { return Mutant.LateMarkCounts }
