//go:build !mutant

package ring

// Mutants weaken placement and planner on purpose, to prove that the tests notice. They exist only
// with the build tag "mutant".

func mutArrivalOrder() bool { return false }
func mutPlainNames() bool   { return false }
func mutReusedID() bool     { return false }

func mutSystemIgnoresZones() bool { return false }

func (*Ring) has(ReplicaID) bool { return true }
