//go:build mutant

package backup

// mutant weakens one rule. Only a test sets a field, before a run.
var mutant struct {
	stopsAlone     bool // a node does not wait for the others that stop
	forgetsMembers bool // the keep of a member that is down does not count
}

func mutStopsAlone() bool     { return mutant.stopsAlone }
func mutForgetsMembers() bool { return mutant.forgetsMembers }
