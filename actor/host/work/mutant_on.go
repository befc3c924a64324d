//go:build mutant

package work

// Mutant switches mutants on. Only tests set it, before a run and from one goroutine.
var Mutant struct {
	RunsEarly      bool // a schedule begins whenever the object's entry falls due
	NextNotIndexed bool // after a run, the next schedule has no entry in the due index
	KeepsEntries   bool // the removal of an object leaves its entries in the indexes
}

func mutRunsEarly() bool      { return Mutant.RunsEarly }
func mutNextNotIndexed() bool { return Mutant.NextNotIndexed }
func mutKeepsEntries() bool   { return Mutant.KeepsEntries }
