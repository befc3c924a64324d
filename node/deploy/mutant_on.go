//go:build mutant

package deploy

// Mutant switches mutants on. Only tests set it, while no Follower runs.
var Mutant struct {
	NoRefresh  bool // a new owner trusts the table that it has
	TakesOlder bool // a process takes any table that it is told
}

func mutNoRefresh() bool  { return Mutant.NoRefresh }
func mutTakesOlder() bool { return Mutant.TakesOlder }
